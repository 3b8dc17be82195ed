// The state of `sqliteMachine`: runs the program's commands, queries and migrations on a `StateFile`. Savepoints undo
// the commands that throw.
import { noSpace } from "../../base/no-space.js";
import { SINCE } from "../../base/protocol-versions.js";
import { Random } from "../../base/random.js";
import { messageOf } from "../../base/thrown.js";
import { MachineMismatch, StateCorrupt } from "../../library/for-products/errors.js";
import type { CommandContext, QueryContext } from "../../library/for-products/machines.js";
import { quoted } from "../../sql/text/quoted.js";
import type { RowForm, Sqlite } from "../shared/native/connection.js";
import { localErrorOf } from "../shared/native/driver.js";
import { withExactRowid } from "../shared/native/exact-values.js";
import { staleIndexes } from "../shared/state/integrity.js";
import { NO_ROWS } from "../shared/state/row-digest.js";
import { type Held, StateFile, type StateFileOptions } from "../shared/state/state-file.js";
import { generatorOf } from "../shared/state/time-and-chance.js";
import {
  type Caller,
  COMMAND,
  type Examined,
  examine,
  keysIn,
  MIGRATION,
  QUERY,
} from "../shared/text/examine.js";
import { CommandGroup } from "./command-group.js";
import { runStatement } from "./same-results.js";
import type { Method, RunResult, SqlRunner } from "./sql-database.js";
import { withoutStrayPromises } from "./stray-promises.js";

/**
 * The protocol versions that have changed the results of commands. The format of a file is a position in this list,
 * from 1: it has the same tables, and says by which rules the next commands are executed.
 */
const RULES: readonly number[] = [
  SINCE.firstState,
  SINCE.plainSqlite,
  SINCE.steadySqlite,
  SINCE.namesAsDefaults,
];

/** The latest rules that a cluster with this protocol version has. */
export function rulesOf(protocolVersion: number): number {
  return RULES.findLast((since) => since <= protocolVersion) ?? RULES[0]!;
}

export class SqlState implements SqlRunner {
  readonly #sqlite: Sqlite;
  readonly file: StateFile;
  readonly #group: CommandGroup;
  /** Whether the running command is part of that group. */
  #isInGroup = false;
  /**
   * Whether commands may share a savepoint. Virtual tables, extensions and functions of the program may do something
   * else a second time, and under earlier rules a rollback can change the plan of a query.
   */
  #isRepeatable = false;
  /** One of `RULES`. Commands and migrations do exactly what they do in the oldest release that a replica may run. */
  #rules = rulesOf(0);
  /** Null while no function of the program runs. */
  #caller: Caller | null = null;

  /** Throws the driver's errors, and `MachineMismatch`. */
  constructor(options: StateFileOptions) {
    this.#sqlite = options.sqlite;
    this.file = new StateFile(options, { name: "sqliteMachine", newestFormat: RULES.length });
    this.#group = new CommandGroup({ run: (sql) => this.file.run(sql), rows: this.file.rows });
    try {
      this.#load();
    } catch (error) {
      this.file.close();
      throw error;
    }
  }

