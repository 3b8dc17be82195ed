// A program on one owner's mount. It does at random what the kernel would let through, and compares each answer with
// the model. `history` has every state that the kernel has seen, of which a successor must find one (M1).
import assert from "node:assert/strict";
import { CHUNK_BYTES, isDirectory, Mode, ROOT, typeOf } from "../../src/volume/store/records.js";
import type { Dice } from "../dice.js";
import { trace } from "../search/current-run.js";
import { type Kernel, MAX_SET_TIME, Refused } from "./kernel.js";
import { describeFacts, EMPTY, type Tree } from "./model.js";
import type { Reach } from "./situations.js";

export const MAX_WRITE_BYTES = 3 * CHUNK_BYTES;
export const WRITE_STEP_BYTES = 2 * CHUNK_BYTES;
const MAX_POSITION = 8 * CHUNK_BYTES;
/** An upload goes round so many files of the largest size. */
const UPLOAD_FILES = 96;
export const UPLOAD_BYTES = UPLOAD_FILES * MAX_POSITION;
export const UPLOAD_WRITE_BYTES = MAX_POSITION;
const MAX_PATHS = 12;
/** Names are raw bytes, so one of these is invalid UTF-8. */
const NAMES = ["a", "b", "c", "\xff\x01'", "n".repeat(255)];
const TEMPORARY_NAME = "temporary";
const LISTING_BYTES = [280, 400, 4096];
const NO_REPLACE = 1;
const EXCHANGE = 2;
const KEEP_SIZE = 1;
const PUNCH_HOLE = 2;
const ZERO_RANGE = 16;
const FIFO = 0o010000;

export class Program {
  readonly #kernel: Kernel;
  readonly #dice: Dice;
  readonly #reach: Reach;
  readonly history: Tree[];
  /** The states that may be stored already, by an operation that waits for its answer. */
  unanswered: readonly Tree[] = [];
  /** The index of the last state that a sync has confirmed. */
  synced = 0;
  /** The owner's disk has no room, so what would grow may be refused. */
  isDiskFull = false;
  #uploadedBytes = 0;

  constructor(kernel: Kernel, tree: Tree, dice: Dice, reach: Reach) {
    this.#kernel = kernel;
    this.history = [tree];
    this.#dice = dice;
    this.#reach = reach;
  }

