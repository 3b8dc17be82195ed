// The replica's half of `exclusively`. The work, its result and its error stay in the program's thread, which asks
// after each run whether there has to be another.
import { assert } from "../../../base/assert.js";
import type { Sessions } from "../sessions/sessions.js";
import type { SharedConnection } from "../sessions/shared-connection.js";
import type { Services } from "./services.js";

/** It stands for the error that the program has. */
class WorkFailed extends Error {}

/** Resolves with the number of a run that is to begin, or with null if the outcome of the last one counts. */
type NextRun = Promise<number | null>;

export class ExclusiveRuns {
  readonly #sessions: Sessions;
  readonly #services: Services;
  #running: { readonly run: number; end(hasSucceeded: boolean): NextRun } | null = null;
  /** The outcome of the run that `close` has ended. */
  #lastOutcome: NextRun | undefined;

  constructor(sessions: Sessions, services: Services) {
    this.#sessions = sessions;
    this.#services = services;
  }

  begin(needsConnection: boolean): NextRun {
    let onRun: (run: number) => void;
    const nextRun = (): NextRun =>
      new Promise((resolve, reject) => {
        onRun = resolve;
        whole.then(
          () => resolve(null),
          (error: unknown) => (error instanceof WorkFailed ? resolve(null) : reject(error)),
        );
      });
    const work = (connection?: SharedConnection): Promise<void> =>
      new Promise((resolve, reject) => {
        const run = this.#services.add(
          connection && {
            answer: (...request) => connection.answer(...request),
            closeStream: (baton) => connection.closeStream(baton),
          },
        );
        const end = (hasSucceeded: boolean): NextRun => {
          if (hasSucceeded) resolve();
          else reject(new WorkFailed());
          return nextRun();
        };
        this.#running = { run, end };
        onRun(run);
      });
    const whole = needsConnection
      ? this.#sessions.exclusively(work)
      : this.#sessions.writers.exclusively(work);
    return nextRun();
  }

  /** The work may go on, but it can send no further statement, and its connection may have the writers' turn. */
  close(): void {
    if (this.#running === null) return;
    this.#lastOutcome = this.end(this.#running.run, true);
    // The program asks for it only if the work ends before the thread does.
    void Promise.allSettled([this.#lastOutcome]);
  }

  end(run: number, hasSucceeded: boolean): NextRun {
    const running = this.#running;
    if (running?.run !== run && this.#lastOutcome !== undefined) return this.#lastOutcome;
    assert(running?.run === run, "the program ends the run that it was given");
    this.#running = null;
    void this.#services.close(run);
    return running.end(hasSucceeded);
  }
}
