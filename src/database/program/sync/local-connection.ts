// The SQLite connection beneath a synchronous one. Y4: it is replaced if it may have kept something of a lost commit,
// while the program's functions and settings stay. Y5: it never writes while the schema needs one of those functions.
import { refused, SqlError } from "../../../sql/queries/sql-error.js";
import { Code, sqliteError } from "../../engine/codes.js";
import { Connection } from "../../engine/connection.js";
import { functionsInSchema } from "../../engine/schema-functions.js";
import type { StreamValues } from "../../engine/stream-values.js";
import type { FunctionSet, UserFunction } from "../../engine/user-functions.js";
import { Draft, type View } from "../../engine/views.js";
import type { SyncContext, SyncEngine } from "./sync-context.js";

interface Opened {
  readonly owner: SyncEngine;
  readonly connection: Connection;
  /** The functions that the schema used when the connection had this count of changes. */
  schema: { readonly changes: number; readonly functions: ReadonlySet<string> } | null;
}

export type Checkpoint = Readonly<Pick<LocalConnection, "values" | "hasTemporaryObjects">>;

export class LocalConnection {
  readonly #context: SyncContext;
  #opened: Opened | null = null;
  /** The SQLite connection has yet to get `values`. */
  #hasNewValues = false;
  readonly functions: FunctionSet;
  /** A new SQLite connection starts with these. */
  values: StreamValues;
  /** As of the last `checkpoint`, even if they have been lost since. */
  hasTemporaryObjects = false;

  constructor(context: SyncContext, values: StreamValues, functions: UserFunction[] = []) {
    this.#context = context;
    this.values = values;
    this.functions = { list: functions, failure: null };
  }

  /** It is null before the first use, and when it has been lost. */
  get connection(): Connection | null {
    return this.#opened === null || this.#opened.owner.isBroken ? null : this.#opened.connection;
  }

  get lastCheckpoint(): Checkpoint {
    return { values: this.values, hasTemporaryObjects: this.hasTemporaryObjects };
  }

  get isInTransaction(): boolean {
    return this.connection?.handle.isAutocommit === false;
  }

  /** `work` calls the engine. After an error, `functions.failure` may have its cause. */
  use<T>(view: View, work: (connection: Connection) => T): T | SqlError {
    let outcome: T | SqlError;
    try {
      const connection = this.connection ?? this.#open(view);
      connection.see(view);
      if (this.#hasNewValues) connection.values.set(this.values);
      this.#hasNewValues = false;
      if (this.functions.list.length > 0 && view instanceof Draft) this.#checkSchema(this.functions.list);
      outcome = work(connection);
    } catch (thrown) {
      outcome = this.#context.errorOf(thrown);
    }
    if (this.connection?.handle.isBroken) this.close();
    else if (this.connection === null && !(outcome instanceof SqlError))
      return sqliteError(
        Code.INTERNAL,
        "SQLite failed in a nested statement, run by a function that this statement called",
      );
    return outcome instanceof SqlError ? withoutFalseAlarm(outcome) : outcome;
  }

  /** Only outside a transaction. */
  setValues(values: StreamValues): void {
    this.values = values;
    this.#hasNewValues = true;
  }

  /** Call this within `use`. A program may define its function only after the trigger that calls it. */
  isBuiltIn(name: string): boolean {
    if (this.functions.list.some((defined) => defined.name === name)) return false;
    return this.connection!.handle.rows("SELECT 1 FROM pragma_function_list WHERE name = ?", name).length > 0;
  }

  /** Call this within `use`, outside a transaction. It notes what a new connection would have, and would lack. */
  checkpoint(connection: Connection): void {
    this.values = connection.values.get();
    this.hasTemporaryObjects = connection.hasTemporaryObjects();
  }

  /** Call this within `use`. It replaces a function with the same name and number of parameters. */
  define(defined: UserFunction): void {
    const { owner, connection } = this.#opened!;
    const { list } = this.functions;
    this.#checkSchema([defined]);
    const same = list.findIndex(
      ({ name, parameters }) => name === defined.name && parameters === defined.parameters,
    );
    const index = same >= 0 ? same : list.length;
    list[index] = defined;
    connection.forgetStatements();
    owner.functions.register(connection.handle, this.functions, index);
  }

  /** Call this when a draft's outcome is known. `before` is from its beginning. */
  settle(draft: Draft, isApplied: boolean, before: Checkpoint): void {
    const { connection } = this;
    if (isApplied) {
      if (draft.commits > 0 && connection?.file.cachedState === draft.state)
        connection.file.cachedState = draft.id;
      return;
    }
    this.close();
    this.values = { ...before.values, pragmas: this.values.pragmas };
    this.hasTemporaryObjects = before.hasTemporaryObjects;
  }

  /**
   * Replaces `settle` when a connection without temporary objects continues before the outcome is known. Cached rows
   * are keyed by the id of their state, but a cached schema could be mistaken for that of another state.
   */
  leave(draft: Draft): void {
    if (draft.tables === null || !this.connection?.isReusable) this.close();
    else this.settle(draft, true, this.lastCheckpoint);
  }

  /**
   * Only outside a transaction. The next `use` opens another connection, unless this one has temporary objects, or
   * functions: one of those may be running the statement that asks for this.
   */
  renew(): void {
    if (!this.hasTemporaryObjects && this.functions.list.length === 0) this.close();
  }

  /** Rolls back an open transaction. The next `use` opens another connection. */
  close(): void {
    const { connection } = this;
    const owner = this.#opened?.owner;
    this.#opened = null;
    if (connection === null) return;
    connection.close();
    owner!.functions.forget(connection.handle);
  }

  #open(view: View): Connection {
    const owner = this.#context.engine;
    const connection = new Connection(owner.engine, view, false);
    this.#opened = { owner, connection, schema: null };
    try {
      connection.lend(view, this.values);
      for (const index of this.functions.list.keys())
        owner.functions.register(connection.handle, this.functions, index);
    } catch (error) {
      connection.handle.isBroken = true;
      throw error;
    }
    return connection;
  }

  /** Another connection can add such a use at any time, and SQLite would let a CHECK call our function. */
  #checkSchema(functions: readonly UserFunction[]): void {
    const opened = this.#opened!;
    const { schemaChanges: changes, handle } = opened.connection;
    if (opened.schema?.changes !== changes) {
      const rows = handle.rows("SELECT sql FROM main.sqlite_schema WHERE sql IS NOT NULL");
      opened.schema = {
        changes,
        functions: new Set(rows.flatMap(([sql]) => [...functionsInSchema(String(sql))])),
      };
    }
    for (const { name } of functions) if (opened.schema.functions.has(name)) throw usedBySchema(name);
  }
}

function usedBySchema(name: string): SqlError {
  return refused(
    `the schema uses ${name}(), which must be the same on all connections and replicas: give your function another name, or open a connection without the function and drop the objects that use it`,
  );
}

/** SQLite calls a schema malformed if it has a function that this connection has replaced. */
function withoutFalseAlarm(error: SqlError): SqlError {
  const name = /^malformed database schema .* unsafe use of (.*)\(\)$/.exec(error.message)?.[1];
  return name === undefined ? error : usedBySchema(name);
}
