// Measures how late the event loop runs its tasks, since the last call of `take`, whoever made it. A long stall counts
// once, however many calls it delays, so it shows in the maximum and hardly in the percentiles.
import { type ELDHistogram, monitorEventLoopDelay } from "node:perf_hooks";

/**
 * Time between two ticks, each of which wakes an idle member. Node.js counts it as delay, so it is subtracted; a stall
 * may appear shorter by this much.
 */
const RESOLUTION_MS = 100;

/** In seconds. */
export interface Delays {
  readonly mean: number;
  readonly p50: number;
  readonly p90: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

export const NO_DELAYS: Delays = { mean: 0, p50: 0, p90: 0, p99: 0, p999: 0, max: 0 };

type Histogram = Pick<ELDHistogram, "count" | "mean" | "max" | "percentile" | "reset" | "enable" | "disable">;

export class EventLoopDelay {
  readonly #histogram: Histogram;
  readonly #resolutionMs: number;

  constructor(
    histogram: Histogram = monitorEventLoopDelay({ resolution: RESOLUTION_MS }),
    resolutionMs = RESOLUTION_MS,
  ) {
    this.#histogram = histogram;
    this.#resolutionMs = resolutionMs;
    histogram.enable();
  }

  /** Returns the delays since the last call, and starts a new measurement. */
  take(): Delays {
    const histogram = this.#histogram;
    if (histogram.count === 0) return NO_DELAYS;
    const seconds = (nanoseconds: number): number =>
      Math.max(0, nanoseconds / 1e9 - this.#resolutionMs / 1e3);
    const percentile = (percent: number): number => seconds(histogram.percentile(percent));
    const delays = {
      mean: seconds(histogram.mean),
      p50: percentile(50),
      p90: percentile(90),
      p99: percentile(99),
      p999: percentile(99.9),
      max: seconds(histogram.max),
    };
    histogram.reset();
    return delays;
  }

  close(): void {
    this.#histogram.disable();
  }
}
