// One open database. Everything between two commits is one transaction, and each command is a savepoint in it. Rule: an
// error that other replicas would not have is never a refusal, even if the program catches it: it stops this replica.
import { noSpace } from "../base/no-space.js";
import { Random } from "../base/random.js";
import { messageOf } from "../base/thrown.js";
import { MachineMismatch, StateCorrupt } from "../library/machine/machine.js";
import type { CommandContext, QueryContext } from "../library/machine/named-functions.js";
import { Connection, quoted } from "./connection.js";
import { localErrorOf, type SqliteDriver } from "./driver.js";
import { type DigestState, NO_ROWS, RowDigest } from "./row-digest.js";
import type { Examined } from "./sql-database.js";
import { type Caller, COMMAND, examine, MIGRATION, QUERY } from "./sql-text.js";
import { TimeAndChance } from "./time-and-chance.js";

export const PAGE_BYTES = 4096;
const CACHE_KIB = 32 << 10;
const FORMAT = 1;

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
  readonly driver: SqliteDriver;
  readonly path: string;
  readonly mustSync: boolean;
}

export class SqlState {
  readonly #path: string;
  readonly #connection: Connection;
  readonly #time: TimeAndChance;
  readonly #rows: RowDigest;
  /** Null while no function of the program runs. */
  #caller: Caller | null = null;
  /** The running change has begun a migration. */
  #hasMigrated = false;
  /** Once it is set, the transaction may be lost, and everything throws it. */
  #failure: StateCorrupt | null = null;
  /** Null before the first commit. */
  held: Held | null = null;

  /** Throws the driver's errors, and `MachineMismatch`. */
  constructor({ driver, path, mustSync }: SqlStateOptions) {
    this.#path = path;
    this.#connection = new Connection(driver, path);
    try {
      this.#time = new TimeAndChance(this.#connection, driver);
      this.#rows = new RowDigest(this.#connection);
      // With NORMAL, a checkpoint syncs both files. Nobody else may open them, because a reader would hold it up.
      this.#connection.exec(`
        PRAGMA busy_timeout = 0; PRAGMA locking_mode = EXCLUSIVE; PRAGMA page_size = ${PAGE_BYTES};
        PRAGMA synchronous = ${mustSync ? "NORMAL" : "OFF"}; PRAGMA fullfsync = ON;
        PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = ${CACHE_KIB << 10};
        PRAGMA cache_size = -${CACHE_KIB}; PRAGMA foreign_keys = ON; PRAGMA cell_size_check = ON;
        CREATE TEMP TABLE _synod_rowid (unused)`);
      this.#checkpoint();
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
    const [row] = isSaved ? connection.rows<SavedRow>("SELECT * FROM _synod") : [];
    if (row !== undefined && row.format !== FORMAT) {
      throw new MachineMismatch(
        `${this.#path} has format ${row.format}, but this version of Synod supports ${FORMAT}: start a version that supports it`,
      );
    }
    this.held =
      row === undefined ? null : { slot: row.slot, meta: plain(row.meta), progress: plain(row.progress) };
    this.#rows.state = row === undefined ? { ...NO_ROWS } : (JSON.parse(row.digest) as DigestState);
    this.#learnSchema();
  }

