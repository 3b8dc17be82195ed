// The program's clocks, as the replica's thread knows them from the readings that come with its deliveries.
import type { Clock } from "../../../base/clock.js";
import type { ClockReading } from "../../border/calls.js";

/** `Date` has whole milliseconds. */
const PRECISION_MS = 2;

export class ProgramClock {
  readonly #own: Pick<Clock, "now" | "wallNow">;
  /** The program's monotonic clock is at least this far ahead, because a reading arrives after it was taken. */
  #aheadMs = Number.NEGATIVE_INFINITY;
  /** Most tests stop the time of day, and some only move it. It is null while the program has the real one. */
  #faked: { readonly wallNow: number; readonly at: number; readonly isRunning: boolean } | null = null;

  constructor(own: Pick<Clock, "now" | "wallNow">, first: ClockReading) {
    this.#own = own;
    this.note(first);
  }

  note({ now, fakedWallNow: wallNow }: ClockReading): void {
    this.#aheadMs = Math.max(this.#aheadMs, now - this.#own.now());
    const last = this.#faked;
    if (wallNow === null || last === null) {
      this.#faked = wallNow === null ? null : { wallNow, at: now, isRunning: false };
      return;
    }
    const hasKeptPace = Math.abs(wallNow - last.wallNow - (now - last.at)) < PRECISION_MS;
    const isTooEarlyToTell = hasKeptPace && wallNow === last.wallNow;
    if (!isTooEarlyToTell) this.#faked = { wallNow, at: now, isRunning: hasKeptPace };
  }

  /** Converts a time of this thread. The result may be a little early, which is safe for a deadline. */
  toProgram(time: number): number {
    return time + this.#aheadMs;
  }

  /** What `Date.now()` gives in the program's thread. */
  wallNow(): number {
    const faked = this.#faked;
    if (faked === null) return this.#own.wallNow();
    return faked.wallNow + (faked.isRunning ? Math.floor(this.toProgram(this.#own.now()) - faked.at) : 0);
  }
}
