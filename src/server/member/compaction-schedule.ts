// Decides when to compact, and up to which revision, by etcd's rules for --auto-compaction-mode and
// --auto-compaction-retention. It counts ticks instead of reading a clock.

export type CompactionRule =
  /** Compacts history that is older than this. */
  | { readonly mode: "periodic"; readonly periodMs: number }
  /** Keeps this many revisions before the current one. */
  | { readonly mode: "revision"; readonly kept: number };

const HOUR_MS = 3_600_000;
const REVISION_INTERVAL_MS = 300_000;
/** Number of checks per period, or per hour for longer periods. */
const TICKS = 10;

/** `due` must be called at the start, when nothing is due yet, and after each interval. */
export interface CompactionSchedule {
  readonly intervalMs: number;
  /** Returns the revision to compact, or null. `revision` is the current one; 0 if it is not known. */
  due(revision: number, isLeader: boolean): number | null;
  /** Reports that the revision has been compacted. Until then `due` returns it each time. */
  done(revision: number): void;
}

export function scheduleOf(rule: CompactionRule): CompactionSchedule {
  return rule.mode === "periodic" ? new Periodic(rule.periodMs) : new ByRevision(rule.kept);
}

/** Compacts after the first period, and then once per period, but at least every hour. */
class Periodic implements CompactionSchedule {
  readonly intervalMs: number;
  /** The revisions at the last ticks. The first one is from a period ago. */
  readonly #revisions: number[] = [];
  readonly #mostRevisions: number;
  #ticksLeft: number;
  #last = 0;

  constructor(periodMs: number) {
    this.intervalMs = Math.min(periodMs, HOUR_MS) / TICKS;
    this.#mostRevisions = Math.floor(periodMs / this.intervalMs) + 1;
    this.#ticksLeft = Math.ceil(periodMs / this.intervalMs) + 1;
  }

  due(revision: number, isLeader: boolean): number | null {
    this.#ticksLeft -= 1;
    const oldest = this.#revisions[0] ?? 0;
    this.#revisions.push(revision);
    if (this.#revisions.length > this.#mostRevisions) this.#revisions.shift();
    return isLeader && this.#ticksLeft <= 0 && oldest > this.#last ? oldest : null;
  }

  done(revision: number): void {
    this.#last = revision;
    this.#ticksLeft = TICKS;
  }
}

class ByRevision implements CompactionSchedule {
  readonly intervalMs = REVISION_INTERVAL_MS;
  readonly #kept: number;
  #hasBegun = false;
  #last = 0;

  constructor(kept: number) {
    this.#kept = kept;
  }

  due(revision: number, isLeader: boolean): number | null {
    const isFirst = !this.#hasBegun;
    this.#hasBegun = true;
    const oldest = revision - this.#kept;
    return isLeader && !isFirst && oldest > this.#last ? oldest : null;
  }

  done(revision: number): void {
    this.#last = revision;
  }
}
