// Virtual time passes only while somebody waits for something that happens in it, such as the answer of a replica.

import { yieldToLoop, yieldWhileIdle } from "./event-loop.js";
import { EventQueue } from "./virtual/event-queue.js";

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

export class PassingTime {
  readonly queue = new EventQueue();
  readonly #waits = new Set<Wait>();
  #isPassing = false;
  #nextLook = 0;

  /** Settles like `promise`, and lets time pass until then. */
  until<T>(promise: Promise<T>, call = NO_CALL, timeoutMs = TIMEOUT_MS): Promise<T> {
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
      void this.#pass();
    });
  }

  /** Lets `ms` pass. */
  sleep(ms: number): Promise<void> {
    const over = new Promise<void>((resolve) => {
      this.queue.after(ms, () => {
        this.queue.isStirred = true;
        resolve();
      });
    });
    return this.until(over, NO_CALL, Number.POSITIVE_INFINITY);
  }

  /** Ends the waits for which `decide` returns an error. */
  endWaits(decide: (call: Call) => Error | null): void {
    for (const wait of this.#waits) {
      const error = decide(wait.call);
      if (error !== null) wait.end(error);
    }
  }

  async #pass(): Promise<void> {
    if (this.#isPassing) return;
    this.#isPassing = true;
    const { queue } = this;
    // First comes what the caller still does before it waits.
    await yieldToLoop();
    let events = 0;
    let yieldBy = 0;
    while (this.#waits.size > 0) {
      if (queue.isStirred || events >= EVENTS_PER_YIELD || queue.next > yieldBy) {
        events = 0;
        queue.isStirred = false;
        await yieldToLoop();
        if (queue.next === Number.POSITIVE_INFINITY) await yieldWhileIdle();
        yieldBy = queue.next + MS_PER_YIELD;
        if (queue.now >= this.#nextLook) this.#endLate(queue.now);
        continue;
      }
      events += 1;
      try {
        queue.step();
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
