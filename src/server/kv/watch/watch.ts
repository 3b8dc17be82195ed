// A watch: what it wants to see, who gets it, and how far it has got in the history.
import type { Bounds } from "../state/bounds.js";
import type { EventBatch } from "./event-batch.js";

export interface Interest {
  readonly bounds: Bounds;
  readonly hidesPuts: boolean;
  readonly hidesDeletes: boolean;
  /** Whether events include the key as it was before. */
  readonly withPrevious: boolean;
}

export interface Watcher {
  /**
   * With this batch the watch has got everything up to revision `upTo`. Returns false if it takes nothing now; it gets
   * the same events again after `Watches.resume`.
   */
  take(batch: EventBatch, upTo: number): boolean;
  /** The watch has ended, because a compaction at `revision` removed history that it had not seen yet. */
  compacted(revision: number): void;
  /** The watch has ended, because the history cannot be read. The next query fails for the same reason. */
  failed(): void;
}

export class Watch {
  readonly interest: Interest;
  readonly watcher: Watcher;
  /** The first revision that it may still get: everything below is delivered, or does not concern it. */
  next: number;
  /** No revision below this one is a progress report. */
  readonly progressFrom: number;
  isOpen = true;

  constructor(interest: Interest, watcher: Watcher, next: number, progressFrom: number) {
    this.interest = interest;
    this.watcher = watcher;
    this.next = next;
    this.progressFrom = progressFrom;
  }
}
