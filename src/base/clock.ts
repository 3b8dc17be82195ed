// The port to time. What has a `Clock` and no timers of its own also runs in virtual time.

export interface Clock {
  /** Monotonic, in milliseconds. */
  now(): number;
  /** The time of day, in milliseconds since 1970. It may jump, and differ between replicas. */
  wallNow(): number;
  /** Runs `task` once, at `at` or soon after; returns a handle for `cancel`. */
  at(at: number, task: () => void): unknown;
  /** Does nothing for undefined, or if the task has run. */
  cancel(handle: unknown): void;
  /** Runs `task` after everything that already waits: the end of a turn. */
  soon(task: () => void): void;
}

/** What waiting needs of a clock. */
export type Timers = Pick<Clock, "now" | "at" | "cancel">;
