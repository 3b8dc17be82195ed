// The thread of a node, in virtual time: a slow command keeps it busy, a time limit stops such a command, and an
// endless one without a limit freezes the process.
import type { Stopwatch } from "../../src/objects/machine/time-limit.js";
import type { CountingLife } from "../world/process.js";
import type { RunLog } from "../world/run-log.js";
import { FOR_EVER, type Invocation } from "./program.js";

const LOOK_MS = 10;
/** Only the final time limit is so long. */
const MIN_FINAL_MS = 5000;

/** In these runs, the next slow command with the final limit is caught by a pause of its machine. */
export const PAUSED_RUNS: WeakSet<RunLog> = new WeakSet();

export class Thread {
  readonly #life: CountingLife;
  readonly #log: RunLog;
  readonly #onFrozen: (invocation: Invocation) => void;
  /** Null unless the stopwatch runs. */
  #limit: { readonly ms: number; isReached: boolean } | null = null;

  constructor(life: CountingLife, log: RunLog, onFrozen: (invocation: Invocation) => void) {
    this.#life = life;
    this.#log = log;
    this.#onFrozen = onFrozen;
  }

  readonly stopwatch: Stopwatch = (ms, work) => {
    const limit = { ms, isReached: false };
    this.#limit = limit;
    work();
    this.#limit = null;
    return !limit.isReached;
  };

  /** Takes the time that the command needs. Throws if it is stopped. */
  run(invocation: Invocation): void {
    const { action, now } = invocation;
    const { ms = 0, until = 0 } = action.slowness ?? {};
    const limit = this.#limit;
    if (now >= until || !this.#life.isAlive) return;
    const isPaused = limit !== null && limit.ms >= MIN_FINAL_MS && PAUSED_RUNS.delete(this.#log);
    if (limit !== null && (ms > limit.ms || isPaused)) {
      this.#keepBusy(limit.ms);
      limit.isReached = true;
      invocation.isStopped = true;
      invocation.isPaused = isPaused;
      throw new Error("the command is stopped");
    }
    if (ms < FOR_EVER) this.#keepBusy(ms);
    else {
      // The command does return, but nothing that follows reaches a disk or a peer. The connections stay open.
      this.#life.die();
      this.#onFrozen(invocation);
    }
  }

  #keepBusy(ms: number): void {
    const life = this.#life;
    const resumeLater = async (): Promise<void> => {
      while (life.isBusy) await this.#log.sleep(LOOK_MS);
      life.resume();
    };
    this.#log.tell("-", `a command keeps its thread busy for ${ms} ms`);
    life.work(ms);
    life.isPaused = true;
    resumeLater().catch(this.#log.fail);
  }
}
