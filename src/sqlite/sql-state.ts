// One open database. Everything between two commits is one transaction, in which savepoints undo the commands that
// throw. Rule: an error that other replicas would not have is never a refusal, even if the program catches it: it stops
// this replica.
import { noSpace } from "../base/no-space.js";
import { SINCE } from "../base/protocol-versions.js";
import { Random } from "../base/random.js";
import { messageOf } from "../base/thrown.js";
import { MachineMismatch, StateCorrupt } from "../library/machine/machine.js";
import type { CommandContext, QueryContext } from "../library/machine/named-functions.js";
import { CommandGroup } from "./command-group.js";
import { Connection, quoted, type RowForm, type Sqlite } from "./connection.js";
import { localErrorOf, unusable } from "./driver.js";
import { ForeignKeys } from "./foreign-keys.js";
import { diagnose, staleIndexes } from "./integrity.js";
import { LastStatement } from "./last-statement.js";
import { type DigestState, NO_ROWS, RowDigest } from "./row-digest.js";
import { runStatement, withExactRowid } from "./same-results.js";
import type { Method, RunResult, SqlRunner } from "./sql-database.js";
import { type Caller, COMMAND, type Examined, examine, keysIn, MIGRATION, QUERY } from "./sql-text.js";
import { withoutStrayPromises } from "./stray-promises.js";
import { TimeAndChance } from "./time-and-chance.js";

const CACHE_KIB = 32 << 10;
/**
 * The protocol versions that have changed the results of commands. The format of a file is a position in this list,
 * from 1: it has the same tables, and says by which rules the next commands are executed.
 */
const RULES: readonly number[] = [SINCE.firstState, SINCE.plainSqlite, SINCE.steadySqlite];

/** The latest rules that a cluster with this protocol version has. */
export function rulesOf(protocolVersion: number): number {
  return RULES.findLast((since) => since <= protocolVersion) ?? RULES[0]!;
}

/** What a commit saves beside the rows, in the table `_synod`. */
export interface Held {
  readonly slot: number;
  readonly meta: Uint8Array;
  /** Of `namedCommands`. */
  readonly progress: Uint8Array;
}

interface SavedRow extends Held {
  readonly format: number;
  readonly digest: string;
}

export interface SqlStateOptions {
  readonly sqlite: Sqlite;
  readonly path: string;
  readonly mustSync: boolean;
  /** Called before a commit that has no slot. A restart must then go back to the file as it is now. */
  readonly beforeEarlyCommit?: () => void;
}

export class SqlState implements SqlRunner {
  readonly #sqlite: Sqlite;
  readonly #path: string;
  readonly #beforeEarlyCommit: (() => void) | undefined;
  readonly #connection: Connection;
  readonly #time: TimeAndChance;
  readonly #rows: RowDigest;
  readonly #keys: ForeignKeys;
  readonly #group: CommandGroup;
  /** Whether the running command is part of that group. */
  #isInGroup = false;
  /**
   * Whether commands may share a savepoint. Virtual tables, extensions and functions of the program may do something
   * else a second time, and under earlier rules a rollback can change the plan of a query.
   */
  #isRepeatable = false;
  readonly #last: LastStatement;
  /** One of `RULES`. Commands and migrations do exactly what they do in the oldest release that a replica may run. */
  #rules = rulesOf(0);
  /** There was one since the last `commit`, so a rollback does not lead back to `held`. */
  #hasEarlyCommit = false;
  /** Null while no function of the program runs. */
  #caller: Caller | null = null;
  /** Once it is set, the transaction may be lost, and everything throws it. */
  #failure: StateCorrupt | null = null;
  /** Null before the first commit. */
  held: Held | null = null;

