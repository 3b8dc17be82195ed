// Frees the records that a compaction made unreadable, in slices, while commands are executed. Only durable compactions
// are carried out: otherwise a crash could bring back an older state whose records are already gone.
import { isNoSpace } from "../../../base/no-space.js";
import type { RecordStore, RevisionKey } from "../records/record-store.js";
import { type MvccStore, NEVER_COMPACTED } from "../state/mvcc-store.js";
import { RevisionQueue } from "./revision-queue.js";

export class Compactor {
  readonly #store: MvccStore;
  readonly #records: RecordStore;
  /** The newest compaction that is on disk. */
  #durable: number;
  /**
   * Tombstones above this revision are still needed: a restart from the checkpoint learns of those deletes from them
   * alone.
   */
  #checkpointBase: number;
  /** Every key has been pruned up to this revision. */
  #prunedTo = NEVER_COMPACTED;
  /**
   * Revisions that are pruned from the index, and whose records are removed once a checkpoint covers them. They are
   * kept in short lists, so that each can be processed without a pause.
   */
  #deferred: RevisionKey[][] = [];
  /** The revisions that reads in progress need. */
  readonly #pins: number[] = [];
  #running: Promise<void> | null = null;
  #stopped = false;
  /** Revisions are missing from the index whose records are still there. A checkpoint would lose track of them. */
  isRemoving = false;
  /** The error that stopped the compactor, if it failed. The next commit throws it. */
  failure: unknown = null;

  constructor(store: MvccStore, records: RecordStore, durable: number, checkpointBase: number) {
    this.#store = store;
    this.#records = records;
    this.#durable = durable;
    this.#checkpointBase = checkpointBase;
  }

  /** Tombstones that wait for a checkpoint. */
  get deferredCount(): number {
    return this.#deferred.reduce((count, some) => count + some.length, 0);
  }

  /** Keeps `revision` readable until `unpin`. It must be readable when this is called. */
  pin(revision: number): void {
    this.#pins.push(revision);
  }

  unpin(revision: number): void {
    this.#pins.splice(this.#pins.indexOf(revision), 1);
    this.#goOn();
  }

  /** Called when a commit is flushed. */
  committed(compactRevision: number): void {
    this.#durable = compactRevision;
    this.#goOn();
  }

  /**
   * Returns the revisions that a checkpoint up to `base` covers. The commit that completes the checkpoint removes them.
   * Works in slices.
   */
  async takeDeferred(base: number): Promise<RevisionKey[]> {
    const covered: RevisionKey[] = [];
    const lists = this.#deferred;
    this.#deferred = [];
    for (const some of lists) {
      const later: RevisionKey[] = [];
      for (const revision of some) (revision.main <= base ? covered : later).push(revision);
      this.defer(later);
      await this.#records.yieldToLoop();
    }
    return covered;
  }

  /** Postpones the removal of these revisions until a later checkpoint. */
  defer(revisions: readonly RevisionKey[]): void {
    let last = this.#deferred.at(-1);
    for (const revision of revisions) {
      if (last === undefined || last.length === this.#store.sizes.deferredRevisions) {
        last = [];
        this.#deferred.push(last);
      }
      last.push(revision);
    }
  }

  /** Called when the checkpoint is durable. */
  checkpointed(base: number): void {
    this.#checkpointBase = base;
  }

  /** Resolves when nothing is running any more. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  /** Resolves when everything that can be freed at present has been freed. */
  async settled(): Promise<void> {
    while (this.#running !== null) await this.#running;
  }

  #target(): number {
    return Math.min(this.#durable, ...this.#pins);
  }

  #goOn(): void {
    if (this.#running !== null || this.#stopped || this.failure !== null) return;
    if (this.#target() <= this.#prunedTo) return;
    this.#running = this.#pruneAll(this.#target()).then(
      () => {
        this.#running = null;
        this.#goOn();
      },
      (error: unknown) => {
        this.#running = null;
        this.failure = error;
      },
    );
  }

  async #pruneAll(target: number): Promise<void> {
    for (let next: string | null = ""; next !== null;) {
      const removed = new RevisionQueue(this.#store.sizes);
      while (next !== null && removed.size < this.#store.sizes.roundRemovals) {
        next = this.#pruneSlice(next, target, removed);
        this.isRemoving = removed.size > 0;
        await this.#records.rest();
        if (this.#stopped) return;
      }
      for (const some of removed.inOrder()) {
        await this.#remove(some);
        await this.#records.rest();
        if (this.#stopped) return;
      }
      this.isRemoving = false;
    }
    this.#prunedTo = target;
  }

  async #remove(removed: readonly RevisionKey[]): Promise<void> {
    try {
      await this.#records.remove(removed);
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      this.defer(removed);
    }
  }

  /** Returns the key at which the next slice starts, or null at the end. */
  #pruneSlice(start: string, target: number, removed: RevisionQueue): string | null {
    const index = this.#store.index;
    const keys: string[] = [];
    const ids: number[] = [];
    let next: string | null = null;
    index.visit(start, null, (key, id) => {
      if (keys.length === this.#store.sizes.prunedKeys) {
        next = key;
        return false;
      }
      keys.push(key);
      ids.push(id);
      return true;
    });
    let left = this.#store.sizes.prunedChanges;
    const deferred: RevisionKey[] = [];
    const drop = (main: number, sub: number, isTombstone: boolean): void => {
      left -= 1;
      // Keys that were deleted together share a record. It is removed with the first of them, because the others are
      // compacted as well.
      const isNeeded = isTombstone && main > this.#checkpointBase;
      if (isNeeded) deferred.push({ main, sub });
      else removed.add({ main, sub });
    };
    for (let i = 0; i < keys.length; i += 1) {
      if (left > 0 && index.prune(keys[i]!, ids[i]!, target, left, drop)) continue;
      next = keys[i]!;
      break;
    }
    this.defer(deferred);
    return next;
  }
}
