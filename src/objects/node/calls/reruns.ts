// Runs commands again on the caller's node, to give their results and errors their classes (O4). This program may not
// be the leader's, so it needs the right shape of state and a time limit. The runs of one turn share that.
import type { Clock } from "../../../base/clock.js";
import { queueMicrotask } from "../../../runtime/timers.js";
import type { Rerun } from "../../machine/batch.js";
import type { EncodedValue } from "../../machine/formats/value.js";
import { typeIn } from "../../machine/ids.js";
import type { Objects } from "../../machine/objects.js";
import { originalOf } from "../../machine/run/classes.js";
import type { Invocation } from "../../machine/run/commands.js";
import type { Original } from "../../machine/tasks.js";
import { TookTooLong, within } from "../../machine/time-limit.js";

const LIMIT_MS = 1000;
/** For how long a command that has hit the limit twice in a row is not run again. */
const PAUSE_MS = 3_600_000;

interface Waiting {
  /** The type and the command. */
  readonly name: string;
  wasStopped: boolean;
  run(): Original | null;
  settle(original: Original | null): void;
}

export class Reruns {
  readonly #objects: Objects;
  readonly #clock: Clock;
  /** These calls have their outcomes already. While there are any, a microtask is queued to run them. */
  readonly #waiting: Waiting[] = [];
  /** A command that has hit the limit, by `Waiting.name`, is not run again before this time. */
  readonly #pausedUntil = new Map<string, number>();

  constructor(objects: Objects, clock: Clock) {
    this.#objects = objects;
    this.#clock = clock;
  }

  /** Call this within `onEnding`. `settle` gets null if the caller must do with the plain form. */
  add(invocation: Invocation, rerun: Rerun, outcome: EncodedValue, settle: Waiting["settle"]): void {
    const objects = this.#objects;
    const type = typeIn(invocation.id);
    const name = `${type} ${invocation.command}`;
    const record = objects.fitOf(type) === "fits" ? objects.recordBefore(rerun) : undefined;
    const entry = objects.catalog.entries.get(type);
    const run = (): Original | null => {
      const isPaused = this.#clock.now() < (this.#pausedUntil.get(name) ?? Number.NEGATIVE_INFINITY);
      if (record === undefined || entry === undefined || isPaused) return null;
      return originalOf(objects, entry, invocation, record, rerun, outcome);
    };
    // The program does not run while the log is applied.
    if (this.#waiting.length === 0) queueMicrotask(() => this.#runAll());
    this.#waiting.push({ name, wasStopped: false, run, settle });
  }

  #runAll(): void {
    while (this.#waiting.length > 0) {
      const originals = this.#runSome();
      for (const [i, { settle }] of this.#waiting.splice(0, originals.length).entries())
        settle(originals[i] ?? null);
    }
  }

  /** Returns what the first ones have given, up to the one that the limit has stopped. */
  #runSome(): (Original | null)[] {
    const objects = this.#objects;
    const originals: (Original | null)[] = [];
    try {
      within(objects.stopwatch, LIMIT_MS, () => {
        for (const { run } of this.#waiting) originals.push(run());
      });
      return originals;
    } catch (error) {
      if (!(error instanceof TookTooLong)) throw error;
      objects.recording = objects.recording.renewed();
      const stopped = this.#waiting[originals.length];
      if (stopped === undefined) return originals;
      // Those before it, or a pause of the machine, may have used up the time.
      if (!stopped.wasStopped) {
        stopped.wasStopped = true;
        return originals;
      }
      this.#pausedUntil.set(stopped.name, this.#clock.now() + PAUSE_MS);
      return [...originals, null];
    }
  }
}
