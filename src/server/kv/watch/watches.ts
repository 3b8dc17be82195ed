// Delivers changes to watches. A watch is a position in the history, and commands only wake this up. Watches that are
// up to date are given each change together. Those that are behind read the history together, and join the others when
// they have caught up. Rules: each watch gets every event that concerns it once, in order, and whole revisions at a
// time; a watcher that takes nothing delays nobody and costs no memory; long work is done in short steps.
import type { Compactor } from "../persistence/compactor.js";
import type { Budget } from "../reads/read-scheduler.js";
import type { RecordStore } from "../records/record-store.js";
import type { PresentState } from "../requests/reading.js";
import { FIRST_REVISION } from "../state/mvcc-store.js";
import type { EventBatch } from "./event-batch.js";
import { type HistoryPart, HistorySlice } from "./history-slice.js";
import { type Interest, Watch, type Watcher } from "./watch.js";
import { WatchGroup } from "./watch-group.js";

/** Cost of giving a batch to a watch, in the unit of `Budget`. */
const DELIVERY_COST = 20;

/** How many watches there are, and how many of them are not up to date. */
export interface WatchCounts {
  readonly open: number;
  readonly behind: number;
}

export class Watches {
  readonly #records: RecordStore;
  readonly #now: () => PresentState;
  /** These have, or are being given, everything up to `#toldUpTo`, and wait for changes. */
  readonly #current = new WatchGroup();
  readonly #behind = new WatchGroup();
  /** Watches that are new, or whose watchers take events again. They join a group between two slices. */
  readonly #arriving = new Set<Watch>();
  #toldUpTo = 0;
  #open = 0;
  /** Called between two slices, until they return true. */
  readonly #waiting = new Set<() => boolean>();
  readonly #budget: Budget = { left: 0 };
  #steps: Iterator<unknown> | null = null;
  #isRunning = false;
  #isClosed = false;
  /** While a step is yet to come, compactions keep the history that it needs. */
  #pinned: { readonly compactor: Compactor; readonly revision: number } | null = null;
  /** The oldest revision that the slice in progress needs besides. */
  #needed = Number.POSITIVE_INFINITY;
  /** Why the history cannot be read. */
  failure: unknown = null;

  constructor(records: RecordStore, now: () => PresentState) {
    this.#records = records;
    this.#now = now;
  }

  get revision(): number {
    return this.#now().store.revision;
  }

