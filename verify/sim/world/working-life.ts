// A process whose code can take time. While it works, its clock is ahead of true time, and its tasks wait in the order
// in which they became due, as they do in an event loop.
import type { Random } from "../../../src/base/random.js";
import type { EventQueue, Task } from "../../../src/testing/virtual/event-queue.js";
import { ProcessLife } from "../../../src/testing/virtual/process-life.js";

export class WorkingLife extends ProcessLife {
  readonly #queue: EventQueue;
  readonly #rate: number;
  /** What the clock shows until true time has caught up. */
  #busyUntil = Number.NEGATIVE_INFINITY;
  /** When the work so far is done, in true time. */
  #freeAt = Number.NEGATIVE_INFINITY;
  readonly #waiting: (() => void)[] = [];

  constructor(queue: EventQueue, random: Random | null = null, rate = 1, reading = queue.now) {
    super(queue, random, rate, reading);
    this.#queue = queue;
    this.#rate = rate;
  }

  /** The code that runs now takes `ms` by this clock. */
  work(ms: number): void {
    this.#busyUntil = this.now() + ms;
    this.#freeAt = Math.max(this.#freeAt, this.#queue.now) + ms / this.#rate;
  }

  get isBusy(): boolean {
    return this.#queue.now < this.#freeAt;
  }

  get #isOccupied(): boolean {
    return this.isBusy || this.#waiting.length > 0;
  }

  override get mustWait(): boolean {
    return this.#isOccupied || super.mustWait;
  }

  override now(): number {
    return Math.max(super.now(), this.#busyUntil);
  }

  override at(at: number, task: () => void): Task {
    // The delay counts from the true time.
    const busyUntil = this.#busyUntil;
    this.#busyUntil = Number.NEGATIVE_INFINITY;
    const timer = super.at(at, task);
    this.#busyUntil = busyUntil;
    return timer;
  }

  override admits(task: Task): boolean {
    if (!this.#isOccupied) return super.admits(task);
    this.run(() => {
      const { run } = task;
      task.run = null;
      run?.(task);
    });
    return false;
  }

  override enters(): boolean {
    return !this.#isOccupied && super.enters();
  }

  override run(task: () => void): void {
    if (!this.#isOccupied) super.run(task);
    else if (this.#waiting.push(task) === 1) this.#runNextWhenFree();
  }

  /** Each task is an event of its own, so that promises can go on between two tasks. */
  #runNextWhenFree(): void {
    this.#queue.at(this.#freeAt, () => {
      const task = this.isBusy ? undefined : this.#waiting.shift();
      if (this.#waiting.length > 0) this.#runNextWhenFree();
      if (task === undefined) return;
      if (super.enters()) task();
      else super.run(task);
    });
  }
}
