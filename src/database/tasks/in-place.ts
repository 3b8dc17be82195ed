// Most reads take less time than a message to a worker, so each is first tried on an event loop, under tight limits.
// Rule: only a success counts. Any error may be due to those limits, so a worker runs the read again.

import { assert } from "../../base/assert.js";
import type { Clock } from "../../base/clock.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import type { Snapshot } from "../blocks/blocks.js";
import { IN_PLACE_BYTES } from "../engine/connection.js";
import type { MemoryBudget } from "../engine/memory-budget.js";
import { sizeOf, type Task, type TaskResult } from "./messages.js";
import { Runner, type RunnerHost } from "./runner.js";

const READ_MS = 2;
/** Rows count towards the budget for answers only after the read. */
const ANSWER_BYTES = { usual: 256 << 10, scarce: 4 << 10 };
/** After reads have had this much of a turn of the event loop, the others wait for the next. */
const TURN_MS = 5;

export interface InPlaceContext {
  readonly clock: Clock;
  readonly memory: MemoryBudget;
  readonly platform: { inPlaceHost(): RunnerHost };
  sqlNow(): number;
}

export class InPlace {
  readonly #context: InPlaceContext;
  /** It is made when a read needs it, and discarded once it has thrown or grown large. */
  #runner: Runner | null = null;
  /**
   * The first read in a turn of the event loop sets this, and the next turn clears it. Reads that come after `until`
   * wait for `ended`.
   */
  #turn: { readonly until: number; readonly ended: Promise<void> } | null = null;

  constructor(context: InPlaceContext) {
    this.#context = context;
  }

  /** What a read has to wait for, if others have had their share of this turn. Ask again afterwards. */
  get nextTurn(): Promise<void> | null {
    const turn = this.#turn;
    return turn !== null && this.#context.clock.now() >= turn.until ? turn.ended : null;
  }

  /** Resolves with null if the task needs a reading worker. */
  async attempt(task: Task, snapshot: Snapshot): Promise<TaskResult | null> {
    while (this.nextTurn !== null) await this.nextTurn;
    return this.runNow(task, snapshot);
  }

  /** The same for a caller that has waited for `nextTurn`. */
  runNow(task: Task, snapshot: Snapshot): TaskResult | null {
    if (task.queries.some((query) => sizeOf(query) > IN_PLACE_BYTES)) return null;
    const { clock, memory } = this.#context;
    if (memory.usedBytes >= memory.totalBytes) return null;
    this.#turn ??= {
      until: clock.now() + TURN_MS,
      ended: new Promise<void>((resolve) => clock.soon(resolve)).then(() => {
        this.#turn = null;
      }),
    };
    const mostBytes = Math.min(task.mostBytes, memory.isScarce ? ANSWER_BYTES.scarce : ANSWER_BYTES.usual);
    try {
      return this.#run({ ...task, timeoutMs: READ_MS, mostBytes }, snapshot);
    } catch (error) {
      this.discard();
      // The stack has overflowed, and that of a worker is larger. Or this thread has no room for an engine.
      if (error instanceof RangeError || error instanceof SqlError) return null;
      throw error;
    }
  }

  discard(): void {
    this.#runner?.discard();
    this.#runner = null;
  }

  #run(task: Task, snapshot: Snapshot): TaskResult | null {
    this.#runner ??= new Runner(this.#context.platform.inPlaceHost(), null);
    const reply = this.#runner.answer({
      kind: "run",
      now: this.#context.sqlNow(),
      snapshot,
      draft: null,
      tasks: [task],
    });
    assert(reply?.kind === "ran", "a read has nothing to seal");
    if (reply.isBloated) this.discard();
    const result = reply.results[0]!;
    return result.failure === null || result.needsLock ? result : null;
  }
}