  #learnSchema(): void {
    this.#connection.forgetStatements();
    this.#rows.watch();
    this.#time.learnSchema();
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
    const random = new Random(0);
    this.#rows.state = { ...NO_ROWS };
    const run = () => {
      this.#hasMigrated = true;
      this.#rows.unwatch();
      this.#dropAll();
      for (const [i, sql] of migrations.entries()) {
        try {
          this.migrate(sql);
        } catch (error) {
          throw new Error(`migration ${i + 1} has failed (${messageOf(error)})`, { cause: error });
        }
      }
    };
    this.change(run, { now: 0, random: () => random.next(), version: migrations.length });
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
    this.#own(() =>
      connection.exec(`PRAGMA defer_foreign_keys = ON; ${drops.join("")} PRAGMA defer_foreign_keys = OFF`),
    );
  }

  /** Runs a command or migrations. If `run` throws, or without `keeps`, nothing has changed. */
  change(run: () => unknown, { now, random }: CommandContext, keeps = true): unknown {
    const { sum, count } = this.#rows.state;
    // Otherwise `last_insert_rowid()` and `changes()` would tell of what this connection did before.
    this.#run("REPLACE INTO _synod_rowid (rowid) VALUES (0)");
    this.#run("SAVEPOINT command");
    this.#time.begin({ now, random, isReplicated: true, number: count });
    this.#caller = COMMAND;
    let isKept = false;
    try {
      const result = run();
      isKept = keeps;
      return result;
    } finally {
      this.#caller = null;
      this.#endChange(isKept, sum);
    }
  }

  #endChange(isKept: boolean, sumBefore: number): void {
    if (!isKept) {
      this.#run("ROLLBACK TO command");
      this.#rows.state.sum = sumBefore;
    }
    this.#run("RELEASE command");
    if (this.#hasMigrated) {
      this.#hasMigrated = false;
      if (isKept) Object.assign(this.#rows.state, { table: 0, after: null });
      else this.#own(() => this.#learnSchema());
    }
    if (isKept) this.#own(() => this.#rows.counted());
  }

  /** Call this within `change`. */
  migrate(sql: string): void {
    examine(sql);
    this.#hasMigrated = true;
    this.#own(() => this.#rows.unwatch());
    this.#caller = MIGRATION;
    this.execute({ sql, caller: MIGRATION, bigints: false }, "exec", []);
    const [left] = this.#own(() =>
      this.#connection.rows<{ name: string }>(
        "SELECT name FROM temp.sqlite_schema WHERE name <> '_synod_rowid'",
      ),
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
      return run();
    } finally {
      this.#caller = null;
      this.#assertWell();
    }
  }

  /** Runs a statement of the program. */
  execute(
    { sql, caller, bigints }: Examined,
    method: "run" | "get" | "all" | "exec",
    parameters: readonly unknown[],
  ): unknown {
    this.#assertWell();
    if (this.#caller === null)
      throw new Error(
        "the database can be used only while a command or query runs: do not keep it for later",
      );
    if (caller > this.#caller) {
      throw new Error(
        caller === MIGRATION
          ? "only a migration can change the schema: add the statement to the option migrations"
          : "a query cannot write: make it a command",
      );
    }
    try {
      if (method === "exec") return this.#connection.exec(sql);
      return this.#connection.statement(sql, bigints)[method](...parameters);
    } catch (error) {
      throw localErrorOf(error) === null ? error : this.#fail(error);
    }
  }

  /**
   * Saves the state. When this returns, all of it is in the database's file and on disk; `beforeWriting` is called when
   * it is only in the write-ahead log. If the disk is full, the state is that of `held` afterwards, the old or the new.
   */
  commit(held: Held, beforeWriting: () => void): void {
    this.#assertWell();
    const connection = this.#connection;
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
        .run(FORMAT, held.slot, held.meta, held.progress, JSON.stringify(this.#rows.state));
      connection.exec("COMMIT");
      this.held = held;
      this.#rows.writtenBytes = 0;
      beforeWriting();
      this.#checkpoint();
      connection.exec("BEGIN");
    } catch (error) {
      if (localErrorOf(error) !== "full") throw this.#fail(error);
      this.#own(() => {
        // This ends the transaction, whether SQLite has done so or not.
        connection.exec("SAVEPOINT any; ROLLBACK");
        this.#load();
      });
      throw noSpace(`no space left for ${this.#path}`, error);
    }
  }

  #checkpoint(): void {
    const [{ busy, log, checkpointed }] = this.#connection.rows<Record<string, number>>(
      "PRAGMA main.wal_checkpoint(PASSIVE)",
    ) as [Record<string, number>];
    if (busy !== 0 || log !== checkpointed) throw new Error("a checkpoint was not complete");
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
    const advice = {
      damaged: "start the replica again, which rebuilds it from the log and the other replicas",
      full: "free some space on its disk and in the folder for temporary files, and start the replica again",
      failing: "remove the cause, and start the replica again",
    }[localErrorOf(cause) ?? "failing"];
    this.#failure ??= new StateCorrupt(`cannot use ${this.#path} (${messageOf(cause)}): ${advice}`, {
      cause,
    });
    return this.#failure;
  }
}

/** Not a `Buffer`, whose `slice` does not copy. An empty array is stored as NULL by some drivers. */
function plain(bytes: Uint8Array | null): Uint8Array {
  return Uint8Array.from(bytes ?? []);
}
