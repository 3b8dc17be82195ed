// A query whose rows the program takes one at a time. It has a pin and an SQLite connection of its own, so that other
// reads stay fresh however long it is left open (Y1).
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { busy } from "../../../sql/queries/sql-error.js";
import type { Connection, Execution, OpenQuery } from "../../engine/connection.js";
import type { Prepared } from "../../engine/prepared.js";
import type { Pin } from "./read-pins.js";
import type { StatementRunner } from "./statement-runner.js";
import type { SyncContext } from "./sync-context.js";

export class Cursor {
  readonly #context: SyncContext;
  readonly #runner: StatementRunner;
  readonly #pin: Pin;
  readonly #sql: string;
  readonly #onClose: () => void;
  #query: OpenQuery | null = null;
  #isClosed = false;
  /** The time in SQLite so far. */
  #ms = 0;

  /** It takes the pin over. */
  constructor(context: SyncContext, runner: StatementRunner, pin: Pin, sql: string, onClose: () => void) {
    this.#context = context;
    this.#runner = runner;
    this.#pin = pin;
    this.#sql = sql;
    this.#onClose = onClose;
  }

  /** Like `next`, it closes the cursor if it throws. */
  open(bind: Execution["bind"]): void {
    const runner = this.#runner;
    this.#use((connection) => {
      this.#query = connection.openQuery(this.#sql, runner);
      bind(this.#query.prepared);
    });
  }

  /** Each row has the whole time limit, because the program may pause between them. */
  next<Row>(rowOf: (prepared: Prepared) => Row): IteratorResult<Row, undefined> {
    const query = this.#query!;
    const next = this.#isClosed
      ? null
      : this.#use(() => (query.step() ? { value: rowOf(query.prepared), done: false as const } : null));
    if (next === null) this.close();
    return next ?? { value: undefined, done: true };
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#runner.local.connection?.closeQuery();
    this.#context.pins.release(this.#pin);
    this.#context.program.quickReads.observations.noteStatement(this.#sql, this.#ms);
    this.#onClose();
  }

  #use<T>(work: (connection: Connection) => T): T {
    const { host, replica } = this.#context;
    const runner = this.#runner;
    const startedAt = host.now();
    try {
      if (!replica.takesCalls) throw sqlErrorOf(replica.closedError());
      if (this.#query !== null && runner.local.connection === null)
        throw busy("SQLite failed in another statement: run the query again");
      const result = runner.use(this.#pin.view, work);
      this.#ms += host.now() - startedAt;
      return result;
    } catch (error) {
      this.#ms += host.now() - startedAt;
      this.close();
      throw runner.causeOf(error);
    }
  }
}
