// Makes the shards of a saturated thread run fewer and fuller rounds. A round costs as much CPU as dozens of calls, and
// each shard has only its share of the calls. So after a round in which the thread was busy, they all pause for as long
// as it has worked, and then start their rounds together, which share the messages too. An idle thread never pauses.
import type { Clock } from "../../../base/clock.js";

/** Timers are no more exact than that. */
const LEAST_MS = 1;
const MOST_MS = 10;
/**
 * Below this share of a round, the thread has mostly been waiting for a distant node or a slow disk. The threshold is
 * low because only the replicas' turns are timed, and they are about half of a thread's work.
 */
const LEAST_SHARE = 1 / 8;
/** After a smaller batch, too few callers come back to make a pause worthwhile. */
const LEAST_TASKS = 4;

export interface PaceOptions {
  readonly clock: Clock;
  /** For how long the thread has worked so far. */
  workMs(): number;
  /** A search has few calls at a time. */
  readonly leastTasks?: number | undefined;
}

export class Pace {
  /** This is true if the last round has called for a pause. */
  isSaturated = false;
  readonly #clock: Clock;
  readonly #workMs: () => number;
  readonly #leastTasks: number;
  /** These runners are resumed when the pause ends. It is null exactly while there is no pause. */
  #waiting: Set<() => void> | null = null;

  constructor({ clock, workMs, leastTasks = LEAST_TASKS }: PaceOptions) {
    this.#clock = clock;
    this.#workMs = workMs;
    this.#leastTasks = leastTasks;
  }

  /** Call this when a batch is proposed, and the result when it has been applied. */
  beginRound(tasks: number): () => void {
    const begunAt = this.#clock.now();
    const workBefore = this.#workMs();
    return () => this.#onRound(tasks, this.#clock.now() - begunAt, this.#workMs() - workBefore);
  }

  #onRound(tasks: number, roundMs: number, workMs: number): void {
    this.isSaturated = tasks >= this.#leastTasks && workMs >= Math.max(LEAST_MS, LEAST_SHARE * roundMs);
    if (!this.isSaturated || this.#waiting !== null) return;
    const waiting = new Set<() => void>();
    this.#waiting = waiting;
    this.#clock.at(this.#clock.now() + Math.min(workMs, MOST_MS), () => {
      this.#waiting = null;
      for (const resume of waiting) this.#clock.soon(resume);
    });
  }

  /** Whether there is a pause. If so, `resume` is called at its end. */
  holdsBack(resume: () => void): boolean {
    this.#waiting?.add(resume);
    return this.#waiting !== null;
  }
}
