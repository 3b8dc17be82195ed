// The clock of one replica. It may run too slowly, and never makes up for what it has lost.
import type { ClockState } from "./moves.js";

const SLOW_RATE = 0.25;
/** Added to a converted deadline, so that rounding cannot leave the clock just short of it. */
const ROUNDING_MS = 1e-6;

export const rateOf = (state: ClockState): number => (state === "slow" ? SLOW_RATE : 1);

export class Clock {
  state: ClockState = "right";
  /** The true time of the last change, and what the clock showed then. */
  #since = 0;
  #shown = 0;

  at(trueTime: number): number {
    return this.#shown + (trueTime - this.#since) * rateOf(this.state);
  }

  /** The true time at which it will show `time`. */
  when(time: number): number {
    const isExact = this.#since === 0 && this.state === "right";
    return this.#since + (time - this.#shown) / rateOf(this.state) + (isExact ? 0 : ROUNDING_MS);
  }

  set(state: ClockState, trueTime: number): void {
    this.#shown = this.at(trueTime);
    this.#since = trueTime;
    this.state = state;
  }
}
