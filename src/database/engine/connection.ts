// A connection that runs the statements of clients. It serves one stream after another, so `lend` gives it each one's
// view and values. Rule: a client can see nothing that an earlier one has left behind.

import { assert } from "../../base/assert.js";
import { shortLived } from "../../base/short-lived.js";
import type { Query } from "../../sql/hrana/backend.js";
import type { Description } from "../../sql/hrana/responses.js";
import type { Result } from "../../sql/queries/results.js";
import { orError, orThrow, refused, SqlError } from "../../sql/queries/sql-error.js";
import { ALLOW, DENY, Facts, PRAGMAS_THAT_ANSWER } from "./authorizer.js";
import { CarriedValues } from "./carried-values.js";
import { Code, sqliteError } from "./codes.js";
import { DatabaseFile } from "./database-file.js";
import { checkDrop } from "./dropped-table.js";
import type { Access, Counter, Engine } from "./engine.js";
import { Handle, usingFiles } from "./handle.js";
import type { MemoryAccount } from "./memory-budget.js";
import type { Prepared } from "./prepared.js";
import { QueryExecution } from "./query-execution.js";
import { type BarredFunctions, checkSchemaFunctions } from "./schema-functions.js";
import { headOf, meansOn, withBackticks } from "./sql-text.js";
import { STREAM_PRAGMAS, type StreamValues } from "./stream-values.js";
import { Draft, type View } from "./views.js";

/**
 * - `readOnly`: in a read-only transaction.
 * - `prisma`: as in Prisma's migrator, where double quotes may enclose a text, and no transaction keeps
 *   `PRAGMA foreign_keys` from acting.
 */
export type Mode = "ordinary" | "readOnly" | "prisma";

export interface Conditions {
  readonly mode: Mode;
  /** The functions that the main schema must not come to use, in lower case, each with the text of its refusal. */
  readonly barredFromSchema?: BarredFunctions | undefined;
  /** For the rows. */
  readonly mostBytes: number;
  readonly memory?: MemoryAccount | undefined;
  /** Asked often. An error ends the statement. */
  interruption(): SqlError | null;
}

/** How a statement gets its values, and what becomes of its rows. */
export interface Execution {
  bind(prepared: Prepared): void;
  collect(prepared: Prepared): void;
}

/** A query that is stepped row by row. */
export interface OpenQuery {
  readonly prepared: Prepared;
  /** Returns whether there is a row. */
  step(): boolean;
  close(): void;
}

interface Compiled {
  readonly prepared: Prepared;
  readonly facts: Facts;
}

/** The client's statement that SQLite is working on. */
interface Active {
  readonly facts: Facts;
  readonly conditions: Conditions;
  /** Null while it is compiled. */
  readonly prepared: Prepared | null;
  /** Why we have made it fail. */
  reason: SqlError | null;
}

/** On an event loop, no SQL text and no value is longer. */
export const IN_PLACE_BYTES = 16 << 10;
const IN_PLACE_PATTERN_BYTES = 50;
const Limit = { length: 0, likePattern: 8 } as const;
/** Between two checks for an interruption. */
const INSTRUCTIONS = { inPlace: 100, inWorker: 2000 };
const READS_PER_CHECK = 16;
const MOST_CACHED = 200;
const LONGEST_CACHED = 4096;

const OF_ROWS = ["INSERT", "REPLACE", "UPDATE", "DELETE", "WITH"];
const READING = ["SELECT", "VALUES", "WITH", "EXPLAIN"];
const OF_SCHEMA = ["CREATE", "DROP", "ALTER", "VACUUM"];
/** Others, above all pragmas, do a part of their work when they are compiled. */
const CACHED = [...OF_ROWS, "SELECT", "VALUES", "BEGIN", "COMMIT", "ROLLBACK"];
const QUOTED_TEXT = "should this be a string literal in single-quotes?";
/** SQLite's errors that `PRAGMA writable_schema` would prevent on a local file. */
const OF_PROTECTED_SCHEMA =
  /^table sqlite_(?:temp_)?master may not be modified$|^object name reserved for internal use: sqlite_/i;
