// A supervisor's clock, which runs a little faster or slower than the others.
import type { Clock } from "../../src/base/clock.js";

export class DriftingClock implements Clock {
  readonly #exact: Clock;
  readonly rate: number;

  constructor(exact: Clock, rate: number) {
    this.#exact = exact;
    this.rate = rate;
  }

  now(): number {
    return this.#exact.now() * this.rate;
  }

  wallNow(): number {
    return this.#exact.wallNow();
  }

  at(at: number, task: () => void): unknown {
    return this.#exact.at(at / this.rate, task);
  }

  cancel(handle: unknown): void {
    this.#exact.cancel(handle);
  }

  soon(task: () => void): void {
    this.#exact.soon(task);
  }
}
