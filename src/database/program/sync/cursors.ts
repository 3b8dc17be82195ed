// The cursors of one session. Rule: a cursor sees no write that comes after it was opened, and needs little memory.
// If it can, it has a pin and an SQLite connection of its own, so that other reads stay fresh however long it is left
// open (Y1). In a transaction, or beside temporary tables, it needs the session's connection. It then reads its
// remaining rows into a file before that runs anything that would disturb it.
import type { SqlError } from "../../../sql/queries/sql-error.js";
import { isIntegrityCheck } from "../../engine/statement-kind.js";
import type { View } from "../../engine/views.js";
import { Cursor, type CursorPlace, type CursorQuery } from "./cursor.js";
import { LocalConnection } from "./local-connection.js";
import type { Pin } from "./read-pins.js";
import { StatementRunner } from "./statement-runner.js";
import type { SyncContext } from "./sync-context.js";

export class Cursors {
  readonly #context: SyncContext;
  /** That of the session. */
  readonly #runner: StatementRunner;
  readonly #onConnection = new Set<Cursor>();
  /** The last cursor has left this connection for the next. */
  #spare: StatementRunner | null = null;

  constructor(context: SyncContext, runner: StatementRunner) {
    this.#context = context;
    this.#runner = runner;
  }

  /** Whether any is using the session's connection. */
  get areOnConnection(): boolean {
    return this.#onConnection.size > 0;
  }

  /** It takes the pin over. */
  openOnPin<Row>(pin: Pin, query: CursorQuery<Row>): Cursor<Row> {
    const context = this.#context;
    const { view } = pin;
    const { values, functions, hasTemporaryObjects } = this.#runner.local;
    if (hasTemporaryObjects) {
      this.readAhead();
      return this.#openOnConnection({ view, onEnd: () => context.pins.release(pin) }, query);
    }
    if (isIntegrityCheck(query.sql)) this.forgetSpare();
    const runner =
      this.#spare ?? new StatementRunner(context, new LocalConnection(context, values, functions.list));
    this.#spare = null;
    runner.local.setValues(values);
    const onEnd = (): void => {
      context.pins.release(pin);
      this.forgetSpare();
      this.#spare = runner;
    };
    const cursor = new Cursor(context, { runner, view, onEnd }, query);
    cursor.open();
    return cursor;
  }

  openInTransaction<Row>(view: View, query: CursorQuery<Row>, beforeRow: () => void): Cursor<Row> {
    return this.#openOnConnection({ view, beforeRow, onEnd() {} }, query);
  }

  /** Frees the session's connection. */
  readAhead(): void {
    for (const cursor of this.#onConnection) cursor.readAhead();
  }

  /** Ends the connection's open cursors with `error` when their transaction is lost. */
  breakOff(error: SqlError): void {
    for (const cursor of this.#onConnection) cursor.breakOff(error);
  }

  forgetSpare(): void {
    this.#spare?.local.close();
    this.#spare = null;
  }

  #openOnConnection<Row>(place: Omit<CursorPlace, "runner">, query: CursorQuery<Row>): Cursor<Row> {
    const onEnd = (): void => {
      this.#onConnection.delete(cursor);
      place.onEnd();
    };
    const cursor: Cursor<Row> = new Cursor(this.#context, { ...place, runner: this.#runner, onEnd }, query);
    this.#onConnection.add(cursor);
    cursor.open();
    return cursor;
  }
}
