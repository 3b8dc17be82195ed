// One open database of a replica, whichever machine uses it. Everything between two commits is one transaction. Rule:
// an error that other replicas would not have is never a refusal, even if the program catches it: it stops this
// replica.
import { noSpace } from "../../../base/no-space.js";
import { messageOf } from "../../../base/thrown.js";
import { MachineMismatch, StateCorrupt } from "../../../library/for-products/errors.js";
import { HELD_TABLES } from "../../../sql/files/held-tables.js";
import { createHeldTable, type MachineName, machineOf } from "../files/held-table.js";
import { Connection, PAGE_BYTES, type Sqlite } from "../native/connection.js";
import { localErrorOf, type SqliteDriver, unusable } from "../native/driver.js";
import { ForeignKeys } from "./foreign-keys.js";
import { diagnose } from "./integrity.js";
import { LastStatement } from "./last-statement.js";
import { ReplacedParent, ReplacedParents } from "./replaced-parents.js";
import { type DigestState, NO_ROWS, RowDigest } from "./row-digest.js";
import { TimeAndChance } from "./time-and-chance.js";

const CACHE_KIB = 32 << 10;

/** What a commit saves beside the rows. */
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

export interface StateFileOptions {
  readonly sqlite: Sqlite;
  readonly path: string;
  readonly mustSync: boolean;
  /** Called before a commit that has no slot. A restart must then go back to the file as it is now. */
  readonly beforeEarlyCommit?: (() => void) | undefined;
}

/** The machine whose state the file has. */
export interface FileOwner {
  readonly name: MachineName;
  /** It can read the formats from 1 up to this one. */
  readonly newestFormat: number;
}

export class StateFile {
  readonly #options: StateFileOptions;
  readonly #owner: FileOwner;
  readonly connection: Connection;
  readonly time: TimeAndChance;
  readonly rows: RowDigest;
  readonly keys: ForeignKeys;
  readonly #parents: ReplacedParents;
  readonly last: LastStatement;
  /** There was one since the last `commit`, so a rollback does not lead back to `held`. */
  #hasEarlyCommit = false;
  /** Once it is set, the transaction may be lost, and everything throws it. */
  #failure: StateCorrupt | null = null;
  /** Null before the first commit. */
  held: Held | null = null;

  /** Call `load` next. Throws the driver's errors. */
  constructor(options: StateFileOptions, owner: FileOwner) {
    this.#options = options;
    this.#owner = owner;
    this.connection = Connection.of(options.sqlite, options.path);
    try {
      this.time = new TimeAndChance(this.connection, options.sqlite.driver);
      this.rows = new RowDigest(this.connection);
      this.connection.configure(options.mustSync, CACHE_KIB);
      this.connection.exec("PRAGMA foreign_keys = ON");
      this.last = new LastStatement((sql) => this.run(sql));
      this.keys = new ForeignKeys(this.connection);
      this.#parents = new ReplacedParents(this.connection);
      this.connection.checkpoint();
    } catch (error) {
      this.connection.close();
      throw error;
    }
  }

  get path(): string {
    return this.#options.path;
  }

  get driver(): SqliteDriver {
    return this.#options.sqlite.driver;
  }

  /** The size of the database, with what is not committed. */
  get bytes(): number {
    return (
      this.own(() => this.connection.rows<{ page_count: number }>("PRAGMA page_count"))[0]!.page_count *
      PAGE_BYTES
    );
  }

  /** Begins a transaction with the state of the last commit, and returns its format. Throws `MachineMismatch`. */
  load(): number {
    const { connection, path } = this;
    const { name, newestFormat } = this.#owner;
    connection.exec("BEGIN");
    const machine = machineOf(connection);
    if (machine !== null && machine !== name) {
      throw new MachineMismatch(
        `${path} belongs to ${machine}, not to ${name}: start the program that has written it. To move the data, ` +
          'run "synod snapshot extract" on a backup, and restore that file in a new cluster',
      );
    }
    const [row] =
      machine === null ? [] : connection.rows<SavedRow>(`SELECT * FROM ${HELD_TABLES[name]} WHERE rowid = 1`);
    const format = row?.format ?? 1;
    if (!(format >= 1 && format <= newestFormat)) {
      throw new MachineMismatch(
        `${path} has format ${format}, but this version of Synod supports ${newestFormat}: start a version that supports it`,
      );
    }
    this.held =
      row === undefined ? null : { slot: row.slot, meta: plain(row.meta), progress: plain(row.progress) };
    this.rows.state = row === undefined ? { ...NO_ROWS } : (JSON.parse(row.digest) as DigestState);
    return format;
  }

  /**
   * What a connection knows after changing the schema, such as statistics and the order of triggers, can differ from
   * what it reads at a start. The savepoint makes full-text indexes write what they have only in memory.
   */
  rereadSchema(): void {
    this.connection.exec("SAVEPOINT flush; RELEASE flush; PRAGMA writable_schema = RESET");
  }

  /** Call this when the schema has changed. `withVirtual`: the digest covers the rows of virtual tables too. */
  learnSchema(withVirtual: boolean): void {
    this.connection.forgetStatements();
    this.rows.watch(withVirtual);
    this.time.learnSchema();
    this.keys.learnSchema();
    this.#parents.learnSchema();
  }

