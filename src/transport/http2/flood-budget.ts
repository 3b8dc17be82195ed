// A budget for frames that carry no data: pings, settings, resets, empty frames and tiny window updates.
// Useful frames add to the budget, and so does time, so that only a flood exhausts it.
import { ConnectionFault, ErrorCode } from "./codes.js";
import type { ConnectionLimits } from "./limits.js";

export class FloodBudget {
  readonly #most: number;
  readonly #perSecond: number;
  #left: number;

  constructor(limits: Pick<ConnectionLimits, "maxIdleFrames" | "idleFramesPerSecond">) {
    this.#most = limits.maxIdleFrames;
    this.#perSecond = limits.idleFramesPerSecond;
    this.#left = limits.maxIdleFrames;
  }

  /** Throws `ConnectionFault` if the budget is exhausted. */
  spend(cost: number): void {
    this.#left -= cost;
    if (this.#left >= 0) return;
    throw new ConnectionFault(ErrorCode.enhanceYourCalm, "too many frames that carry no data");
  }

  earn(frames: number): void {
    if (this.#left < this.#most) this.#left += frames;
  }

  pass(seconds: number): void {
    this.#left = Math.min(this.#most, this.#left + seconds * this.#perSecond);
  }
}
