// The clock of all replicas in a thread. Their heartbeats coincide, so that they share a wake-up and a write, and
// their turns share one budget of time, so that sockets are read however many of them are busy.
import type { Clock } from "../../../base/clock.js";

/** After this long, the remaining tasks wait for the next turn of the event loop. */
const TURN_MS = 10;
/** A replica treats a turn that is 20 ms late as a pause of its process. */
const MAX_DELAY_MS = 10;

class SharedTimer {
  readonly beat: Beat;
  readonly task: () => void;

  constructor(beat: Beat, task: () => void) {
    this.beat = beat;
    this.task = task;
  }
}

/** The timers that fire together, and the one real timer for them. */
interface Beat {
  readonly at: number;
  readonly timers: Set<SharedTimer>;
  readonly handle: unknown;
}

export class SharedClock implements Clock {
  /**
   * For the replicas. It is a little shorter than the beat, so a heartbeat comes earlier each time until it falls just
   * before a beat. From then on, it is always delayed until one.
   */
  readonly heartbeatMs: number;
  /** How long all turns have taken. */
  workMs = 0;
  readonly #clock: Clock;
  readonly #beatMs: number;
  readonly #delayMs: number;
  /** Beats follow the time of day, so that the heartbeats of other nodes arrive while this one is awake anyway. */
  readonly #offsetMs: number;
  readonly #beats = new Map<number, Beat>();
  #tasks: (() => void)[] = [];
  readonly #afterTurn: (() => void)[] = [];
  #isTurnScheduled = false;

  constructor(clock: Clock, beatMs: number) {
    this.#clock = clock;
    this.#beatMs = beatMs;
    this.#offsetMs = Math.round(clock.wallNow() - clock.now()) % beatMs;
    this.#delayMs = Math.min(MAX_DELAY_MS, beatMs / 5);
    this.heartbeatMs = Math.ceil(beatMs - 0.8 * this.#delayMs);
  }

  now(): number {
    return this.#clock.now();
  }

  wallNow(): number {
    return this.#clock.wallNow();
  }

  at(at: number, task: () => void): unknown {
    const beat = Math.ceil((at + this.#offsetMs) / this.#beatMs) * this.#beatMs - this.#offsetMs;
    // A short wait is on the path of a command.
    const mayWait = beat - at <= this.#delayMs && at - this.now() > this.#delayMs;
    if (!mayWait) return this.#clock.at(at, task);
    const shared = this.#beats.get(beat) ?? this.#addBeat(beat);
    const timer = new SharedTimer(shared, task);
    shared.timers.add(timer);
    return timer;
  }

  #addBeat(at: number): Beat {
    const timers = new Set<SharedTimer>();
    const handle = this.#clock.at(at, () => {
      // A task that sets a timer for the same time must not add it to the set that is being run.
      this.#beats.delete(at);
      for (const { task } of timers) task();
    });
    const beat = { at, timers, handle };
    this.#beats.set(at, beat);
    return beat;
  }

  cancel(handle: unknown): void {
    if (!(handle instanceof SharedTimer)) {
      this.#clock.cancel(handle);
      return;
    }
    const { beat } = handle;
    beat.timers.delete(handle);
    if (beat.timers.size > 0 || this.#beats.get(beat.at) !== beat) return;
    this.#clock.cancel(beat.handle);
    this.#beats.delete(beat.at);
  }

  soon(task: () => void): void {
    this.#tasks.push(task);
    this.#schedule();
  }

  /** Calls `task` after the current turn. Outside a turn, it schedules one. Tasks left for later do not delay it. */
  afterTurn(task: () => void): void {
    this.#afterTurn.push(task);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isTurnScheduled || this.#tasks.length + this.#afterTurn.length === 0) return;
    this.#isTurnScheduled = true;
    this.#clock.soon(this.#turn);
  }

  readonly #turn = (): void => {
    const start = this.now();
    const end = start + TURN_MS;
    try {
      for (let left = this.#tasks.length; left > 0 && this.now() < end; left -= 1) this.#tasks.shift()?.();
    } finally {
      // A listener of the program may throw.
      this.#isTurnScheduled = false;
      this.workMs += this.now() - start;
      // As microtasks, they follow the callbacks of the promises that this turn has settled.
      for (const task of this.#afterTurn.splice(0)) void Promise.resolve().then(task);
      this.#schedule();
    }
  };
}