/**
 * What `.dump` of sqlite3 may write, and has no effect here. SQLite makes `sqlite_sequence` when it needs it, and this
 * build keeps only the statistics in `sqlite_stat1`.
 */
const OF_DUMPS = /^(?:CREATE TABLE IF NOT EXISTS SQLITE_SEQUENCE$|INSERT INTO "?SQLITE_STAT[234]"? VALUES )/;

export class Connection {
  readonly file: DatabaseFile;
  readonly handle: Handle;
  readonly values: CarriedValues;
  readonly #isInPlace: boolean;
  readonly #cache = new Map<string, Compiled>();
  #schemaProbe: Prepared | undefined;
  #active: Active | null = null;
  #reads = 0;
  #hasHiddenState = false;
  /** The open transaction has changed the schema, and a rollback would change it back. */
  #isSchemaUncommitted = false;
  readonly #openQueries = new Set<Prepared>();
  /** It grows whenever the schema that this connection sees may have changed. */
  schemaChanges = 0;

  /** Throws an `SqlError`, as the methods do. */
  constructor(engine: Engine, view: View, isInPlace: boolean) {
    this.#isInPlace = isInPlace;
    this.file = new DatabaseFile(view, () => this.#onRead());
    this.handle = new Handle(engine, this.file);
    this.values = new CarriedValues(this.handle);
    this.handle.turn("defensive", true);
    this.handle.turn("foreignKeys", true);
    this.handle.setHooks(
      {
        authorize: (access) => this.#authorize(access),
        mustStop: () => this.#mustStop(),
        counter: (name) => this.#counter(name),
      },
      isInPlace ? INSTRUCTIONS.inPlace : INSTRUCTIONS.inWorker,
    );
  }

  /** Whether another stream may use it next. */
  get isReusable(): boolean {
    const { handle } = this;
    return handle.isAutocommit && !handle.isBroken && !handle.hasOpenedTemp && !this.#hasHiddenState;
  }

  hasTemporaryObjects(): boolean {
    return (
      this.handle.hasOpenedTemp && this.handle.rows("SELECT 1 FROM temp.sqlite_schema LIMIT 1").length > 0
    );
  }

  lend(view: View, values: StreamValues): void {
    this.see(view);
    if (this.handle.isAutocommit) this.values.set(values);
  }

  /** For a connection that has only one client, and so keeps its values. */
  see(view: View): void {
    this.file.wasLockRefused = false;
    if (!this.handle.isAutocommit) {
      assert(view === this.file.view, "a transaction keeps its view");
      return;
    }
    this.file.view = view;
    if (this.#schemaProbe === undefined || this.file.cachedState !== view.state) this.#refreshSchema();
  }

  /** SQLite notices another schema only when a statement runs, and by then may have refused to compile it. */
  #refreshSchema(): void {
    const { api, db } = this.handle;
    api.sqlite3_limit(db, Limit.length, 2 ** 31 - 1);
    this.#schemaProbe ??= this.handle.prepare("SELECT 1 FROM main.sqlite_schema LIMIT 0");
    const { compilations } = this.#schemaProbe;
    this.#schemaProbe.step();
    this.#schemaProbe.reset();
    if (this.#schemaProbe.compilations !== compilations) this.forgetStatements();
    if (!this.#isInPlace) return;
    api.sqlite3_limit(db, Limit.length, IN_PLACE_BYTES);
    api.sqlite3_limit(db, Limit.likePattern, IN_PLACE_PATTERN_BYTES);
  }

  /** Like `perform`, but it returns the rows as data. */
  execute(query: Query, conditions: Conditions): Result {
    const execution = new QueryExecution(query, conditions, this.file.view instanceof Draft);
    const changesRows = orError(() => this.perform(query.sql, conditions, execution));
    if (changesRows instanceof SqlError) execution.discard();
    return execution.result(orThrow(changesRows) ? this.values : null);
  }

  /**
   * Returns true for an insert, update or delete. A statement that throws may have committed all the
   * same, as `INSERT OR FAIL` does.
   */
  perform(sql: string, conditions: Conditions, execution: Execution): boolean {
    return this.#withQuotesOfSchema(sql, conditions, () => {
      const cached = this.#cache.get(sql);
      if (cached === undefined && OF_DUMPS.test(headOf(sql, 6))) return false;
      const compiled = cached ?? this.#compile(sql, conditions);
      const outcome = orError(() => this.#run(compiled, sql, conditions, execution));
      compiled.prepared.reset();
      if (cached === undefined) this.#keep(sql, compiled);
      this.#noteEffects(compiled.facts);
      return orThrow(outcome);
    });
  }

  describe(sql: string, conditions: Conditions): Description {
    return this.inspect(sql, conditions, ({ parameters, columns, isExplain, isReadOnly }) => ({
      parameters: parameters.names,
      columns,
      isExplain,
      isReadOnly,
    }));
  }

  /** Only compiles the statement. */
  inspect<T>(sql: string, conditions: Conditions, look: (prepared: Prepared) => T): T {
    const before = this.values.get();
    const outcome = orError(() =>
      this.#withQuotesOfSchema(sql, conditions, () => {
        const compiled = this.#compile(sql, conditions);
        const seen = orError(() => {
          const substitute = this.#substituteFor(compiled.facts);
          return substitute === null ? look(compiled.prepared) : this.inspect(substitute, conditions, look);
        });
        this.#keep(sql, compiled);
        return orThrow(seen);
      }),
    );
    // Compiling a pragma sets it.
    this.values.set(before);
    return orThrow(outcome);
  }

