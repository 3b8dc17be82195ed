// Decides whose password is checked next. Sources take turns, and one that keeps failing has to pause, so it slows down
// only itself. A source is an address; a user who has logged in from there is a source of its own.

import type { CancelSignal } from "../../../base/cancel.js";
import type { Timers } from "../../../base/clock.js";
import { tooManyRequests } from "../calls/errors.js";

/** Failures without a pause. Further ones double it. */
const FREE_FAILURES = 5;
const FIRST_PAUSE_MS = 100;
const LONGEST_PAUSE_MS = 2_000;
/** Failures are forgotten after this time without another. */
const MEMORY_MS = 60_000;
/** How many may wait: of a source that has to pause, of another, and of all. */
const MAX_WAITING_SLOWED = 4;
const MAX_WAITING = 1_000;
const MAX_WAITING_IN_ALL = 4_000;
const MAX_REMEMBERED = 10_000;

interface Failures {
  readonly count: number;
  readonly at: number;
}

export class LoginQueue {
  /** In the order of their turns. */
  readonly #waiting = new Map<string, Set<() => void>>();
  #waitingInAll = 0;
  readonly #failures = new Map<string, Failures>();
  readonly #running: string[] = [];
  readonly #trusted = new Map<string, true>();
  readonly #atOnce: number;
  readonly #clock: Timers;
  #timer: unknown;

  constructor(atOnce: number, clock: Timers) {
    this.#clock = clock;
    this.#atOnce = atOnce;
  }

  /** Resolves with what `check` returns, where false is a failure. Rejects if too many wait, or with the signal. */
  async logIn(
    address: string,
    user: string,
    signal: CancelSignal,
    check: () => Promise<boolean>,
  ): Promise<boolean> {
    const own = `${address} ${user}`;
    const source = this.#trusted.has(own) ? own : address;
    return this.run(source, signal, async () => {
      const isRight = await check();
      if (isRight) remember(this.#trusted, own, true);
      else remember(this.#failures, source, { count: this.#failuresOf(source) + 1, at: this.#clock.now() });
      return isRight;
    });
  }

  /** Runs other work with a password in its turn. */
  async run<T>(source: string, signal: CancelSignal, work: () => Promise<T>): Promise<T> {
    await this.#turn(source, signal);
    try {
      return await work();
    } finally {
      this.#running.splice(this.#running.indexOf(source), 1);
      this.#next();
    }
  }

  #turn(source: string, signal: CancelSignal): Promise<void> {
    if (signal.aborted) throw signal.reason;
    const waiting = this.#waiting.get(source) ?? new Set();
    const most = this.#failuresOf(source) > FREE_FAILURES ? MAX_WAITING_SLOWED : MAX_WAITING;
    if (waiting.size >= most || this.#waitingInAll >= MAX_WAITING_IN_ALL) throw tooManyRequests();
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        signal.removeEventListener("abort", onAbort);
        waiting.delete(start);
        this.#waitingInAll -= 1;
        if (waiting.size === 0) this.#waiting.delete(source);
      };
      const onAbort = (): void => {
        leave();
        reject(signal.reason);
      };
      const start = (): void => {
        leave();
        resolve();
      };
      signal.addEventListener("abort", onAbort);
      this.#waiting.set(source, waiting.add(start));
      this.#waitingInAll += 1;
      this.#next();
    });
  }

  #next(): void {
    this.#clock.cancel(this.#timer);
    let soonest = Number.POSITIVE_INFINITY;
    // A source that has had its turn moves to the end, where this loop meets it again.
    for (const [source, waiting] of this.#waiting) {
      if (this.#running.length >= this.#atOnce) return;
      const pause = this.#pauseLeft(source);
      if (pause > 0) soonest = Math.min(soonest, pause);
      if (pause > 0 || (this.#failuresOf(source) > 0 && this.#running.includes(source))) continue;
      this.#running.push(source);
      this.#waiting.delete(source);
      this.#waiting.set(source, waiting);
      waiting.values().next().value!();
    }
    if (soonest !== Number.POSITIVE_INFINITY)
      this.#timer = this.#clock.at(this.#clock.now() + soonest, () => this.#next());
  }

  #failuresOf(source: string): number {
    const { count = 0, at = 0 } = this.#failures.get(source) ?? {};
    return this.#clock.now() - at < MEMORY_MS ? count : 0;
  }

  #pauseLeft(source: string): number {
    const beyond = this.#failuresOf(source) - FREE_FAILURES;
    if (beyond <= 0) return 0;
    const pause = Math.min(FIRST_PAUSE_MS * 2 ** (beyond - 1), LONGEST_PAUSE_MS);
    return this.#failures.get(source)!.at + pause - this.#clock.now();
  }
}

/** Forgets the entry that was set longest ago if there are too many. */
function remember<T>(entries: Map<string, T>, key: string, value: T): void {
  entries.delete(key);
  entries.set(key, value);
  if (entries.size > MAX_REMEMBERED) entries.delete(entries.keys().next().value!);
}