  get counts(): WatchCounts {
    return { open: this.#open, behind: this.#open - this.#current.size };
  }

  /** Events are delivered from revision `start` on; 0: after the newest revision, whatever that is now. */
  open(interest: Interest, start: number, watcher: Watcher): Watch {
    const { revision } = this;
    const watch =
      start === 0
        ? new Watch(interest, watcher, revision + 1, revision)
        : new Watch(interest, watcher, Math.max(start, FIRST_REVISION + 1), start);
    this.#open += 1;
    this.#arriving.add(watch);
    this.wake();
    return watch;
  }

  close(watch: Watch): void {
    if (!watch.isOpen) return;
    watch.isOpen = false;
    this.#open -= 1;
    this.#arriving.delete(watch);
    this.#current.delete(watch);
    this.#behind.delete(watch);
  }

  /** The watcher takes events again. */
  resume(watch: Watch): void {
    if (!watch.isOpen) return;
    this.#arriving.add(watch);
    this.wake();
  }

  /** The revision up to which all these watches have got everything; null if one of them has more to come. */
  progressOf(watches: Iterable<Watch>): number | null {
    for (const watch of watches) {
      const isCurrent = this.#current.has(watch) && watch.next <= this.#toldUpTo + 1;
      if (!isCurrent || watch.progressFrom > this.#toldUpTo) return null;
    }
    return this.#toldUpTo;
  }

  /** Calls `tell` whenever watches may have caught up, until it returns true. Returns what ends that. */
  whenSettled(tell: () => boolean): () => void {
    this.#waiting.add(tell);
    this.wake();
    return () => void this.#waiting.delete(tell);
  }

  /** Called when the state has changed. */
  wake(): void {
    if (this.#isRunning || this.#isClosed || this.#open === 0) return;
    this.#isRunning = true;
    // After everything that is being executed right now.
    void Promise.resolve().then(() => this.#run());
  }

  /** Called when a snapshot has replaced the state. Every watch goes on in the new history where it was. */
  replaced(): void {
    this.#steps = null;
    this.#needed = Number.POSITIVE_INFINITY;
    for (const watch of [...this.#current]) {
      watch.next = Math.max(watch.next, this.#toldUpTo + 1);
      this.#current.delete(watch);
      this.#arriving.add(watch);
    }
    this.#toldUpTo = this.revision;
    this.wake();
  }

  stop(): void {
    this.#isClosed = true;
    this.#steps = null;
  }

  #run(): void {
    if (this.#isClosed) return;
    this.#budget.left = this.#now().store.sizes.readBudget;
    this.#steps ??= this.#work();
    try {
      this.#isRunning = this.#steps.next().done !== true;
    } catch (error) {
      this.#fail(error);
      return;
    }
    if (!this.#isRunning) this.#steps = null;
    this.#pin();
    if (this.#isRunning) void this.#records.yieldToLoop().then(() => this.#run());
  }

  /** The new pin comes before the old one goes, because compactions continue at once. */
  #pin(): void {
    const earlier = this.#pinned;
    this.#pinned = null;
    if (this.#isRunning) {
      const { compactor } = this.#now();
      const revision = Math.min(this.#toldUpTo, this.#needed);
      compactor.pin(revision);
      this.#pinned = { compactor, revision };
    }
    earlier?.compactor.unpin(earlier.revision);
  }

  /** Yields when the budget is spent. Returns when there is nothing left to deliver. */
  *#work(): Generator<undefined, void> {
    for (;;) {
      const { store } = this.#now();
      if (this.#current.size === 0) this.#toldUpTo = store.revision;
      this.#settle();
      for (const tell of this.#waiting) if (tell()) this.#waiting.delete(tell);
      const isTold = this.#toldUpTo === store.revision;
      if (isTold && this.#behind.size === 0) return;
      if (!isTold) yield* this.#tellCurrent();
      if (this.#behind.size > 0) yield* this.#catchUp();
      if (this.#budget.left <= 0) yield;
    }
  }

  #settle(): void {
    for (const watch of this.#arriving) this.#place(watch);
    this.#arriving.clear();
  }

  #place(watch: Watch): void {
    (watch.next > this.#toldUpTo ? this.#current : this.#behind).add(watch);
  }

  *#tellCurrent(): Generator<undefined, void> {
    const { revision } = this.#now().store;
    const part = { from: this.#toldUpTo + 1, limit: revision, oldest: this.#toldUpTo };
    this.#toldUpTo = yield* this.#deliver(this.#current, part);
  }

  *#catchUp(): Generator<undefined, void> {
    const { compactRevision } = this.#now().store;
    let from = Number.POSITIVE_INFINITY;
    for (const watch of this.#behind) {
      if (watch.next >= compactRevision) from = Math.min(from, watch.next);
      else {
        this.close(watch);
        watch.watcher.compacted(compactRevision);
      }
    }
    if (from <= this.#toldUpTo) {
      this.#needed = compactRevision;
      const part = { from, limit: this.#toldUpTo, oldest: compactRevision };
      const upTo = yield* this.#deliver(this.#behind, part);
      this.#needed = Number.POSITIVE_INFINITY;
      for (const watch of this.#behind) watch.next = Math.max(watch.next, upTo + 1);
    }
    for (const watch of this.#behind) {
      if (watch.next <= this.#toldUpTo) continue;
      this.#behind.delete(watch);
      this.#current.add(watch);
    }
  }

  /** Reads a slice of the history for a group, and gives it to its watches. Returns the last revision of the slice. */
  *#deliver(group: WatchGroup, part: HistoryPart): Generator<undefined, number> {
    const budget = this.#budget;
    const slice = new HistorySlice(this.#now().store, this.#records, group, part);
    while (!slice.step(budget)) if (budget.left <= 0) yield;
    for (const [{ watches }, batch] of slice.batches) {
      for (const watch of watches) {
        if (watch.next > batch.lastRevision) continue;
        this.#give(group, watch, batch.from(watch.next), slice.upTo);
        budget.left -= DELIVERY_COST;
        if (budget.left <= 0) yield;
      }
    }
    return slice.upTo;
  }

  #give(group: WatchGroup, watch: Watch, batch: EventBatch, upTo: number): void {
    if (watch.watcher.take(batch, upTo)) {
      watch.next = upTo + 1;
      return;
    }
    // It is in no group until its watcher says that it goes on.
    watch.next = batch.firstRevision;
    group.delete(watch);
  }

  #fail(error: unknown): void {
    this.failure = error;
    const all = [...this.#current, ...this.#behind, ...this.#arriving];
    this.stop();
    for (const watch of all) watch.watcher.failed();
  }
}
