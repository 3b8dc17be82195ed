// Virtual time passes only while somebody waits for something that happens in it, such as the answer of a replica.

import { setImmediate } from "../runtime/timers.js";
import { EventQueue } from "./virtual/event-queue.js";
import { ProcessLife } from "./virtual/process-life.js";

/** Promises get to run at least once in this many events, and in this much virtual time. */
const EVENTS_PER_YIELD = 32;
const MS_PER_YIELD = 1;
/** How much virtual time a call may take. */
const TIMEOUT_MS = 600_000;
/** How often to look for calls that take longer. */
const LOOK_MS = 1000;

/** What somebody waits for. */
export interface Call {
  /** The replica that was called; 0: it is not a call. */
  readonly replica: number;
  readonly name: string;
}

interface Wait {
  readonly call: Call;
  readonly until: number;
  /** Null: nobody is told, but time does not pass for this any more. */
  end(error: Error | null): void;
}

const NO_CALL: Call = { replica: 0, name: "" };

// `setImmediate` is imported, because test runners can replace the global one by one that never fires.
const yieldToLoop = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));
/** For when nothing is left to do in virtual time: the process may end, unless something real is in progress. */
const yieldWhileIdle = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve).unref());

/** Also the life of the test itself, with a clock that shows true time. */
export class PassingTime extends ProcessLife {
  readonly queue: EventQueue;
  readonly #waits = new Set<Wait>();
  /** Called whenever promises have run. */
  readonly #conditions = new Set<() => void>();
  /** Real work, for which time stands still. */
  readonly #work = new Set<Promise<unknown>>();
  #isPassing = false;
  #nextLook = 0;

  constructor(queue = new EventQueue()) {
    super(queue);
    this.queue = queue;
    this.awaited = 1;
  }

  /** Settles like `promise`, and lets time pass until then. */
  answer<T>(promise: Promise<T>, call = NO_CALL, timeoutMs = TIMEOUT_MS): Promise<T> {
    return new Promise((resolve, reject) => {
      const wait: Wait = {
        call,
        until: this.queue.now + timeoutMs,
        end: (error) => {
          this.#waits.delete(wait);
          if (error !== null) reject(error);
        },
      };
      this.#waits.add(wait);
      const done = () => this.#waits.delete(wait);
      promise.then(resolve, reject).then(done, done);
      void this.#run();
    });
  }

  /** Lets `ms` pass. */
  pass(ms: number): Promise<void> {
    return this.answer(new Promise((resolve) => this.after(ms, () => resolve())), NO_CALL, Infinity);
  }

  /** Lets time pass until `isDone`, and no event further. Rejects after `ms`, even if nothing is left to happen. */
  async until(isDone: () => boolean, ms = 60_000): Promise<void> {
    if (isDone()) return;
    let check = (): void => {};
    let timer: unknown;
    const done = new Promise<void>((resolve, reject) => {
      timer = this.after(ms, () => reject(new Error(`what was waited for does not happen within ${ms} ms`)));
      check = () => {
        if (!isDone()) return;
        this.queue.isStirred = true;
        resolve();
      };
    });
    this.#conditions.add(check);
    await this.answer(done, NO_CALL, Infinity).finally(() => {
      this.#conditions.delete(check);
      this.cancel(timer);
    });
  }

  /** Settles like `promise`, within `ms`, at the end of the turn in which listeners are told about it. */
  async settle<T>(promise: Promise<T>, ms?: number): Promise<T> {
    let isOver = false;
    const end = () =>
      this.soon(() => {
        isOver = true;
      });
    promise.then(end, end);
    await this.until(() => isOver, ms);
    return promise;
  }

  /** No time passes until `work` has settled. If it fails, so does whatever is waited for. */
  standStill(work: Promise<unknown>): void {
    const done = work
      .catch((error: Error) => this.endWaits(() => error))
      .finally(() => this.#work.delete(done));
    this.#work.add(done);
  }

  /** Resolves when there is no such work. */
  async workDone(): Promise<void> {
    while (this.#work.size > 0) await Promise.all(this.#work);
  }

  /** Ends the waits for which `decide` returns an error. */
  endWaits(decide: (call: Call) => Error | null): void {
    for (const wait of this.#waits) {
      const error = decide(wait.call);
      if (error !== null) wait.end(error);
    }
  }

  async #run(): Promise<void> {
    if (this.#isPassing) return;
    this.#isPassing = true;
    const { queue } = this;
    // First comes what the caller still does before it waits.
    await yieldToLoop();
    let events = 0;
    let yieldBy = 0;
    while (this.#waits.size > 0) {
      try {
        if (this.#work.size > 0) {
          await this.workDone();
          queue.isStirred = true;
        } else if (queue.isStirred || events >= EVENTS_PER_YIELD || queue.next > yieldBy) {
          events = 0;
          queue.isStirred = false;
          await yieldToLoop();
          if (queue.next === Number.POSITIVE_INFINITY && this.#waits.size > 0) await yieldWhileIdle();
          yieldBy = queue.next + MS_PER_YIELD;
          if (queue.now >= this.#nextLook) this.#endLate(queue.now);
          for (const check of this.#conditions) check();
        } else {
          events += 1;
          queue.step();
        }
      } catch (error) {
        // For example from a listener of an event.
        this.endWaits(() => error as Error);
      }
    }
    this.#isPassing = false;
  }

  #endLate(now: number): void {
    this.#nextLook = now + LOOK_MS;
    for (const wait of this.#waits) if (wait.until <= now) wait.end(lateness(wait.call));
  }
}

/** An iterator may wait in the background for something that never happens. */
function lateness({ replica, name }: Call): Error | null {
  if (name === "next") return null;
  return new Error(
    `replica ${replica} has not answered \`${name}\` within ten minutes of virtual time: can it reach a majority?`,
  );
}
