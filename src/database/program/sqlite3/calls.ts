// The calls of one `Database` and its statements. They run one at a time, and each ends with its callback.

import type { EventEmitter } from "node:events";
import { queueMicrotask } from "../../../runtime/timers.js";
import type { Query } from "../../../sql/hrana/backend.js";
import type { Outcome } from "../../../sql/queries/results.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import type { ConnectionState } from "../../border/calls.js";
import { sqlite3ErrorOf } from "./values.js";

/** A lasting connection, in the replica's thread or behind a port. It takes one call at a time. */
export interface Sqlite3Connection {
  readonly state: Pick<ConnectionState, "isAutocommit" | "values">;
  now(): number;
  /** The last two say where the call stands among those of its connection. */
  execute(query: Query, calledAt?: number, isReadBehind?: () => boolean): Promise<Outcome>;
  script(sql: string): Promise<Outcome>;
  check(sql: string): Promise<Outcome>;
  noteReadBehind(): void;
  setPatience(ms: number): void;
  interrupt(): void;
  close(): void;
}

export type Callback = (...results: never[]) => void;
/** Resolves with what the callback gets after its null. */
export type Work = (connection: Sqlite3Connection) => unknown[] | Promise<unknown[]>;

/** The replica's thread would otherwise keep each connection that the program drops without closing it. */
const dropped = new FinalizationRegistry<Sqlite3Connection>((connection) => connection.close());

export class Calls {
  readonly connection: Sqlite3Connection;
  /** The queue has no limit, because refusing one call of a queued transaction would commit the others. */
  #last: Promise<void> = Promise.resolve();
  /** How many queued calls that have not begun look like reads. */
  #reads = 0;
  #calledAt = 0;
  /** What all calls get once the connection is closed. */
  refusal: SqlError | null = null;

  constructor(connection: Sqlite3Connection) {
    this.connection = connection;
    dropped.register(this, connection);
  }

  /** For the work of the running call. */
  execute(query: Query): Promise<Outcome> {
    return this.connection.execute(query, this.#calledAt, () => this.#reads > 0);
  }

  add(caller: EventEmitter, callback: Callback | undefined, work: Work, isRead = false): void {
    const calledAt = this.connection.now();
    if (isRead && this.#reads === 0) this.connection.noteReadBehind();
    if (isRead) this.#reads += 1;
    this.#last = this.#last.then(async () => {
      if (isRead) this.#reads -= 1;
      this.#calledAt = calledAt;
      const results = await this.#resultsOf(work);
      // What a callback throws is an uncaught exception, and does not stop the queue.
      queueMicrotask(() => {
        if (callback !== undefined) Reflect.apply(callback, caller, results);
        else if (results[0] !== null) caller.emit("error", results[0]);
      });
    });
  }

  /** Also waits for the calls that callbacks add meanwhile. */
  async untilEmpty(): Promise<void> {
    for (let last: unknown; last !== this.#last; await last) last = this.#last;
  }

  async #resultsOf(work: Work): Promise<unknown[]> {
    try {
      if (this.refusal !== null) throw this.refusal;
      return [null, ...(await work(this.connection))];
    } catch (error) {
      return [error instanceof SqlError ? sqlite3ErrorOf(error) : error];
    }
  }
}

/** Removes the last argument if it is a function. */
export function takeCallback(given: unknown[]): Callback | undefined {
  return typeof given.at(-1) === "function" ? (given.pop() as Callback) : undefined;
}