  /** The statement as it was compiled for the schema that this connection has seen last. */
  cached(sql: string): Prepared | undefined {
    return this.#cache.get(sql)?.prepared;
  }

  /** For a query that writes nothing. Until it is closed, the connection must keep its view, and only read. */
  openQuery(sql: string, conditions: Conditions): OpenQuery {
    const { prepared, facts } = this.#withQuotesOfSchema(sql, conditions, () =>
      this.#compile(sql, conditions),
    );
    const step = (): boolean =>
      orThrow(this.#forClient({ facts, conditions, prepared, reason: null }, () => prepared.step()));
    this.#openQueries.add(prepared);
    this.handle.engine.instance.localTime.forgetZone();
    // SQLite may compile it again in the first step.
    return {
      prepared,
      step: () => (prepared.isRunning ? step() : this.#withQuotesOfSchema(sql, conditions, step)),
      close: () => {
        if (this.#openQueries.delete(prepared)) prepared.finalize();
      },
    };
  }

  close(): void {
    for (const prepared of this.#openQueries) prepared.finalize();
    this.#openQueries.clear();
    this.forgetStatements();
    this.#schemaProbe?.finalize();
    this.handle.close();
  }

  /**
   * A schema that other builds of SQLite have written may have texts in double quotes. They are accepted there, but
   * not in the client's own statement, where they are more often a misspelled column.
   */
  #withQuotesOfSchema<T>(sql: string, conditions: Conditions, work: () => T): T {
    if (this.handle.engine.settings.doubleQuotedText) {
      // It can stay on, because the option is the same for all clients.
      this.handle.turn("doubleQuotes", true);
      return work();
    }
    const isPrisma = conditions.mode === "prisma";
    const strict = isPrisma ? null : orError(work);
    const isOfQuotes =
      strict instanceof SqlError && strict.rawCode === Code.ERROR && strict.message.endsWith(QUOTED_TEXT);
    if (strict !== null && !isOfQuotes) return orThrow(strict);
    this.handle.turn("doubleQuotes", true);
    const ownError = isPrisma
      ? null
      : orError(() => this.#compile(withBackticks(sql), conditions).prepared.finalize());
    const outcome = ownError instanceof SqlError ? namingOption(strict as SqlError) : orError(work);
    this.handle.turn("doubleQuotes", false);
    this.forgetStatements();
    return orThrow(outcome);
  }

  #compile(sql: string, conditions: Conditions): Compiled {
    const facts = new Facts(sql);
    const prepared = this.#forClient({ facts, conditions, prepared: null, reason: null }, () =>
      this.handle.prepare(sql),
    );
    const { name = "", argument = null } = facts.pragma ?? {};
    // It has acted already, even if the rest of the text has an error.
    if (argument !== null && STREAM_PRAGMAS.has(name)) {
      if (name === "foreign_keys" && conditions.mode === "prisma")
        this.handle.turn("foreignKeys", meansOn(argument));
      this.values.readPragma(name);
    }
    if (prepared instanceof SqlError) throw namingWritableSchema(prepared);
    return { prepared, facts };
  }

  #run({ prepared, facts }: Compiled, sql: string, conditions: Conditions, execution: Execution): boolean {
    const { pragma } = facts;
    if (facts.verb === "PRAGMA" && pragma?.argument && !pragma.isOfTemp)
      this.values.remember(pragma.name, pragma.argument);
    const substitute = this.#substituteFor(facts);
    if (substitute !== null) return this.perform(substitute, conditions, execution);
    const writes = !prepared.isReadOnly && facts.verb !== "PRAGMA";
    if (writes && conditions.mode === "readOnly")
      throw sqliteError(
        Code.READONLY,
        "attempt to write in a read-only transaction, or with a read-only token",
      );
    if (conditions.barredFromSchema !== undefined && facts.tables.has("sqlite_master"))
      checkSchemaFunctions(sql, conditions.barredFromSchema);
    if (writes && facts.droppedTable !== null && this.values.hasForeignKeys)
      checkDrop(this.handle, facts.droppedTable);
    this.handle.engine.instance.localTime.forgetZone();
    execution.bind(prepared);
    const found = this.#forClient({ facts, conditions, prepared, reason: null }, () =>
      execution.collect(prepared),
    );
    if (prepared.isRunning && !prepared.isReadOnly) this.#undo(prepared);
    const changesRows = writes && OF_ROWS.includes(facts.verb);
    const { values } = this;
    values.hasCounted ||= changesRows;
    if (!(found instanceof SqlError && found.rawCode === Code.AUTH)) {
      values.hasWritten ||= writes;
      values.hasInserted ||= changesRows && facts.inserts;
    }
    orThrow(found);
    return changesRows;
  }

  /** Only reads ask the budget, because no export may make a migration fail. */
  #mayGrow(active: Active, bytes: number): boolean {
    const { facts, prepared, conditions } = active;
    if (!READING.includes(facts.verb) || prepared?.isReadOnly === false) return true;
    const refusal = conditions.memory?.take(bytes, "growth") ?? null;
    active.reason ??= refusal?.code === "SQLITE_TOOBIG" ? sqliteError(Code.NOMEM, refusal.message) : refusal;
    return refusal === null;
  }

  /** For a write whose rows we cannot take. A reset would commit it. */
  #undo(prepared: Prepared): void {
    this.handle.api.sqlite3_interrupt(this.handle.db);
    assert(orError(() => prepared.step()) instanceof SqlError, "an interrupted write fails");
  }

  /** The statement that answers a pragma in its place, if any. */
  #substituteFor({ verb, pragma }: Facts): string | null {
    if (verb !== "PRAGMA" || pragma === null) return null;
    if (pragma.argument !== null)
      return PRAGMAS_THAT_ANSWER.has(pragma.name) ? `PRAGMA ${pragma.name}` : null;
    // This build lacks it.
    if (pragma.name === "encoding") return "SELECT 'UTF-8' AS encoding";
    if (pragma.name !== "data_version") return this.values.answerFor(pragma.name);
    // SQLite's own number can only be compared on one connection.
    return `SELECT ${usingFiles(() => this.file.changeCounter())} AS data_version`;
  }

  #noteEffects({ verb, tables, configuresVirtualTable }: Facts): void {
    const { view } = this.file;
    const changesSchema = OF_SCHEMA.includes(verb);
    this.#hasHiddenState ||= configuresVirtualTable;
    if (changesSchema || this.#isSchemaUncommitted) {
      this.#isSchemaUncommitted = !this.handle.isAutocommit;
      if (changesSchema || verb === "ROLLBACK" || !this.#isSchemaUncommitted) this.forgetStatements();
    }
    if (!(view instanceof Draft)) return;
    if (changesSchema) view.tables = null;
    for (const table of tables) view.tables?.add(table);
  }

  #keep(sql: string, compiled: Compiled): void {
    if (!CACHED.includes(compiled.facts.verb) || sql.length > LONGEST_CACHED || this.#cache.has(sql)) {
      compiled.prepared.finalize();
      return;
    }
    if (this.#cache.size === MOST_CACHED) this.forgetStatements();
    this.#cache.set(sql, compiled);
  }

  forgetStatements(): void {
    for (const { prepared } of this.#cache.values()) prepared.finalize();
    this.#cache.clear();
    this.schemaChanges += 1;
  }

  /** Only during `work` do the hooks apply: our own statements are neither refused nor interrupted. */
  #forClient<T>(active: Active, work: () => T): T | SqlError {
    this.#active = active;
    const { instance } = this.handle.engine;
    instance.mayGrow = shortLived((bytes) => this.#mayGrow(active, bytes));
    const outcome = orError(work);
    instance.mayGrow = null;
    this.#active = null;
    // An interrupted integrity_check reports that in its rows, and a write that ends regardless has taken effect.
    const isSpoiled =
      outcome instanceof SqlError ||
      (active.facts.pragma?.name.endsWith("_check") === true && active.prepared !== null);
    return isSpoiled ? (active.reason ?? outcome) : outcome;
  }

  #authorize(access: Access): number {
    const active = this.#active;
    if (active === null) return ALLOW;
    const verdict = active.facts.authorize(access, {
      isStepping: active.prepared !== null,
      isInPlace: this.#isInPlace,
    });
    if (typeof verdict === "number") return verdict;
    active.reason = verdict;
    return DENY;
  }

  #mustStop(): boolean {
    const active = this.#active;
    // SQLite asks once more after a statement has committed, and would then report that as interrupted.
    if (active === null || active.prepared?.isRunning === false) return false;
    active.reason ??= active.conditions.interruption();
    return active.reason !== null;
  }

  /** One instruction may read a whole table, as that of `count(*)` does. */
  #onRead(): void {
    this.#reads += 1;
    if (this.#reads % READS_PER_CHECK === 0 && this.#mustStop())
      this.handle.api.sqlite3_interrupt(this.handle.db);
  }

  #counter(name: Counter): bigint | null {
    const active = this.#active;
    if (
      !active?.facts.functions.has(name) ||
      !this.values.isOfEarlierStream(name, active.prepared!.isReadOnly)
    )
      return this.values.counter(name);
    active.reason = refused(
      `${name}() cannot see writes from earlier requests: use the ${name === "changes" ? "rowsAffected" : "lastInsertRowid"} of the write's result, or send both in one batch or transaction`,
    );
    return null;
  }
}

function namingOption({ message }: SqlError): SqlError {
  return sqliteError(
    Code.ERROR,
    `${message} If you cannot change the SQL, set the doubleQuotedText option, or the server's --double-quoted-text`,
  );
}

/** The pragma may have been set by an earlier request, so it is named whether or not this stream has seen it. */
function namingWritableSchema(error: SqlError): SqlError {
  if (!OF_PROTECTED_SCHEMA.test(error.message)) return error;
  return sqliteError(
    error.rawCode,
    `${error.message} (PRAGMA writable_schema has no effect on a replicated database: change your own tables with ALTER TABLE, or rebuild them)`,
  );
}