  #load(): void {
    this.#rules = RULES[this.file.load() - 1]!;
    this.#learnSchema();
  }

  #learnSchema(): void {
    if (this.#rules >= SINCE.steadySqlite) this.file.rereadSchema();
    this.file.learnSchema(this.#isUpgraded);
    const definitions = this.file.connection
      .rows<{ sql: string }>("SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL")
      .map(({ sql }) => sql);
    const { extensions, functions } = this.#sqlite;
    this.#isRepeatable =
      this.#rules >= SINCE.steadySqlite &&
      extensions.length + functions.size === 0 &&
      !definitions.some((sql) => sql.startsWith("CREATE VIRTUAL"));
    this.file.last.learnSchema(definitions);
  }

  get engine(): string {
    return this.file.connection.engine;
  }

  get rules(): number {
    return this.#rules;
  }

  set rules(rules: number) {
    const wasUpgraded = this.#isUpgraded;
    this.#group.end();
    this.#rules = rules;
    // The digest covers other tables then.
    if (this.#isUpgraded !== wasUpgraded) this.file.rows.readFromStart();
    this.file.own(() => this.#learnSchema());
  }

  /** False while a log of Synod 0.3.0 is replayed. */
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
      const names = this.file.refusing(() => staleIndexes(this.file.connection, this.#sqlite)) as string[];
      for (const name of names)
        this.file.refusing(() => this.file.connection.exec(`REINDEX main.${quoted(name)}`));
      return names;
    } catch (cause) {
      if (cause instanceof StateCorrupt) throw cause;
      throw new MachineMismatch(
        `an SQL function that an index uses has changed, and the rows in ${this.file.path} do not allow that (${messageOf(cause)}): ` +
          "put the function back, and give the new one another name",
        { cause },
      );
    }
  }

  /** Whether nothing has changed the state since `start`. */
  get isFirst(): boolean {
    return this.file.rows.state.count === 0;
  }

  digest(progress: Uint8Array): number {
    this.file.assertWell();
    return this.file.rows.digest(progress);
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
    this.file.rows.state = { ...NO_ROWS };
    this.#beginAlone({ now: 0, random: () => random.next(), version: migrations.length });
    try {
      this.file.own(() => this.file.rows.unwatch());
      // Otherwise no order would do for tables that refer to each other.
      this.#withKeys(!this.file.keys.areUsed, () => this.#dropAll());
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
    this.file.rows.state = { ...NO_ROWS };
  }

  #dropAll(): void {
    const { connection } = this.file;
    // A virtual table drops the tables in which it stores its rows.
    const objects = connection.rows<{ type: string; name: string }>(
      "SELECT type, name FROM sqlite_schema WHERE type <> 'index' AND name NOT GLOB 'sqlite_*' AND name <> '_synod' " +
        "ORDER BY type = 'table', rootpage > 0",
    );
    const drops = objects.map(({ type, name }) => `DROP ${type} IF EXISTS ${quoted(name)};`);
    this.file.own(() => {
      connection.exec(drops.join(""));
      this.file.keys.learnSchema();
    });
  }

  #begin({ now, random }: CommandContext): void {
    const { count } = this.file.rows.state;
    this.file.time.begin({ now, isReplicated: true, generator: () => generatorOf(count, random) });
    this.#caller = COMMAND;
  }

  /** For what has a savepoint of its own, or none. */
  #beginAlone(context: CommandContext): void {
    this.#group.end();
    this.file.last.forget();
    this.#begin(context);
  }

  /** Runs a command. If `run` throws, nothing has changed. */
  change(run: () => unknown, context: CommandContext): unknown {
    this.file.assertWell();
    this.#group.join();
    // With an extension, even a SELECT may write.
    if (!this.#isRepeatable) this.#group.willWrite(null);
    if (this.#rules >= SINCE.steadySqlite && this.#sqlite.extensions.length === 0)
      this.file.last.forgetLater();
    else this.file.last.forget();
    this.#begin(context);
    this.#isInGroup = true;
    try {
      const result = withoutStrayPromises(run, this.#isUpgraded);
      if (this.file.keys.areDeferred) this.#checkDeferred();
      this.file.assertWell();
      this.#group.keep();
      const hasRead = this.file.own(() => this.file.rows.counted(this.hasSteadyRules));
      if (hasRead || this.file.time.hasDrawn) this.#group.admitNoMore();
      return result;
    } catch (error) {
      this.file.own(() => this.#group.undo());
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
    const { sum } = this.file.rows.state;
    this.file.run("SAVEPOINT command");
    let isKept = false;
    try {
      const result = run();
      isKept = keeps;
      return result;
    } finally {
      if (!isKept) {
        this.file.run("ROLLBACK TO command");
        this.file.rows.state.sum = sum;
      }
      this.file.run("RELEASE command");
    }
  }

  #checkDeferred(): void {
    if (this.file.own(() => this.file.keys.isOneViolated())) throw new Error("FOREIGN KEY constraint failed");
  }

  /** `run` calls `migrate` for each of the `migrations`. If it throws, or without `keeps`, nothing has changed. */
  changeSchema(
    run: () => unknown,
    context: CommandContext,
    migrations: readonly string[],
    keeps = true,
  ): void {
    this.#beginAlone(context);
    let isKept = false;
    try {
      this.#withKeys(!this.#needKeysOff(migrations, this.#isUpgraded), () => this.savepoint(run, keeps));
      isKept = keeps;
    } finally {
      this.#caller = null;
      if (!isKept) this.file.own(() => this.#learnSchema());
    }
    if (!isKept) return;
    this.file.rows.readFromStart();
    this.file.own(() => this.file.rows.counted(this.hasSteadyRules));
  }

  /** Whether one of the `migrations` needs foreign keys off and another needs them on. */
  needSeparateTransactions(migrations: readonly string[]): boolean {
    if (!this.#needKeysOff(migrations, this.#isUpgraded)) return false;
    return migrations
      .map(keysIn)
      .some(({ turnsOff, dropsTable, needsKeys }) => needsKeys && !turnsOff && !dropsTable);
  }

  /** How many copies of the database it takes to run the `migrations`. */
  copiesFor(migrations: readonly string[]): number {
    return (
      Number(this.#needKeysOff(migrations, this.#isUpgraded)) +
      Number(this.needSeparateTransactions(migrations))
    );
  }

  /** Opens a copy of the present state, for a trial. */
  copyTo(path: string): SqlState {
    this.#group.end();
    this.file.commitEarly();
    try {
      this.file.connection.prepare("VACUUM INTO ?").run(path);
    } catch (error) {
      if (localErrorOf(error) !== "full") throw error;
      throw noSpace(
        `the migrations of this release need a copy of ${this.file.path}: free some space on its disk`,
        error,
      );
    } finally {
      this.file.own(() => this.file.connection.exec("BEGIN"));
    }
    const copy = new SqlState({ sqlite: this.#sqlite, path, mustSync: false });
    copy.rules = this.#rules;
    copy.file.rows.state = { ...this.file.rows.state };
    return copy;
  }

  /** With them, a table that is dropped in order to be rebuilt would take the rows that refer to it along. */
  #needKeysOff(migrations: readonly string[], isUpgraded: boolean): boolean {
    if (!this.file.keys.areUsed && !migrations.some((sql) => /references/i.test(sql))) return false;
    return migrations.map(keysIn).some(({ turnsOff, dropsTable }) => turnsOff || (dropsTable && isUpgraded));
  }

  #withKeys(areOn: boolean, run: () => unknown): void {
    if (areOn) return void run();
    this.#group.end();
    this.file.turnKeysOff();
    try {
      run();
    } finally {
      this.file.turnKeysOn();
    }
  }

  /** Call this within `changeSchema`. */
  migrate(sql: string): void {
    const { connection } = this.file;
    const examined = examine(sql);
    const checkIndexes = this.#rules >= SINCE.guardedIndexes ? this.file.indexCheckFor(sql) : null;
    this.file.own(() => this.file.rows.unwatch());
    // The migration before it may have run in the same release, or before a restart.
    if (this.#rules >= SINCE.steadySqlite) this.file.last.forget();
    this.#caller = MIGRATION;
    try {
      this.execute(examined, "exec", []);
      const areOff = connection.rows("SELECT 1 FROM pragma_foreign_keys WHERE NOT foreign_keys").length > 0;
      if (areOff || keysIn(sql).defers) this.file.refusing(() => this.file.keys.checkAll());
      if (/defer/i.test(sql) || this.file.keys.areDeferred) this.#checkDeferred();
    } finally {
      this.file.own(() =>
        connection.exec("PRAGMA defer_foreign_keys = OFF; PRAGMA legacy_alter_table = OFF"),
      );
    }
    const left = this.file.temporaryName();
    if (left !== undefined)
      throw new Error(`${left} is temporary, so a restart would lose it: drop it in the same migration`);
    this.file.own(() => this.#learnSchema());
    this.file.time.checkStored();
    checkIndexes?.();
  }

  /** Runs a query. */
  read(run: () => unknown, { now }: QueryContext): unknown {
    this.file.assertWell();
    this.file.time.begin({
      now,
      isReplicated: false,
      generator: () => generatorOf(this.file.rows.state.count, Math.random),
    });
    this.#caller = QUERY;
    try {
      return withoutStrayPromises(run, true);
    } finally {
      this.#caller = null;
      this.file.assertWell();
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
    const unguarded = (): unknown =>
      this.file.refusing(() => this.#statement(statement, method, parameters, form));
    const isGuarded = caller === COMMAND && this.#rules >= SINCE.guardedIndexes;
    const run = isGuarded ? () => this.file.guardingIndexes(sql, unguarded) : unguarded;
    if (!this.#isInGroup) return run();
    this.file.last.before(statement, method === "run");
    if (caller === COMMAND) this.#willWrite(run, parameters);
    let hasFailed = true;
    try {
      const result = run();
      hasFailed = false;
      return result;
    } finally {
      this.file.last.after(statement, hasFailed);
      // It may have left some of its changes.
      if (hasFailed) this.#group.admitNoMore();
    }
  }

  #willWrite(run: () => unknown, parameters: readonly unknown[]): void {
    const { moment } = this.file.time;
    const isFirstWrite = !this.#group.hasWritten;
    const repeat = (): void => {
      if (isFirstWrite) this.file.last.forget();
      this.file.time.begin(moment);
      run();
    };
    // The program may change bytes afterwards.
    this.#group.willWrite(parameters.some(hasBytes) ? null : repeat);
  }

  #statement(statement: Examined, method: Method, parameters: readonly unknown[], form?: RowForm): unknown {
    const { sql } = statement;
    if (method === "exec") return this.file.connection.exec(sql);
    if (!this.#isUpgraded && this.#caller !== QUERY)
      return this.file.connection.use(sql, form, parameters, (prepared) => prepared[method](...parameters));
    const result = runStatement(this.file.connection, statement, method, parameters, form);
    return method === "run" && this.hasSteadyRules
      ? withExactRowid(this.file.connection, result as RunResult)
      : result;
  }

  #assertCalled(): void {
    this.file.assertWell();
    if (this.#caller !== null) return;
    throw new Error("the database can be used only while a command or query runs: do not keep it for later");
  }

  /** As `StateFile.commit`. */
  commit(held: Held, beforeWriting: () => void): void {
    this.file.assertWell();
    this.#group.end();
    // Slot 0 is made again at each start, so it should not keep an earlier release from starting.
    const format = held.slot > 0 ? RULES.indexOf(this.#rules) + 1 : 1;
    this.file.commit(held, format, { beforeWriting, reload: () => this.#load() });
  }

  /** What is not committed is lost. */
  close(): void {
    this.file.close();
  }
}

/** Also among named parameters. */
function hasBytes(parameter: unknown): boolean {
  if (typeof parameter !== "object" || parameter === null) return false;
  return ArrayBuffer.isView(parameter) || Object.values(parameter).some(hasBytes);
}