  /** `write` runs `sql`. If that has corrupted an index, it is undone, and this throws `ReplacedParent`. */
  guardingIndexes<T>(sql: string, write: () => T): T {
    if (this.#parents.endangeredBy(sql).length === 0) return write();
    const check = this.indexCheckFor(sql);
    const { sum } = this.rows.state;
    this.run("SAVEPOINT _synod_guard");
    try {
      try {
        return write();
      } finally {
        // A script that fails keeps the changes of its earlier statements.
        check();
      }
    } catch (error) {
      if (error instanceof ReplacedParent) {
        this.run("ROLLBACK TO _synod_guard");
        this.rows.state.sum = sum;
      }
      throw error;
    } finally {
      this.run("RELEASE _synod_guard");
    }
  }

  /**
   * Call this before `sql` runs, and its result afterwards, which throws `ReplacedParent` if there is new damage.
   * Earlier damage may be this replica's alone, so it must not refuse what the others apply.
   */
  indexCheckFor(sql: string): () => void {
    const parents = this.#parents;
    const damaged = (): string[] =>
      this.own(() => parents.endangeredBy(sql).filter((table) => parents.isDamaged(table)));
    const before = damaged();
    return () => {
      const table = damaged().find((name) => !before.includes(name));
      if (table !== undefined) throw new ReplacedParent(table);
    };
  }

  /** A table, view or index that a restart would lose; undefined if there is none. */
  temporaryName(): string | undefined {
    const sql = "SELECT name FROM temp.sqlite_schema WHERE name NOT GLOB '_synod_*'";
    return this.own(() => this.connection.rows<{ name: string }>(sql))[0]?.name;
  }

  /** Whether SQLite has found the file damaged. */
  get isDamaged(): boolean {
    return localErrorOf(this.#failure?.cause) === "damaged";
  }

  /** Ends the transaction, although it has no slot. The caller begins the next one. */
  commitEarly(): void {
    this.#options.beforeEarlyCommit?.();
    this.#hasEarlyCommit = true;
    this.own(() => this.connection.exec("COMMIT"));
  }

  /** SQLite turns foreign keys off and on only between transactions. */
  turnKeysOff(): void {
    this.commitEarly();
    this.own(() => this.connection.exec("PRAGMA foreign_keys = OFF; BEGIN"));
  }

  turnKeysOn(): void {
    this.own(() => this.connection.exec("COMMIT; PRAGMA foreign_keys = ON; BEGIN"));
  }

  /**
   * Saves the state. When this returns, all of it is in the database's file and on disk; `beforeWriting` is called when
   * it is only in the write-ahead log. If the disk is full, the state is that of `held` afterwards, the old or the new,
   * and `reload` has been called to `load` it.
   */
  commit(held: Held, format: number, steps: Record<"beforeWriting" | "reload", () => void>): void {
    this.assertWell();
    const { connection } = this;
    const table = HELD_TABLES[this.#owner.name];
    try {
      if (this.held === null) createHeldTable(connection, this.#owner.name);
      connection
        .statement(
          `REPLACE INTO ${table} (rowid, format, slot, meta, progress, digest) VALUES (1, ?, ?, ?, ?, ?)`,
        )
        .run(format, held.slot, held.meta, held.progress, JSON.stringify(this.rows.state));
      connection.exec("COMMIT");
      this.held = held;
      this.rows.writtenBytes = 0;
      steps.beforeWriting();
      connection.checkpoint();
      this.#hasEarlyCommit = false;
      connection.exec("BEGIN");
    } catch (error) {
      if (localErrorOf(error) !== "full" || this.#hasEarlyCommit) throw this.#fail(error);
      this.own(() => {
        // This ends the transaction, whether SQLite has done so or not.
        connection.exec("SAVEPOINT any; ROLLBACK");
        steps.reload();
      });
      throw noSpace(`no space left for ${this.path}`, error);
    }
  }

  /** What is not committed is lost. */
  close(): void {
    this.time.close();
    this.connection.close();
  }

  /** Runs a statement of our own. */
  run(sql: string): void {
    this.own(() => this.connection.statement(sql).run());
  }

  /** For statements that are not the program's, and so cannot be refused. */
  own<T>(run: () => T): T {
    this.assertWell();
    try {
      return run();
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** For what the program has asked for. SQLite also calls a table "full" that has no ids left. */
  refusing<T>(run: () => T): T {
    try {
      return run();
    } catch (error) {
      const local = localErrorOf(error);
      throw local === null || local === "full" ? error : this.#fail(error);
    }
  }

  assertWell(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  #fail(cause: unknown): StateCorrupt {
    this.#failure ??= this.#failureOf(cause);
    return this.#failure;
  }

  /** `isDamaged` goes by its cause. */
  #failureOf(cause: unknown): StateCorrupt {
    if (localErrorOf(cause) !== "damaged") return unusable(this.path, cause);
    const { isDamaged, staleIndex } = diagnose(this.connection);
    if (isDamaged) return unusable(this.path, cause);
    const reason =
      staleIndex === undefined
        ? "no damage was found in it: start the replica again, and if this repeats, correct the SQL or the function that causes it"
        : `the index ${staleIndex} holds other results than its functions give now: start the replica again, with the ` +
          "SQLite and the functions that it had. If none has changed, remove the folder of that file, which the replica then rebuilds";
    return new StateCorrupt(
      `cannot use ${this.path} (${messageOf(cause)}). It has been kept, because ${reason}`,
      {
        cause: new Error(messageOf(cause), { cause }),
      },
    );
  }
}

/** Not a `Buffer`, whose `slice` does not copy. An empty array is stored as NULL by some drivers. */
function plain(bytes: Uint8Array | null): Uint8Array {
  return Uint8Array.from(bytes ?? []);
}
