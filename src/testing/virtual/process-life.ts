// One life of a replica's process. Its tasks run only while it lives and wait while it is paused, and its clock runs at
// its own rate.
import type { Random } from "../../base/random.js";
import type { Clock } from "../../library/replica/ports.js";
import type { EventQueue, Task, TaskOwner } from "./event-queue.js";

/** `soon` usually means the same virtual time; with this chance it is up to this many milliseconds later. */
const LATER_CHANCE = 0.15;
const LATER_MS = 0.5;

/** Clock readings are multiples of 1/1024 ms: with a power of two, their sums and differences are exact. */
const TICKS = 1024;

/** 2030-01-01; the clocks of replicas differ by as much as their readings do. */
export const EPOCH = 1_893_456_000_000;

export class ProcessLife implements Clock, TaskOwner {
  readonly #queue: EventQueue;
  readonly #random: Random | null;
  readonly #rate: number;
  /** True time at the start, plus all the time that the machine has slept. */
  #bornAt: number;
  readonly #bornReading: number;
  /** The highest reading so far: the clock never goes back. */
  #shown: number;
  /** Tasks that became due during a pause. */
  #backlog: Task[] = [];
  #asleepSince: number | null = null;
  /** By how much the time of day has moved while the monotonic clock did not. */
  wallAhead = 0;
  isAlive = true;
  isPaused = false;
  /** Promises of this process that somebody awaits. While there are any, microtasks run after each of its tasks. */
  awaited = 0;
  /** Answers that clients await. While there are any, microtasks run after every event that may have produced one. */
  asked = 0;

  /**
   * `random`: null if `soon` never lets time pass. `rate`: local milliseconds per millisecond of true time. `reading`:
   * what the clock shows at the start.
   */
  constructor(queue: EventQueue, random: Random | null = null, rate = 1, reading = queue.now) {
    this.#queue = queue;
    this.#random = random;
    this.#rate = rate;
    this.#bornAt = queue.now;
    this.#bornReading = reading;
    this.#shown = reading;
  }

  now(): number {
    const reading = this.#bornReading + ((this.#asleepSince ?? this.#queue.now) - this.#bornAt) * this.#rate;
    return Math.max(this.#shown, Math.floor(reading * TICKS) / TICKS);
  }

  wallNow(): number {
    return EPOCH + Math.floor(this.now() + this.wallAhead);
  }

  at(at: number, task: () => void): Task {
    const bornAt = this.#bornAt;
    const timer = this.after((at - this.now()) / this.#rate, () => {
      if (this.#bornAt !== bornAt) {
        // The machine has slept, so the timer has longer to go. It can still be canceled.
        timer.run = task;
        this.at(at, () => timer.run?.(timer));
        return;
      }
      // Rounding must not let a timer fire too early: the replica would set it again for the same time, forever.
      this.#shown = Math.max(this.#shown, Math.ceil(at * TICKS) / TICKS);
      task();
    });
    return timer;
  }

  /** A pause in which the monotonic clock stands still. */
  sleep(): void {
    this.isPaused = true;
    this.#asleepSince ??= this.#queue.now;
  }

  cancel(handle: unknown): void {
    if (handle) (handle as Task).run = null;
  }

  /** A turn takes no time, but sometimes includes events that arrive a little later. */
  soon(task: () => void): void {
    if (this.#random === null) this.after(0, task);
    else if (this.#random.next() < LATER_CHANCE) this.after(LATER_MS * this.#random.next(), task);
    else this.defer(task);
  }

  /** At the same virtual time, after the current event. */
  defer(task: () => void): void {
    this.#queue.defer(task, this);
  }

  /** After `ms` of true time: for what the world does for this process, such as finishing a disk operation. */
  after(ms: number, task: () => void): Task {
    return this.#queue.after(ms, task, this);
  }

  /** Whether whatever happens to the process now has to wait until it can run code. */
  get mustWait(): boolean {
    return this.isPaused;
  }

  admits(task: Task): boolean {
    if (!this.isAlive) return false;
    if (this.isPaused) {
      this.#backlog.push(task);
      return false;
    }
    return this.enters();
  }

  /** Whether the process may run code now. If so, that code may settle a promise that somebody awaits. */
  enters(): boolean {
    if (!this.isAlive || this.isPaused) return false;
    if (this.awaited > 0) this.#queue.isStirred = true;
    return true;
  }

  /** Called when the machine was used, as a client's answer may be ready. Errors may reach clients a little later. */
  mayAnswer(): void {
    if (this.asked > 0) this.#queue.isStirred = true;
  }

  /** Runs the task now, or after the pause; never if the process is dead. */
  run(task: () => void): void {
    if (this.isAlive && this.isPaused)
      this.#backlog.push({ at: this.#queue.now, order: 0, owner: this, run: task });
    else if (this.enters()) task();
  }

  /**
   * Tasks that became due during the pause all run at once, like events that waited in the kernel, except those that an
   * earlier one of them cancels.
   */
  resume(): void {
    const sleptMs = this.#queue.now - (this.#asleepSince ?? this.#queue.now);
    this.#bornAt += sleptMs;
    this.wallAhead += sleptMs;
    this.#asleepSince = null;
    this.isPaused = false;
    const backlog = this.#backlog;
    this.#backlog = [];
    this.after(0, () => {
      for (const task of backlog) {
        const { run } = task;
        task.run = null;
        if (this.isAlive) run?.(task);
      }
    });
  }

  die(): void {
    this.isAlive = false;
    this.#backlog = [];
  }
}