  get #tree(): Tree {
    return this.history.at(-1)!;
  }

  async act(): Promise<void> {
    const dice = this.#dice;
    const isCrowded = this.#tree.paths(ROOT).length >= MAX_PATHS;
    const weights = {
      create: isCrowded ? 0 : 4,
      link: 1,
      remove: 2,
      rename: 3,
      write: 8,
      truncate: 3,
      allocate: 2,
      set: 1,
      look: 4,
      list: 1,
      walk: 1,
      forget: 2,
    };
    const action = dice.weighted(weights);
    trace?.(`program: ${action}, in state ${this.history.length - 1}`);
    const actions: Record<typeof action, () => Promise<void>> = {
      create: () => this.#create(),
      link: () => this.#link(),
      remove: () => this.#remove(this.#directory(), dice.pick(NAMES)),
      rename: () => this.#rename(),
      write: () => this.#write(),
      truncate: () => this.#truncate(),
      allocate: () => this.#allocate(),
      set: () => this.#setAttributes(),
      look: () => this.#look(),
      list: () => this.#list(),
      walk: () => this.#walk(),
      forget: () => this.#forget(),
    };
    await actions[action]();
  }

  /** Writes the next file of a large upload, in place of `act`. */
  async upload(): Promise<void> {
    const name = `upload ${Math.floor(this.#uploadedBytes / MAX_POSITION) % UPLOAD_FILES}`;
    if ((await this.#lookUp(ROOT, name)) === undefined) await this.#createAt(ROOT, name, Mode.file | 0o644);
    const id = this.#tree.node(ROOT).entries.get(name)!;
    const bytes = Uint8Array.from({ length: UPLOAD_WRITE_BYTES }, () => this.#dice.below(256));
    await this.#writeAt(id, 0, bytes, false);
    this.#uploadedBytes += bytes.length;
  }

  /** It may run beside `act`. */
  async sync(): Promise<void> {
    const state = this.history.length - 1;
    await this.#kernel.sync(ROOT, this.#dice.chance(0.5));
    this.synced = Math.max(this.synced, state);
  }

  async removeEverything(directory = ROOT): Promise<void> {
    for (const [name, id] of this.#tree.node(directory).entries) {
      await this.#lookUp(directory, name);
      await this.removeEverything(id);
      await this.#remove(directory, name);
    }
    if (directory !== ROOT) return;
    for (const id of [...this.#kernel.lookups.keys()]) await this.#kernel.forget(id, true);
  }

  /** Resolves with null if the call was refused as expected. One that `grows` may also be refused for lack of space. */
  async #expect<T>(refusal: string | null, grows: boolean, call: Promise<T>): Promise<T | null> {
    const outcome = await call.catch((error: unknown) => {
      if (error instanceof Refused) return error;
      throw error;
    });
    const got = outcome instanceof Refused ? outcome.message : null;
    const isForSpace = got === "ENOSPC" && refusal === null && grows && this.isDiskFull;
    if (!isForSpace) assert.equal(got, refusal, `likeModel: a call gives ${got}, and not ${refusal}`);
    return outcome instanceof Refused ? null : outcome;
  }

  async #lookUp(directory: number, name: string): Promise<number | undefined> {
    const expected = this.#tree.node(directory).entries.get(name);
    const { id } = await this.#kernel.lookUp(directory, name);
    assert.equal(id, expected ?? 0, `likeModel: a lookup gives inode ${id}, and not ${expected}`);
    return expected;
  }

  /** One that the kernel knows. It may have lost its names. */
  #known(isFitting: (node: { readonly mode: number }) => boolean): number | undefined {
    const fitting = [ROOT, ...this.#kernel.lookups.keys()].filter((id) => isFitting(this.#tree.node(id)));
    return fitting.length === 0 ? undefined : this.#dice.pick(fitting);
  }

  #file(): number | undefined {
    return this.#known((node) => typeOf(node) === Mode.file);
  }

  /** The kernel lets nothing into a directory that has been removed. */
  #directory(): number {
    const id = this.#known(isDirectory)!;
    return this.#tree.factsOf(id, ROOT).links > 0 ? id : ROOT;
  }

  #create(): Promise<void> {
    const dice = this.#dice;
    const directory = this.#directory();
    const name = dice.chance(0.03) ? "n".repeat(256) : dice.pick(NAMES);
    const mode = dice.pick([
      Mode.file | 0o644,
      Mode.file | 0o600,
      Mode.file | 0o755,
      Mode.directory | 0o755,
      Mode.directory | 0o700,
      Mode.symlink | 0o777,
      FIFO | 0o600,
    ]);
    return this.#createAt(directory, name, mode);
  }

  async #createAt(directory: number, name: string, mode: number): Promise<void> {
    const dice = this.#dice;
    const target = typeOf({ mode }) === Mode.symlink ? dice.pick(NAMES) : "";
    const caller = { uid: dice.below(3), gid: dice.below(3) };
    const parent = this.#tree.node(directory);
    const taken = parent.entries.has(name) ? "EEXIST" : null;
    const made = await this.#expect(
      name.length > 255 ? "ENAMETOOLONG" : taken,
      true,
      this.#kernel.create(directory, name, mode, target, caller),
    );
    if (made === null) return;
    assert.ok(!this.#tree.nodes.has(made.id), `neverReuses: inode ${made.id} is given out again`);
    const inherited =
      (parent.mode & Mode.setGid) === 0
        ? {}
        : { gid: parent.gid, mode: isDirectory({ mode }) ? mode | Mode.setGid : mode };
    const node = { ...EMPTY, mode, ...caller, ...inherited, bytes: Buffer.from(target, "latin1") };
    this.history.push(this.#tree.with(made.id, node).withEntry(directory, name, made.id));
  }

  async #link(): Promise<void> {
    const id = this.#known((node) => !isDirectory(node));
    if (id === undefined || this.#tree.factsOf(id, ROOT).links === 0) return;
    const directory = this.#directory();
    const name = this.#dice.pick(NAMES);
    const refusal = this.#tree.node(directory).entries.has(name) ? "EEXIST" : null;
    if ((await this.#expect(refusal, true, this.#kernel.link(id, directory, name))) !== null)
      this.history.push(this.#tree.withEntry(directory, name, id));
  }

  async #remove(directory: number, name: string): Promise<void> {
    const id = await this.#lookUp(directory, name);
    if (id === undefined) return;
    const node = this.#tree.node(id);
    const removing = this.#kernel.remove(directory, name, isDirectory(node));
    if ((await this.#expect(node.entries.size > 0 ? "ENOTEMPTY" : null, false, removing)) !== null)
      this.history.push(this.#tree.withEntry(directory, name));
  }

  async #rename(): Promise<void> {
    const dice = this.#dice;
    const tree = this.#tree;
    const from = this.#directory();
    const to = this.#directory();
    const name = dice.pick([...tree.node(from).entries.keys(), "a"]);
    const newName = dice.pick([...tree.node(to).entries.keys(), dice.pick(NAMES), dice.pick(NAMES)]);
    const flags = dice.pick([0, 0, 0, NO_REPLACE, EXCHANGE]);
    const moved = await this.#lookUp(from, name);
    const other = await this.#lookUp(to, newName);
    const contains = (id: number | undefined, inner: number): boolean =>
      id !== undefined && tree.paths(id).some(([, each]) => each === inner);
    if (moved === undefined || moved === other || contains(moved, to) || contains(other, from)) return;
    const replaced = other !== undefined && flags === 0 ? tree.node(other) : undefined;
    if (replaced !== undefined && isDirectory(replaced) !== isDirectory(tree.node(moved))) return;
    let refusal: string | null = null;
    if (flags === NO_REPLACE && other !== undefined) refusal = "EEXIST";
    else if (flags === EXCHANGE && other === undefined) refusal = "ENOENT";
    else if (replaced !== undefined && replaced.entries.size > 0) refusal = "ENOTEMPTY";
    if ((await this.#expect(refusal, false, this.#kernel.rename(from, name, to, newName, flags))) === null)
      return;
    if (flags === EXCHANGE) this.#reach("two names are exchanged");
    if (replaced !== undefined && isDirectory(replaced)) this.#reach("a rename replaces a directory");
    this.history.push(
      tree.withEntry(from, name, flags === EXCHANGE ? other : undefined).withEntry(to, newName, moved),
    );
  }

  /** Mostly at the border of a chunk, or next to it. */
  #position(max: number): number {
    const dice = this.#dice;
    const border = CHUNK_BYTES * dice.below(max / CHUNK_BYTES + 1) + dice.pick([-1, 0, 0, 1]);
    return dice.chance(0.5) ? dice.below(max) : Math.min(max, Math.max(0, border));
  }

  async #write(): Promise<void> {
    const dice = this.#dice;
    const id = this.#file();
    if (id === undefined) return;
    const end = Math.min(this.#tree.node(id).bytes.length, MAX_POSITION);
    const position = dice.chance(0.3) ? end : this.#position(MAX_POSITION);
    const first = dice.below(256);
    const bytes = Uint8Array.from(
      { length: 1 + this.#position(dice.pick([CHUNK_BYTES, MAX_WRITE_BYTES])) },
      (_, i) => first + (i % 251),
    );
    // On a full disk, a write with `O_DSYNC` could be refused.
    if (!(await this.#writeAt(id, position, bytes, !this.isDiskFull && dice.chance(0.1))))
      return this.#reach("a write is refused for lack of space");
    if (this.isDiskFull) this.#reach("a file is overwritten without space");
    if (this.#tree.factsOf(id, ROOT).links === 0) this.#reach("a file without a name is written");
  }

  /** Resolves with false if it is refused. */
  async #writeAt(id: number, position: number, bytes: Uint8Array, isSynced: boolean): Promise<boolean> {
    const before = this.#tree;
    const after = before.withWrite(id, position, bytes);
    const steps: Tree[] = [];
    for (let length = WRITE_STEP_BYTES; length < bytes.length; length += WRITE_STEP_BYTES)
      steps.push(before.withWrite(id, position, bytes.subarray(0, length)));
    // The steps of a large write, and all of one with `O_DSYNC`, may be stored before it is answered.
    this.unanswered = isSynced ? [...steps, after] : steps;
    const written = await this.#expect(null, true, this.#kernel.write(id, position, bytes, isSynced));
    this.unanswered = [];
    if (written === null) return false;
    this.history.push(...steps, after);
    if (isSynced) this.synced = this.history.length - 1;
    return true;
  }

  async #truncate(): Promise<void> {
    const id = this.#file();
    if (id === undefined) return;
    const size = this.#dice.chance(0.3) ? 0 : this.#position(MAX_POSITION);
    await this.#expect(null, false, this.#kernel.truncate(id, size));
    this.history.push(this.#tree.withSize(id, size));
    if (this.#dice.chance(0.6)) return;
    // The old chunks may not be deleted yet.
    await this.#expect(null, false, this.#kernel.truncate(id, MAX_POSITION));
    this.history.push(this.#tree.withSize(id, MAX_POSITION));
    await this.#compare(id);
  }

  async #allocate(): Promise<void> {
    const id = this.#file();
    if (id === undefined) return;
    const before = this.#tree;
    const mode = this.#dice.pick([0, KEEP_SIZE, PUNCH_HOLE | KEEP_SIZE, ZERO_RANGE, ZERO_RANGE | KEEP_SIZE]);
    const position = this.#position(MAX_POSITION);
    const end = position + 1 + this.#position(MAX_WRITE_BYTES);
    // A hole may be made in steps, each of which ends with a chunk.
    const steps: Tree[] = [];
    for (let to = position + 1; to <= end && (mode & (PUNCH_HOLE | ZERO_RANGE)) !== 0; to += 1)
      if (to === end || to % CHUNK_BYTES === 0) steps.push(before.withZeros(id, position, to));
    const { length } = before.node(id).bytes;
    const size = (mode & KEEP_SIZE) === 0 ? Math.max(length, end) : length;
    this.unanswered = [...steps, (steps.at(-1) ?? before).withSize(id, size)];
    const done = await this.#expect(
      null,
      size > length,
      this.#kernel.allocate(id, position, end - position, mode),
    );
    if (done !== null) this.history.push(...this.unanswered);
    this.unanswered = [];
    await this.#compare(id);
  }

  async #setAttributes(): Promise<void> {
    const dice = this.#dice;
    const id = this.#known(() => true)!;
    const owner = {
      mode: typeOf(this.#tree.node(id)) | dice.below(0o10000),
      uid: dice.below(3),
      gid: dice.below(3),
    };
    const mtime = dice.pick([-1n, 0n, MAX_SET_TIME - 1n]) - BigInt(dice.below(2_000_000_000));
    await this.#expect(null, false, this.#kernel.setAttributes(id, owner, mtime));
    this.history.push(this.#tree.with(id, { ...owner, mtime }));
  }

  async #look(): Promise<void> {
    await this.#lookUp(this.#directory(), this.#dice.pick(NAMES));
    await this.#compare(this.#known(() => true)!);
  }

  async #compare(id: number): Promise<void> {
    const expected = describeFacts(this.#tree.factsOf(id, ROOT));
    const found = describeFacts(await this.#kernel.facts(id));
    assert.equal(found, expected, `likeModel: a program finds ${found}, and not ${expected}`);
    if (typeOf(this.#tree.node(id)) !== Mode.file) return;
    await this.#compareBlocks(id);
    const position = this.#position(MAX_POSITION);
    const length = this.#position(MAX_WRITE_BYTES);
    const part = this.#tree.node(id).bytes.subarray(position, position + length);
    const read = await this.#kernel.read(id, position, length);
    assert.ok(Buffer.from(read).equals(part), `likeModel: inode ${id} has other bytes from ${position} on`);
  }

  /** Whether the count is exact shows in the tables, since a chunk of zeros may or may not be stored. */
  async #compareBlocks(id: number): Promise<void> {
    const { bytes } = this.#tree.node(id);
    const reported = (await this.#kernel.stat(id)).blocks * 512;
    let used = 0;
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      const chunk = bytes.subarray(at, at + CHUNK_BYTES);
      if (chunk.some((byte) => byte !== 0)) used += chunk.length;
    }
    assert.ok(reported >= used, `likeModel: inode ${id} reports ${reported} bytes, but has ${used} in use`);
    if (reported < bytes.length) this.#reach("a file reports its holes");
  }

  /** Lists a directory, and meanwhile saves its files again: by a rename, or by deleting and creating them. */
  async #walk(): Promise<void> {
    const dice = this.#dice;
    const id = this.#directory();
    const staying = new Set([".", "..", ...this.#tree.node(id).entries.keys()]);
    const atFirst = staying.size;
    const listed = await this.#kernel.list(id, LISTING_BYTES[0]!, async (soFar) => {
      assert.ok(
        soFar.length <= 2 * atFirst,
        `listingEnds: directory ${id} has had ${atFirst} entries, and lists more`,
      );
      for (const [name, file] of this.#tree.node(id).entries) {
        if (typeOf(this.#tree.node(file)) !== Mode.file || dice.chance(0.3)) continue;
        if (dice.chance(0.7)) await this.#saveByRenaming(id, name);
        else {
          staying.delete(name);
          await this.#remove(id, name);
          await this.#createAt(id, name, Mode.file | 0o644);
        }
      }
    });
    for (const name of staying) {
      const times = listed.filter((each) => each.name === name).length;
      assert.equal(times, 1, `listsOnce: an entry of directory ${id} that stays is listed ${times} times`);
    }
  }

  async #saveByRenaming(directory: number, name: string): Promise<void> {
    await this.#createAt(directory, TEMPORARY_NAME, Mode.file | 0o644);
    const id = await this.#lookUp(directory, TEMPORARY_NAME);
    if (id === undefined || name === TEMPORARY_NAME || typeOf(this.#tree.node(id)) !== Mode.file) return;
    // The kernel does not pass on a rename between two links to the same file.
    if ((await this.#lookUp(directory, name)) === id) return;
    await this.#expect(null, false, this.#kernel.rename(directory, TEMPORARY_NAME, directory, name, 0));
    this.history.push(this.#tree.withEntry(directory, TEMPORARY_NAME).withEntry(directory, name, id));
    this.#reach("a file is saved by renaming during a listing");
  }

  async #list(): Promise<void> {
    const tree = this.#tree;
    const id = this.#directory();
    const parent =
      tree.paths(ROOT).find(([, each]) => [...tree.node(each).entries.values()].includes(id))?.[1] ?? ROOT;
    const entries: [string, number][] = [[".", id], ["..", parent], ...tree.node(id).entries];
    const expected = entries.map(([name, child]) => `${name} ${child} ${typeOf(tree.node(child))}`);
    const listed = await this.#kernel.list(id, this.#dice.pick(LISTING_BYTES));
    const found = listed.map(({ name, id: child, type }) => `${name} ${child} ${type}`);
    assert.deepEqual(found.sort(), expected.sort(), `likeModel: directory ${id} has other entries`);
  }

  async #forget(): Promise<void> {
    const id = this.#known(() => true)!;
    if (id !== ROOT) await this.#kernel.forget(id, this.#dice.chance(0.5));
  }
}
