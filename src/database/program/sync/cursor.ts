// A query whose rows the program takes one at a time. `cursors.ts` decides where it runs.
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { busy, type SqlError } from "../../../sql/queries/sql-error.js";
import type { Connection, Execution, OpenQuery } from "../../engine/connection.js";
import type { Prepared } from "../../engine/prepared.js";
import type { View } from "../../engine/views.js";
import { RowSpool } from "./row-spool.js";
import type { StatementRunner } from "./statement-runner.js";
import type { SyncContext } from "./sync-context.js";

export interface CursorQuery<Row> {
  readonly sql: string;
  readonly bind: Execution["bind"];
  /** The result must be plain data. */
  rowOf(prepared: Prepared): Row;
}

export interface CursorPlace {
  readonly runner: StatementRunner;
  readonly view: View;
  /** It may call `breakOff`. */
  beforeRow?(): void;
  /** It is called once, when the query no longer needs the connection and the view. */
  onEnd(): void;
}

const DONE = { value: undefined, done: true } as const;

export class Cursor<Row = unknown> {
  readonly #context: SyncContext;
  readonly #query: CursorQuery<Row>;
  /** It is null once the query has ended in SQLite. */
  #place: CursorPlace | null;
  #opened: { readonly connection: Connection; readonly query: OpenQuery } | null = null;
  /** The rows that were read ahead. */
  #spool: RowSpool<Row> | null = null;
  /** The program gets this after the last of them. */
  #failure: { readonly thrown: unknown } | null = null;
  /** The time in SQLite so far. */
  #ms = 0;

  constructor(context: SyncContext, place: CursorPlace, query: CursorQuery<Row>) {
    this.#context = context;
    this.#place = place;
    this.#query = query;
  }

  /** Like `next`, it ends the query if it throws. */
  open(): void {
    const { sql, bind } = this.#query;
    this.#use((connection) => {
      this.#opened = { connection, query: connection.openQuery(sql, this.#place!.runner) };
      bind(this.#opened.query.prepared);
    });
  }

  /** Each row has the whole time limit, because the program may pause between them. */
  next(): IteratorResult<Row, undefined> {
    this.#place?.beforeRow?.();
    const next = this.#place === null ? this.#spool?.take() : this.#use(() => this.#step());
    if (next) return next;
    const failure = this.#failure;
    this.close();
    if (failure !== null) throw failure.thrown;
    return DONE;
  }

  /** Frees the connection, by reading all remaining rows within one time limit. */
  readAhead(): void {
    const spool = new RowSpool<Row>(this.#context.host);
    this.#spool = spool;
    try {
      this.#use(() => {
        for (let next = this.#step(); next !== null; next = this.#step()) spool.add(next.value);
      });
    } catch (thrown) {
      this.#failure = { thrown };
    }
    this.#endQuery();
  }

  /** The next call of `next` throws the error. */
  breakOff(error: SqlError): void {
    this.#failure = { thrown: error };
    this.#endQuery();
  }

  close(): void {
    this.#endQuery();
    this.#spool?.close();
    this.#spool = null;
    this.#failure = null;
  }

  #step(): IteratorYieldResult<Row> | null {
    const { query } = this.#opened!;
    return query.step() ? { value: this.#query.rowOf(query.prepared), done: false } : null;
  }

  #endQuery(): void {
    const place = this.#place;
    if (place === null) return;
    this.#place = null;
    if (place.runner.local.connection === this.#opened?.connection) this.#opened.query.close();
    this.#context.program.quickReads.observations.noteStatement(this.#query.sql, this.#ms);
    place.onEnd();
  }

  #use<T>(work: (connection: Connection) => T): T {
    const { host, replica } = this.#context;
    const { runner, view } = this.#place!;
    const startedAt = host.now();
    try {
      if (!replica.takesCalls) throw sqlErrorOf(replica.closedError());
      if (this.#opened !== null && runner.local.connection !== this.#opened.connection)
        throw busy("SQLite failed in another statement: run the query again");
      const result = runner.use(view, work);
      this.#ms += host.now() - startedAt;
      return result;
    } catch (error) {
      this.#ms += host.now() - startedAt;
      this.#endQuery();
      throw runner.causeOf(error);
    }
  }
}
