// The index, in memory: every key with the revisions of its changes since the last compaction. A B-tree maps keys, as
// latin1 strings, to numbers. The data of a key is in typed arrays, at the position that its number gives.
import { assert } from "../../../base/assert.js";
import { KeyTree, NO_KEY, type VisitEntry } from "./key-tree.js";
import { NO_RUN, RevisionRuns } from "./revision-runs.js";

export { NO_KEY };

const PAGE_BITS = 14;
const PAGE = 1 << PAGE_BITS;
/** The first page starts with this many entries and doubles as needed, so that a small index uses little memory. */
const FIRST_ENTRIES = 64;
const PAGE_MASK = PAGE - 1;

/** The length of a value that has not been read since the index was loaded. */
export const UNKNOWN_LENGTH = -1;

class EntryPage {
  /** The newest change: its revision, and a mark, which is the sub revision times two, plus one for a tombstone. */
  readonly mains: Float64Array;
  readonly marks: Uint32Array;
  /** Creation revision, version and length of the value, as of the newest put. */
  readonly created: Float64Array;
  readonly versions: Float64Array;
  readonly valueLengths: Int32Array;
  /** Older changes, in `RevisionRuns`. */
  readonly runs: Int32Array;
  readonly runLengths: Uint32Array;

  constructor(entries: number) {
    this.mains = new Float64Array(entries);
    this.marks = new Uint32Array(entries);
    this.created = new Float64Array(entries);
    this.versions = new Float64Array(entries);
    this.valueLengths = new Int32Array(entries);
    this.runs = new Int32Array(entries);
    this.runLengths = new Uint32Array(entries);
  }

  /** A page of twice the length with the same entries. */
  doubled(): EntryPage {
    const page = new EntryPage(2 * this.mains.length);
    page.mains.set(this.mains);
    page.marks.set(this.marks);
    page.created.set(this.created);
    page.versions.set(this.versions);
    page.valueLengths.set(this.valueLengths);
    page.runs.set(this.runs);
    page.runLengths.set(this.runLengths);
    return page;
  }
}

/** Hashes a revision to 32 bits. Sums of these hashes tell sets of revisions apart. */
export function mixOf(main: number, sub: number): number {
  let hash =
    Math.imul(main ^ Math.imul(main / 2 ** 32, 0x85ebca6b), 0x9e3779b1) ^ Math.imul(sub + 1, 0xc2b2ae35);
  hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d);
  return (hash ^ (hash >>> 13)) >>> 0;
}

/** Called for each revision that has been removed from the index. */
export type DropRevision = (main: number, sub: number, isTombstone: boolean) => void;

export class KeyIndex {
  readonly #tree = new KeyTree((id) => this.isLive(id));
  readonly #runs = new RevisionRuns();
  readonly #pages: EntryPage[] = [];
  readonly #free: number[] = [];
  #end = 0;
  #olderChanges = 0;
  /** No key has been created or deleted after this revision. */
  #sameKeysSince = 0;
  /** Number of keys that exist at the newest revision. */
  live = 0;
  /** Sum of `mixOf` over the newest changes of those keys. */
  sum = 0;
  /** The change that `isLiveAt` or `lastChangeUpTo` found. */
  foundMain = 0;
  foundSub = 0;
  foundTombstone = false;

  /** Number of keys, including deleted ones that still have a history. */
  get size(): number {
    return this.#tree.size;
  }

  /** Number of changes of all keys together. */
  get changes(): number {
    return this.size + this.#olderChanges;
  }

  find(key: string): number {
    return this.#tree.get(key);
  }

