// Virtual time that follows the real clock, for simulated members that real clients call. However late the process gets
// its turn, events keep their order and distance, so a busy machine causes no election.
import { EventQueue, type Task, type TaskOwner } from "../../src/testing/virtual/event-queue.js";

/** What a call sets off runs at once for this long, so that no real timer comes between its steps. */
const AHEAD_MS = 3;
/** The clock moves at least this often, because the transports compare it with `performance.now()`. */
const TICK_MS = 20;
const MOST_SKIPPED_MS = 3_600_000;

/** `nextTick` callbacks run when there are no more microtasks. */
const drain = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));

export class FollowingQueue extends EventQueue {
  /** How far the clock is ahead of `performance.now()`. */
  #skippedMs = 0;
  /** The time is skipped as long as one of these returns true. */
  readonly #skips = new Set<() => boolean>();
  #isRunning = false;
  #isStopped = false;
  #timer: NodeJS.Timeout | undefined;

  constructor() {
    super();
    this.now = performance.now();
  }

  override put(task: Task): void {
    super.put(task);
    void this.#run(AHEAD_MS);
  }

  override defer(run: () => void, owner: TaskOwner | null): void {
    super.defer(run, owner);
    void this.#run(AHEAD_MS);
  }

  /** Lets time pass as fast as it can until `isDone`. Sockets get no turn meanwhile. */
  skipUntil(isDone: () => boolean): Promise<void> {
    const end = this.now + MOST_SKIPPED_MS;
    return new Promise((resolve, reject) => {
      this.#skips.add(() => {
        if (isDone()) resolve();
        else if (this.now > end) reject(new Error(`waited for an hour of virtual time for ${isDone}`));
        else return true;
        return false;
      });
      void this.#run();
    });
  }

  skip(ms: number): Promise<void> {
    const { at } = this.after(ms, () => {});
    return this.skipUntil(() => this.now >= at);
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  /** Whatever an event throws is an unhandled rejection, and fails the test. */
  async #run(aheadMs = 0): Promise<void> {
    if (this.#isRunning || this.#isStopped) return;
    this.#isRunning = true;
    clearTimeout(this.#timer);
    const end = Math.max(this.now, performance.now() + this.#skippedMs) + aheadMs;
    for (await drain(); !this.#isStopped; await drain()) {
      for (const goesOn of this.#skips) if (!goesOn()) this.#skips.delete(goesOn);
      if ((this.next > end && this.#skips.size === 0) || !this.step()) break;
    }
    this.#isRunning = false;
    if (this.#isStopped) return;
    this.#skippedMs = Math.max(this.#skippedMs, this.now - performance.now());
    const present = performance.now() + this.#skippedMs;
    this.now = Math.max(this.now, Math.min(this.next, present));
    const waitMs = Math.max(0, Math.min(TICK_MS, this.next - present));
    this.#timer = setTimeout(() => void this.#run(), waitMs);
  }
}