  /** Throws the driver's errors, and `MachineMismatch`. */
  constructor({ sqlite, path, mustSync, beforeEarlyCommit }: SqlStateOptions) {
    this.#sqlite = sqlite;
    this.#path = path;
    this.#beforeEarlyCommit = beforeEarlyCommit;
    this.#connection = Connection.of(sqlite, path);
    try {
      this.#time = new TimeAndChance(this.#connection, sqlite.driver);
      this.#rows = new RowDigest(this.#connection);
      this.#group = new CommandGroup({ run: (sql) => this.#run(sql), rows: this.#rows });
      this.#connection.configure(mustSync, CACHE_KIB);
      this.#connection.exec("PRAGMA foreign_keys = ON");
      this.#last = new LastStatement((sql) => this.#run(sql));
      this.#keys = new ForeignKeys(this.#connection);
      this.#connection.checkpoint();
      this.#load();
    } catch (error) {
      this.#connection.close();
      throw error;
    }
  }

  /** Begins a transaction with the state of the last commit. */
  #load(): void {
    const connection = this.#connection;
    connection.exec("BEGIN");
    const isSaved = connection.rows("SELECT 1 FROM sqlite_schema WHERE name = '_synod'").length > 0;
    const [row] = isSaved ? connection.rows<SavedRow>("SELECT * FROM _synod WHERE rowid = 1") : [];
    if (row !== undefined && RULES[row.format - 1] === undefined) {
      throw new MachineMismatch(
        `${this.#path} has format ${row.format}, but this version of Synod supports ${RULES.length}: start a version that supports it`,
      );
    }
    this.held =
      row === undefined ? null : { slot: row.slot, meta: plain(row.meta), progress: plain(row.progress) };
    this.#rows.state = row === undefined ? { ...NO_ROWS } : (JSON.parse(row.digest) as DigestState);
    this.#rules = RULES[(row?.format ?? 1) - 1]!;
    this.#learnSchema();
  }

  #learnSchema(): void {
    // What a connection knows after changing the schema, such as statistics and the order of triggers, can differ from
    // what it reads at a start. The savepoint makes full-text indexes write what they have only in memory.
    if (this.#rules >= SINCE.steadySqlite)
      this.#connection.exec("SAVEPOINT flush; RELEASE flush; PRAGMA writable_schema = RESET");
    this.#connection.forgetStatements();
    this.#rows.watch(this.#isUpgraded);
    this.#time.learnSchema();
    this.#keys.learnSchema();
    const definitions = this.#connection
      .rows<{ sql: string }>("SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL")
      .map(({ sql }) => sql);
    const { extensions, functions } = this.#sqlite;
    this.#isRepeatable =
      this.#rules >= SINCE.steadySqlite &&
      extensions.length + functions.size === 0 &&
      !definitions.some((sql) => sql.startsWith("CREATE VIRTUAL"));
    this.#last.learnSchema(definitions);
  }

  get engine(): string {
    return this.#connection.engine;
  }

  get rules(): number {
    return this.#rules;
  }

  set rules(rules: number) {
    const wasUpgraded = this.#isUpgraded;
    this.#group.end();
    this.#rules = rules;
    // The digest covers other tables then.
    if (this.#isUpgraded !== wasUpgraded) this.#rows.readFromStart();
    this.#own(() => this.#learnSchema());
  }

  /** Whether no replica runs Synod 0.3.0. */
  get #isUpgraded(): boolean {
    return this.#rules >= SINCE.plainSqlite;
  }

  /** Queries are not replicated, so they need not wait for the other replicas. */
  get hasSteadyRules(): boolean {
    return this.#rules >= SINCE.steadySqlite || this.#caller === QUERY;
  }

  /**
   * Builds the indexes anew that hold results of another version of one of the program's functions, and returns their
   * names. Throws `MachineMismatch` if the rows do not allow that.
   */
  rebuildStaleIndexes(): string[] {
    try {
      const names = this.#refusing(() => staleIndexes(this.#connection, this.#sqlite)) as string[];
      for (const name of names) this.#refusing(() => this.#connection.exec(`REINDEX main.${quoted(name)}`));
      return names;
    } catch (cause) {
      if (cause instanceof StateCorrupt) throw cause;
      throw new MachineMismatch(
        `an SQL function that an index uses has changed, and the rows in ${this.#path} do not allow that (${messageOf(cause)}): ` +
          "put the function back, and give the new one another name",
        { cause },
      );
    }
  }

  /** Whether SQLite has found the file damaged. */
  get isDamaged(): boolean {
    return localErrorOf(this.#failure?.cause) === "damaged";
  }

  /** Whether nothing has changed the state since `start`. */
  get isFirst(): boolean {
    return this.#rows.state.count === 0;
  }

  /** An estimate of what the next commit will write. */
  get writtenBytes(): number {
    return this.#rows.writtenBytes;
  }

  digest(progress: Uint8Array): number {
    this.#assertWell();
    return this.#rows.digest(progress);
  }

  /** Replaces all tables by those that `migrations` make. */
  start(migrations: readonly string[]): void {
    try {
      this.#start(migrations, this.#isUpgraded);
    } catch (error) {
      if (error instanceof StateCorrupt || !this.#isUpgraded) throw error;
      // A program for 0.3.0 may rely on foreign keys in a migration that drops a table, and cannot change it now.
      try {
        this.#start(migrations, false);
      } catch (again) {
        throw again instanceof StateCorrupt ? again : error;
      }
    }
  }

  #start(migrations: readonly string[], isUpgraded: boolean): void {
    const random = new Random(0);
    this.#rows.state = { ...NO_ROWS };
    this.#beginAlone({ now: 0, random: () => random.next(), version: migrations.length });
    try {
      this.#own(() => this.#rows.unwatch());
      // Otherwise no order would do for tables that refer to each other.
      this.#withKeys(!this.#keys.areUsed, () => this.#dropAll());
      for (const [i, sql] of migrations.entries()) {
        try {
          this.#withKeys(!this.#needKeysOff([sql], isUpgraded), () => this.migrate(sql));
        } catch (error) {
          if (error instanceof StateCorrupt) throw error;
          throw new Error(`migration ${i + 1} has failed (${messageOf(error)})`, { cause: error });
        }
      }
    } finally {
      this.#caller = null;
    }
    this.#rows.state = { ...NO_ROWS };
  }

  #dropAll(): void {
    const connection = this.#connection;
    // A virtual table drops the tables in which it stores its rows.
    const objects = connection.rows<{ type: string; name: string }>(
      "SELECT type, name FROM sqlite_schema WHERE type <> 'index' AND name NOT GLOB 'sqlite_*' AND name <> '_synod' " +
        "ORDER BY type = 'table', rootpage > 0",
    );
    const drops = objects.map(({ type, name }) => `DROP ${type} IF EXISTS ${quoted(name)};`);
    this.#own(() => {
      connection.exec(drops.join(""));
      this.#keys.learnSchema();
    });
  }

  #begin({ now, random }: CommandContext): void {
    this.#time.begin({ now, random, isReplicated: true, number: this.#rows.state.count });
    this.#caller = COMMAND;
  }

  /** For what has a savepoint of its own, or none. */
  #beginAlone(context: CommandContext): void {
    this.#group.end();
    this.#last.forget();
    this.#begin(context);
  }

  /** Runs a command. If `run` throws, nothing has changed. */
  change(run: () => unknown, context: CommandContext): unknown {
    this.#assertWell();
    this.#group.join();
    // With an extension, even a SELECT may write.
    if (!this.#isRepeatable) this.#group.willWrite(null);
    if (this.#rules >= SINCE.steadySqlite && this.#sqlite.extensions.length === 0) this.#last.forgetLater();
    else this.#last.forget();
    this.#begin(context);
    this.#isInGroup = true;
    try {
      const result = withoutStrayPromises(run, this.#isUpgraded);
      if (this.#keys.areDeferred) this.#checkDeferred();
      this.#assertWell();
      this.#group.keep();
      const hasRead = this.#own(() => this.#rows.counted(this.hasSteadyRules));
      if (hasRead || this.#time.hasDrawn) this.#group.admitNoMore();
      return result;
    } catch (error) {
      this.#own(() => this.#group.undo());
      throw error;
    } finally {
      this.#isInGroup = false;
      this.#caller = null;
    }
  }

  /** Runs a command, and undoes it. */
  rehearse(run: () => unknown, context: CommandContext): void {
    this.#beginAlone(context);
    try {
      this.savepoint(() => withoutStrayPromises(run, false), false);
    } finally {
      this.#caller = null;
    }
  }

  /** If `run` throws, or without `keeps`, its changes are undone. */
  savepoint(run: () => unknown, keeps = true): unknown {
    this.#assertCalled();
    // The statements alone would not show what has been undone.
    this.#group.admitNoMore();
    const { sum } = this.#rows.state;
    this.#run("SAVEPOINT command");
    let isKept = false;
    try {
      const result = run();
      isKept = keeps;
      return result;
    } finally {
      if (!isKept) {
        this.#run("ROLLBACK TO command");
        this.#rows.state.sum = sum;
      }
      this.#run("RELEASE command");
    }
  }

  #checkDeferred(): void {
    if (this.#own(() => this.#keys.isOneViolated())) throw new Error("FOREIGN KEY constraint failed");
  }

  /** `run` calls `migrate` for each of the `migrations`. If it throws, or without `keeps`, nothing has changed. */
  changeSchema(
    run: () => unknown,
    context: CommandContext,
    migrations: readonly string[],
    keeps = true,
  ): void {
    if (!keeps && !this.#isUpgraded && this.#keys.areUsed && migrations.some((sql) => keysIn(sql).dropsTable))
      throw new Error(
        "dropping a table would delete the rows that refer to it: first run Synod 0.4.0 or later on all members",
      );
    this.#beginAlone(context);
    let isKept = false;
    try {
      this.#withKeys(!this.#needKeysOff(migrations, this.#isUpgraded), () => this.savepoint(run, keeps));
      isKept = keeps;
    } finally {
      this.#caller = null;
      if (!isKept) this.#own(() => this.#learnSchema());
    }
    if (!isKept) return;
    this.#rows.readFromStart();
    this.#own(() => this.#rows.counted(this.hasSteadyRules));
  }

  /** Whether one of the `migrations` needs foreign keys off and another needs them on. */
  needSeparateTransactions(migrations: readonly string[]): boolean {
    if (!this.#needKeysOff(migrations, this.#isUpgraded)) return false;
    return migrations
      .map(keysIn)
      .some(({ turnsOff, dropsTable, needsKeys }) => needsKeys && !turnsOff && !dropsTable);
  }

  /** Opens a copy of the present state, for a trial. */
  copyTo(path: string): SqlState {
    this.#commitEarly();
    try {
      this.#connection.prepare("VACUUM INTO ?").run(path);
    } catch (error) {
      if (localErrorOf(error) !== "full") throw error;
      throw noSpace(
        `the migrations of this release need a copy of ${this.#path}: free some space on its disk`,
        error,
      );
    } finally {
      this.#own(() => this.#connection.exec("BEGIN"));
    }
    const copy = new SqlState({ sqlite: this.#sqlite, path, mustSync: false });
    copy.rules = this.#rules;
    copy.#rows.state = { ...this.#rows.state };
    return copy;
  }

  /** Ends the transaction, although it has no slot. */
  #commitEarly(): void {
    this.#group.end();
    this.#beforeEarlyCommit?.();
    this.#hasEarlyCommit = true;
    this.#own(() => this.#connection.exec("COMMIT"));
  }

  /** With them, a table that is dropped in order to be rebuilt would take the rows that refer to it along. */
  #needKeysOff(migrations: readonly string[], isUpgraded: boolean): boolean {
    if (!this.#keys.areUsed && !migrations.some((sql) => /references/i.test(sql))) return false;
    return migrations.map(keysIn).some(({ turnsOff, dropsTable }) => turnsOff || (dropsTable && isUpgraded));
  }

  /** SQLite turns foreign keys off and on only between transactions. */
  #withKeys(areOn: boolean, run: () => unknown): void {
    if (areOn) return void run();
    this.#commitEarly();
    this.#own(() => this.#connection.exec("PRAGMA foreign_keys = OFF; BEGIN"));
    try {
      run();
    } finally {
      this.#own(() => this.#connection.exec("COMMIT; PRAGMA foreign_keys = ON; BEGIN"));
    }
  }

  /** Call this within `changeSchema`. */
  migrate(sql: string): void {
    const connection = this.#connection;
    const examined = examine(sql);
    this.#own(() => this.#rows.unwatch());
    // The migration before it may have run in the same release, or before a restart.
    if (this.#rules >= SINCE.steadySqlite) this.#last.forget();
    this.#caller = MIGRATION;
    try {
      this.execute(examined, "exec", []);
      const areOff = connection.rows("SELECT 1 FROM pragma_foreign_keys WHERE NOT foreign_keys").length > 0;
      if (areOff || keysIn(sql).defers) this.#refusing(() => this.#keys.checkAll());
      if (/defer/i.test(sql) || this.#keys.areDeferred) this.#checkDeferred();
    } finally {
      this.#own(() => connection.exec("PRAGMA defer_foreign_keys = OFF; PRAGMA legacy_alter_table = OFF"));
    }
    const [left] = this.#own(() =>
      connection.rows<{ name: string }>("SELECT name FROM temp.sqlite_schema WHERE name NOT GLOB '_synod_*'"),
    );
    if (left !== undefined)
      throw new Error(`${left.name} is temporary, so a restart would lose it: drop it in the same migration`);
    this.#own(() => this.#learnSchema());
    this.#time.checkStored();
  }

  /** Runs a query. */
  read(run: () => unknown, { now }: QueryContext): unknown {
    this.#assertWell();
    this.#time.begin({ now, random: Math.random, isReplicated: false, number: this.#rows.state.count });
    this.#caller = QUERY;
    try {
      return withoutStrayPromises(run, true);
    } finally {
      this.#caller = null;
      this.#assertWell();
    }
  }

  /** Runs a statement of the program. */
  execute(statement: Examined, method: Method, parameters: readonly unknown[], form?: RowForm): unknown {
    this.#assertCalled();
    const { sql, caller, analyzes, changesStatistics } = statement;
    if (caller > this.#caller!) {
      throw new Error(
        caller === MIGRATION
          ? "only a migration can change the schema: add the statement to the option migrations"
          : "a query cannot write: make it a command",
      );
    }
    const isAsBefore = !this.#isUpgraded && this.#caller !== QUERY;
    if (analyzes && !isAsBefore)
      throw new Error("pragma_optimize would differ between replicas: run ANALYZE in a migration");
    if (changesStatistics && this.#caller === COMMAND && this.hasSteadyRules)
      throw new Error(
        "new statistics would take effect on each replica at its next start: change them in a migration",
      );
    // 0.3.0 has refused these.
    if (isAsBefore && this.#caller === COMMAND && /^[ \t\r\n]*\ufeff/.test(sql))
      throw new Error("the SQL begins with a byte-order mark: remove it");
    const run = (): unknown => this.#refusing(() => this.#statement(statement, method, parameters, form));
    if (!this.#isInGroup) return run();
    this.#last.before(statement, method === "run");
    if (caller === COMMAND) this.#willWrite(run, parameters);
    let hasFailed = true;
    try {
      const result = run();
      hasFailed = false;
      return result;
    } finally {
      this.#last.after(statement, hasFailed);
      // It may have left some of its changes.
      if (hasFailed) this.#group.admitNoMore();
    }
  }

  #willWrite(run: () => unknown, parameters: readonly unknown[]): void {
    const { moment } = this.#time;
    const isFirstWrite = !this.#group.hasWritten;
    const repeat = (): void => {
      if (isFirstWrite) this.#last.forget();
      this.#time.begin(moment);
      run();
    };
    // The program may change bytes afterwards.
    this.#group.willWrite(parameters.some(hasBytes) ? null : repeat);
  }

  #statement(statement: Examined, method: Method, parameters: readonly unknown[], form?: RowForm): unknown {
    const { sql } = statement;
    if (method === "exec") return this.#connection.exec(sql);
    if (!this.#isUpgraded && this.#caller !== QUERY)
      return this.#connection.use(sql, form, parameters, (prepared) => prepared[method](...parameters));
    const result = runStatement(this.#connection, statement, method, parameters, form);
    return method === "run" && this.hasSteadyRules
      ? withExactRowid(this.#connection, result as RunResult)
      : result;
  }

  #assertCalled(): void {
    this.#assertWell();
    if (this.#caller !== null) return;
    throw new Error("the database can be used only while a command or query runs: do not keep it for later");
  }

  /** For what the program has asked for. SQLite also calls a table "full" that has no ids left. */
  #refusing(run: () => unknown): unknown {
    try {
      return run();
    } catch (error) {
      const local = localErrorOf(error);
      throw local === null || local === "full" ? error : this.#fail(error);
    }
  }

  /**
   * Saves the state. When this returns, all of it is in the database's file and on disk; `beforeWriting` is called when
   * it is only in the write-ahead log. If the disk is full, the state is that of `held` afterwards, the old or the new.
   */
  commit(held: Held, beforeWriting: () => void): void {
    this.#assertWell();
    this.#group.end();
    const connection = this.#connection;
    // Slot 0 is made again at each start, so it should not keep an earlier release from starting.
    const format = held.slot > 0 ? RULES.indexOf(this.#rules) + 1 : 1;
    try {
      if (this.held === null) {
        connection.exec(
          "CREATE TABLE _synod (format INTEGER, slot INTEGER, meta BLOB, progress BLOB, digest TEXT)",
        );
      }
      connection
        .statement(
          "REPLACE INTO _synod (rowid, format, slot, meta, progress, digest) VALUES (1, ?, ?, ?, ?, ?)",
        )
        .run(format, held.slot, held.meta, held.progress, JSON.stringify(this.#rows.state));
      connection.exec("COMMIT");
      this.held = held;
      this.#rows.writtenBytes = 0;
      beforeWriting();
      this.#connection.checkpoint();
      this.#hasEarlyCommit = false;
      connection.exec("BEGIN");
    } catch (error) {
      if (localErrorOf(error) !== "full" || this.#hasEarlyCommit) throw this.#fail(error);
      this.#own(() => {
        // This ends the transaction, whether SQLite has done so or not.
        connection.exec("SAVEPOINT any; ROLLBACK");
        this.#load();
      });
      throw noSpace(`no space left for ${this.#path}`, error);
    }
  }

  /** What is not committed is lost. */
  close(): void {
    this.#time.close();
    this.#connection.close();
  }

  #run(sql: string): void {
    this.#own(() => this.#connection.statement(sql).run());
  }

  /** For statements that are not the program's, and so cannot be refused. */
  #own<T>(run: () => T): T {
    this.#assertWell();
    try {
      return run();
    } catch (error) {
      throw this.#fail(error);
    }
  }

  #assertWell(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  #fail(cause: unknown): StateCorrupt {
    this.#failure ??= this.#failureOf(cause);
    return this.#failure;
  }

  /** `isDamaged` goes by its cause. */
  #failureOf(cause: unknown): StateCorrupt {
    if (localErrorOf(cause) !== "damaged") return unusable(this.#path, cause);
    const { isDamaged, staleIndex } = diagnose(this.#connection);
    if (isDamaged) return unusable(this.#path, cause);
    const reason =
      staleIndex === undefined
        ? "no damage was found in it: start the replica again, and if this repeats, correct the SQL or the function that causes it"
        : `the index ${staleIndex} holds other results than its functions give now: start the replica again, with the ` +
          "SQLite and the functions that it had. If none has changed, remove the folder of that file, which the replica then rebuilds";
    return new StateCorrupt(
      `cannot use ${this.#path} (${messageOf(cause)}). It has been kept, because ${reason}`,
      {
        cause: new Error(messageOf(cause), { cause }),
      },
    );
  }
}

/** Also among named parameters. */
function hasBytes(parameter: unknown): boolean {
  if (typeof parameter !== "object" || parameter === null) return false;
  return ArrayBuffer.isView(parameter) || Object.values(parameter).some(hasBytes);
}

/** Not a `Buffer`, whose `slice` does not copy. An empty array is stored as NULL by some drivers. */
function plain(bytes: Uint8Array | null): Uint8Array {
  return Uint8Array.from(bytes ?? []);
}