  isLive(id: number): boolean {
    return (this.#page(id).marks[id & PAGE_MASK]! & 1) === 0;
  }

  /** Main revision of the newest change. */
  main(id: number): number {
    return this.#page(id).mains[id & PAGE_MASK]!;
  }

  /** Sub revision of the newest change. */
  sub(id: number): number {
    return this.#page(id).marks[id & PAGE_MASK]! >>> 1;
  }

  /** Creation revision of the key, or of a deleted key when it last existed. The same goes for `version`. */
  created(id: number): number {
    return this.#page(id).created[id & PAGE_MASK]!;
  }

  version(id: number): number {
    return this.#page(id).versions[id & PAGE_MASK]!;
  }

  /** Length of the newest value, or `UNKNOWN_LENGTH`. A list must tell its length before it reads the values. */
  valueLength(id: number): number {
    return this.#page(id).valueLengths[id & PAGE_MASK]!;
  }

  setValueLength(id: number, length: number): void {
    this.#page(id).valueLengths[id & PAGE_MASK] = length;
  }

  #page(id: number): EntryPage {
    return this.#pages[id >> PAGE_BITS]!;
  }

  #newEntry(): number {
    let id = this.#free.pop();
    if (id === undefined) {
      id = this.#end;
      this.#end += 1;
      if (id >> PAGE_BITS === this.#pages.length) {
        this.#pages.push(new EntryPage(this.#pages.length === 0 ? FIRST_ENTRIES : PAGE));
      } else if (id === this.#pages[0]!.mains.length && id < PAGE) {
        this.#pages[0] = this.#pages[0]!.doubled();
      }
    }
    const page = this.#page(id);
    page.mains[id & PAGE_MASK] = 0;
    page.runs[id & PAGE_MASK] = NO_RUN;
    page.runLengths[id & PAGE_MASK] = 0;
    return id;
  }

  #pushNewest(page: EntryPage, at: number): void {
    const length = page.runLengths[at]!;
    page.runs[at] = this.#runs.push(page.runs[at]!, length, page.mains[at]!, page.marks[at]!);
    page.runLengths[at] = length + 1;
    this.#olderChanges += 1;
  }

  /** Adds a put. Returns the key's number; its `created` and `version` then include this put. */
  put(key: string, main: number, sub: number): number {
    const id = this.find(key);
    const continues = id !== NO_KEY && this.isLive(id);
    const created = continues ? this.created(id) : main;
    const version = continues ? this.version(id) + 1 : 1;
    return this.#change(id, key, main, sub, created, version);
  }

  /** Adds a put from its record, when the index is read back. `known` is the result of `find` for the key. */
  restorePut(
    key: string,
    main: number,
    sub: number,
    created: number,
    version: number,
    known = this.find(key),
  ): number {
    return this.#change(known, key, main, sub, created, version);
  }

  #change(known: number, key: string, main: number, sub: number, created: number, version: number): number {
    const id = known === NO_KEY ? this.#newEntry() : known;
    const page = this.#page(id);
    const at = id & PAGE_MASK;
    const isCreated = known === NO_KEY || !this.isLive(id);
    if (known !== NO_KEY) {
      this.#pushNewest(page, at);
      this.#countOut(page, at);
    }
    page.mains[at] = main;
    page.marks[at] = sub * 2;
    this.#countIn(page, at);
    page.created[at] = created;
    page.versions[at] = version;
    page.valueLengths[at] = UNKNOWN_LENGTH;
    if (known === NO_KEY) this.#tree.add(key, id);
    else if (isCreated) this.#tree.addLive(key, 1);
    if (isCreated) this.#keysChangedAt(main);
    return id;
  }

  /** Adds a delete. The key is live, unless it is being restored and a compaction has removed its last put. */
  delete(key: string, id: number, main: number, sub: number): void {
    if (this.isLive(id)) this.#tree.addLive(key, -1);
    const page = this.#page(id);
    const at = id & PAGE_MASK;
    this.#pushNewest(page, at);
    this.#countOut(page, at);
    page.mains[at] = main;
    page.marks[at] = sub * 2 + 1;
    this.#keysChangedAt(main);
  }

  #keysChangedAt(main: number): void {
    this.#sameKeysSince = Math.max(this.#sameKeysSince, main);
  }

  /** Adds a delete from its record. A compaction may have removed the key's earlier records. */
  restoreDelete(key: string, main: number, sub: number): void {
    const id = this.find(key);
    if (id === NO_KEY) this.#tree.add(key, this.restoreEntry(0, 0, main, sub * 2 + 1));
    else this.delete(key, id, main, sub);
  }

  /**
   * Adds an entry from a checkpoint with its oldest change, and without its key. Returns the entry's number, for
   * `restoreChange` and `restoreKeys`.
   */
  restoreEntry(created: number, version: number, main: number, mark: number): number {
    const id = this.#newEntry();
    const page = this.#page(id);
    const at = id & PAGE_MASK;
    page.mains[at] = main;
    page.marks[at] = mark;
    page.created[at] = created;
    page.versions[at] = version;
    page.valueLengths[at] = UNKNOWN_LENGTH;
    this.#countIn(page, at);
    this.#keysChangedAt(main);
    return id;
  }

  /** Adds the next change of such an entry. */
  restoreChange(id: number, main: number, mark: number): void {
    const page = this.#page(id);
    const at = id & PAGE_MASK;
    this.#pushNewest(page, at);
    this.#countOut(page, at);
    page.mains[at] = main;
    page.marks[at] = mark;
    this.#countIn(page, at);
    this.#keysChangedAt(main);
  }

  /** Adds all keys to an index without any, strictly ascending, with their numbers. Faster than one by one. */
  restoreKeys(keys: string[], ids: number[]): void {
    assert(this.#tree.size === 0, "keys are restored into an empty index");
    this.#tree.load(keys, ids);
  }

  #countIn(page: EntryPage, at: number): void {
    if ((page.marks[at]! & 1) === 1) return;
    this.live += 1;
    this.sum = (this.sum + mixOf(page.mains[at]!, page.marks[at]! >>> 1)) >>> 0;
  }

  #countOut(page: EntryPage, at: number): void {
    if ((page.marks[at]! & 1) === 1) return;
    this.live -= 1;
    this.sum = (this.sum - mixOf(page.mains[at]!, page.marks[at]! >>> 1)) >>> 0;
  }

  /** Visits every change of a key from revision `from` on, in ascending order, until `visit` returns false. */
  forEachChange(id: number, from: number, visit: (main: number, mark: number) => boolean): void {
    const page = this.#page(id);
    const at = id & PAGE_MASK;
    const run = page.runs[at]!;
    const length = page.runLengths[at]!;
    const first = run === NO_RUN ? 0 : this.#runs.countUpTo(run, length, from - 1);
    for (let i = first; i < length; i += 1) {
      if (!visit(this.#runs.main(run + i), this.#runs.mark(run + i))) return;
    }
    if (page.mains[at]! >= from) visit(page.mains[at]!, page.marks[at]!);
  }

  /**
   * Visits, in ascending order until `visit` returns false, every change of a key from revision `from` on that a
   * compaction at `revision` keeps. It does not matter whether `prune` has already processed the key.
   */
  forEachKept(
    id: number,
    revision: number,
    from: number,
    visit: (main: number, sub: number) => boolean,
  ): void {
    const page = this.#page(id);
    const at = id & PAGE_MASK;
    const run = page.runs[at]!;
    const length = page.runLengths[at]!;
    const newest = page.mains[at]!;
    if (run !== NO_RUN && newest > revision) {
      const first = this.#runs.countUpTo(run, length, revision) - 1;
      for (let i = Math.max(0, first, this.#runs.countUpTo(run, length, from - 1)); i < length; i += 1) {
        const main = this.#runs.main(run + i);
        const mark = this.#runs.mark(run + i);
        if (isKept(main, mark, revision) && !visit(main, mark >>> 1)) return;
      }
    }
    const mark = page.marks[at]!;
    if (newest >= from && isKept(newest, mark, revision)) visit(newest, mark >>> 1);
  }

  /** Finds the last change at or below `revision`, a put or a tombstone. Returns whether there is one. */
  lastChangeUpTo(id: number, revision: number): boolean {
    const page = this.#page(id);
    const at = id & PAGE_MASK;
    let main = page.mains[at]!;
    let mark = page.marks[at]!;
    if (main > revision) {
      const run = page.runs[at]!;
      const count = run === NO_RUN ? 0 : this.#runs.countUpTo(run, page.runLengths[at]!, revision);
      if (count === 0) return false;
      main = this.#runs.main(run + count - 1);
      mark = this.#runs.mark(run + count - 1);
    }
    this.foundMain = main;
    this.foundSub = mark >>> 1;
    this.foundTombstone = (mark & 1) === 1;
    return true;
  }

  /** Whether the key exists at `revision`. If so, `foundMain` and `foundSub` identify its record. */
  isLiveAt(id: number, revision: number): boolean {
    return this.lastChangeUpTo(id, revision) && !this.foundTombstone;
  }

  /** Whether the change that was just found for the key is its newest one. */
  isFoundNewest(id: number): boolean {
    return this.foundMain === this.main(id) && this.foundSub === this.sub(id);
  }

  /** Number of changes of a key above `revision`, if the newest is one of them. */
  changesAfter(id: number, revision: number): number {
    const page = this.#page(id);
    const run = page.runs[id & PAGE_MASK]!;
    const length = page.runLengths[id & PAGE_MASK]!;
    return 1 + (run === NO_RUN ? 0 : length - this.#runs.countUpTo(run, length, revision));
  }

  /** Visits keys in order, from `start` up to but not including `end` (null: no end), until `visit` returns false. */
  visit(start: string, end: string | null, visit: VisitEntry): void {
    this.#tree.visit(start, end, visit);
  }

  /**
   * The number of keys in such a range at `revision`, in logarithmic time. Null if any key has been created or deleted
   * since that revision.
   */
  count(start: string, end: string | null, revision: number): number | null {
    if (revision < this.#sameKeysSince) return null;
    return Math.max(0, this.#tree.liveBelow(end) - this.#tree.liveBelow(start));
  }

  /**
   * Removes what a compaction at `revision` makes unreadable: every change before the last one up to `revision`, and
   * that one too if it is a tombstone, unless it is at `revision` itself, where a watch may still ask for it. Drops at
   * most the `atMost` oldest changes, not counting a tombstone that is the key's last change. Returns whether
   * everything was dropped.
   */
  prune(key: string, id: number, revision: number, atMost: number, drop: DropRevision): boolean {
    const page = this.#page(id);
    const at = id & PAGE_MASK;
    const run = page.runs[at]!;
    const length = page.runLengths[at]!;
    if (page.mains[at]! <= revision) {
      if (!this.#dropRows(page, at, length, atMost, drop)) return false;
      const mark = page.marks[at]!;
      if ((mark & 1) === 0 || page.mains[at] === revision) return true;
      drop(page.mains[at]!, mark >>> 1, true);
      this.#tree.remove(key);
      this.#free.push(id);
      return true;
    }
    if (run === NO_RUN) return true;
    let count = this.#runs.countUpTo(run, length, revision) - 1;
    if (count < 0) return true;
    const isTombstone = (this.#runs.mark(run + count) & 1) === 1;
    if (isTombstone && this.#runs.main(run + count) < revision) count += 1;
    return this.#dropRows(page, at, count, atMost, drop);
  }

  /** Drops the changes up to `revision` of a key that has a later one. Their records must be gone already. */
  forgetUpTo(id: number, revision: number): void {
    const page = this.#page(id);
    const at = id & PAGE_MASK;
    const count = this.#runs.countUpTo(page.runs[at]!, page.runLengths[at]!, revision);
    this.#dropRows(page, at, count, count, () => {});
  }

  /** Drops the first `all` rows, but no more than `atMost`. Returns whether all of them were dropped. */
  #dropRows(page: EntryPage, at: number, all: number, atMost: number, drop: DropRevision): boolean {
    const run = page.runs[at]!;
    const count = Math.min(all, atMost);
    for (let i = 0; i < count; i += 1) {
      const mark = this.#runs.mark(run + i);
      drop(this.#runs.main(run + i), mark >>> 1, (mark & 1) === 1);
    }
    page.runs[at] = this.#runs.dropFirst(run, page.runLengths[at]!, count);
    page.runLengths[at] = page.runLengths[at]! - count;
    this.#olderChanges -= count;
    return count === all;
  }
}

/**
 * Whether a compaction at `revision` keeps this change, which is the key's last one up to `revision`, or a later one.
 * Only a tombstone below `revision` goes.
 */
function isKept(main: number, mark: number, revision: number): boolean {
  return (mark & 1) === 0 || main >= revision;
}
