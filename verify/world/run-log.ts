// The virtual time of a run, and what the run has found: its first violation, and the situations that it has reached.

import { sleep } from "../../src/base/wait.js";
import { EventQueue } from "../../src/testing/virtual/event-queue.js";
import { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { trace } from "../search/current-run.js";
import type { Situation } from "../server/situations.js";

/** More events than this in a millisecond are an endless loop. */
const MOST_EVENTS_PER_MS = 200_000;

/** `nextTick` callbacks run when there are no more microtasks. */
const drain = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));

export class RunLog {
  readonly queue: EventQueue;
  /** True time, for everything but the members. */
  readonly time: ProcessLife;
  readonly reached = new Set<Situation>();
  violation: string | null = null;
  /** For a run that does not let time pass with `play`. */
  onViolation = (_text: string): void => {};

  constructor(queue = new EventQueue()) {
    this.queue = queue;
    this.time = new ProcessLife(queue);
  }

  get now(): number {
    return this.queue.now;
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.time, ms);
  }

  reach(situation: Situation): void {
    this.reached.add(situation);
  }

  /** `text` begins with the name of the invariant. */
  violate(text: string): void {
    this.tell("!", text);
    this.violation ??= text;
    this.onViolation(text);
  }

  /** For an error that nobody has expected. */
  readonly fail = (error: unknown): void => {
    this.violate(
      error instanceof Error && error.name === "InvariantBroken"
        ? error.message
        : `staysUp: ${(error as Error).stack}`,
    );
  };

  tell(who: string, text: string): void {
    trace?.(`${this.now.toFixed(1).padStart(9)} ${who} ${text}`);
  }

  /** Lets time pass until `scenario` is over or something is violated. Promises run after every event. */
  async play(scenario: () => Promise<void>): Promise<void> {
    const { queue } = this;
    let isOver = false;
    let mark = { at: 0, events: 0 };
    process.on("unhandledRejection", this.fail);
    scenario().then(() => {
      isOver = true;
    }, this.fail);
    for (await drain(); !isOver && this.violation === null; await drain()) {
      try {
        if (!queue.step()) this.violate("progress: nothing is left to happen");
      } catch (error) {
        this.fail(error);
      }
      if (queue.now > mark.at + 1) mark = { at: queue.now, events: queue.events };
      else if (queue.events > mark.events + MOST_EVENTS_PER_MS) this.violate("progress: time stands still");
    }
    // Node.js reports unhandled rejections only at the end of a turn of its event loop.
    await new Promise(setImmediate);
    process.off("unhandledRejection", this.fail);
  }
}
