// The random SQL of the search: that of the search `sqlite`, and what only a real connection can do.
import { ENDLESS, numbers } from "../../../src/database/cluster-for-tests.js";
import type { Query } from "../../../src/sql/hrana/client-for-tests.js";
import type { Dice } from "../../dice.js";
import { Schema } from "../../sqlite/schema.js";
import { drawStatement } from "../../sqlite/steps.js";

export interface Drawn extends Exclude<Query, string> {
  /** With the values written into it. */
  readonly literal: string;
}

/** The counts include the writes of FTS5 to its own tables, and versions of SQLite differ in when they make those. */
const LACKS_FTS = "NOT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'words_data')";
export const COUNTERS = `SELECT last_insert_rowid(), changes() * ${LACKS_FTS}, total_changes() * ${LACKS_FTS}`;
/** On a local file they would lock others out, or lose the rollback. Here they must have no effect. */
export const INERT_PRAGMAS = [
  "PRAGMA locking_mode = EXCLUSIVE",
  "PRAGMA journal_mode = OFF",
  "PRAGMA journal_mode = WAL",
];
const SETTINGS = ["foreign_keys", "recursive_triggers", "case_sensitive_like", "secure_delete"];

export function plain(sql: string): Drawn {
  return { sql, args: [], literal: sql };
}

export class Statements {
  readonly #dice: Dice;
  readonly schema: Schema;
  /** Then most writes are so small that others run on top of them while they are in flight. */
  readonly areSmall: boolean;

  constructor(dice: Dice) {
    this.#dice = dice;
    this.areSmall = dice.decide("hasSmallStatements", 0.4);
    // With REPLACE beside foreign keys, SQLite itself can corrupt an index. The table `bulk` has REPLACE without them.
    do this.schema = new Schema(dice);
    while (this.schema.replaces);
  }

  firstScript(): string {
    return `${this.schema.create()};
      CREATE TABLE bulk (id INTEGER PRIMARY KEY, body TEXT);
      CREATE VIRTUAL TABLE boxes USING rtree(id, low, high)`;
  }

  /** For a stream, within a transaction or outside. */
  any(usesTemporary: boolean): Drawn {
    const kind = this.#dice.weighted({ read: 3, write: 5, temporary: usesTemporary ? 4 : 0 });
    return kind === "temporary" ? this.#temporary() : this[kind]();
  }

  read(): Drawn {
    const dice = this.#dice;
    if (dice.chance(0.4)) return this.#ofSchema(false);
    return plain(
      dice.pick([
        "SELECT id, length(body), substr(body, -3) FROM bulk ORDER BY id",
        "SELECT count(*), sum(instr(body, '1')), sum(body LIKE 'A%') FROM bulk",
        `SELECT count(*) FROM bulk, ${numbers(300)}`,
        `SELECT * FROM x${dice.below(3)} ORDER BY rowid`,
        `SELECT * FROM ${dice.pick(this.schema.tables).name} ORDER BY id`,
        `SELECT id FROM boxes WHERE high > ${dice.below(20)} ORDER BY id`,
        "SELECT name FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' ORDER BY 1",
        "PRAGMA foreign_keys",
        "PRAGMA user_version",
      ]),
    );
  }

  write(): Drawn {
    const dice = this.#dice;
    if (this.areSmall && dice.chance(0.85)) return this.#smallWrite();
    if (dice.chance(0.4)) return this.#ofSchema(true);
    const id = dice.below(16);
    const body = `printf('%.*c', ${dice.pick([10, 900, 5000])}, '${dice.pick([..."abc"])}') || ${id}`;
    // Tables that come and go take each other's root pages, which a connection with a stale schema would mix up.
    const table = `x${dice.below(3)}`;
    return plain(
      dice.pick([
        `REPLACE INTO bulk SELECT i + ${id}, ${body} FROM ${numbers(1 + dice.below(8))}`,
        `INSERT OR ${dice.pick(["FAIL", "ROLLBACK", "ABORT"])} INTO bulk VALUES (${dice.below(24)}, ${body}), (${id}, '')`,
        `UPDATE bulk SET body = ${body} WHERE id % 4 = ${id % 4}`,
        dice.chance(0.2) ? "DELETE FROM bulk" : `DELETE FROM bulk WHERE id > ${id}`,
        `REPLACE INTO boxes VALUES (${id}, ${id}, ${id + dice.below(9)})`,
        `CREATE TABLE ${table} (a, b DEFAULT ${id})`,
        dice.pick([`DROP TABLE ${table}`, `ALTER TABLE ${table} RENAME TO x${dice.below(3)}`]),
        `INSERT INTO ${table} (a) VALUES (1) RETURNING *`,
      ]),
    );
  }

  /** One that seldom takes its transaction out of the program's thread. */
  quick(): Drawn {
    const id = this.#dice.below(4);
    return this.#dice.chance(0.4)
      ? this.#smallWrite()
      : plain(
          this.#dice.pick([
            `SELECT id, length(body) FROM bulk WHERE id IN (${id}, 99)`,
            `REPLACE INTO bulk VALUES (${id}, '${this.#dice.below(99)}')`,
            `UPDATE bulk SET body = length(body) + 1 WHERE id = ${id} RETURNING body`,
          ]),
        );
  }

  #smallWrite(): Drawn {
    const id = this.#dice.below(4);
    return plain(
      this.#dice.pick([
        `INSERT INTO bulk VALUES (${id}, '')`,
        `DELETE FROM bulk WHERE id = ${id}`,
        "INSERT INTO log SELECT 'rows', count(*) FROM bulk",
        "REPLACE INTO bulk SELECT 99, coalesce(max(body), 0) + 1 FROM bulk WHERE id = 99 RETURNING body",
      ]),
    );
  }

  /** Only outside a transaction. */
  upkeep(): Drawn {
    const dice = this.#dice;
    if (dice.chance(0.5)) return plain(`PRAGMA ${dice.pick(SETTINGS)} = ${dice.below(2)}`);
    return plain(
      dice.pick(["VACUUM", "VACUUM", "ANALYZE", "REINDEX", `PRAGMA user_version = ${dice.below(99)}`]),
    );
  }

  /** Only within a transaction. */
  control(): Drawn {
    return plain(
      this.#dice.pick([
        "SAVEPOINT a",
        "SAVEPOINT a",
        "ROLLBACK TO a",
        "RELEASE a",
        "PRAGMA defer_foreign_keys = ON",
      ]),
    );
  }

  endless(): Drawn {
    return plain(this.#dice.pick([ENDLESS, `INSERT INTO log VALUES ('first', 0), ('never', (${ENDLESS}))`]));
  }

  #temporary(): Drawn {
    return plain(
      this.#dice.pick([
        "CREATE TEMP TABLE IF NOT EXISTS notes (n)",
        "CREATE TEMP TABLE notes AS SELECT count(*) AS n FROM bulk",
        "INSERT INTO notes SELECT count(*) FROM log",
        "INSERT INTO log SELECT 'notes', sum(n) FROM notes",
        "SELECT * FROM notes ORDER BY rowid",
        this.#dice.pick(["SELECT count(*) FROM notes", "DROP TABLE notes"]),
      ]),
    );
  }

  #ofSchema(writes: boolean): Drawn {
    const { sql, literal, values, isNamed } = drawStatement(this.#dice, this.schema, writes);
    // That leads to SQLITE_FULL, which here must mean a full disk.
    if (sql.includes("sqlite_sequence")) return this.#ofSchema(writes);
    // The two builds differ in whether a NUMERIC column keeps a negative zero, and in the last bit of a logarithm.
    if (values.some((value) => Object.is(value, -0))) return this.#ofSchema(writes);
    if (sql.includes("bm25")) return plain(literal.replace("bm25(words)", "round(bm25(words), 9)"));
    const stored = values.map((value) => (typeof value === "boolean" ? BigInt(value) : value));
    return {
      sql,
      literal,
      args: isNamed ? Object.fromEntries(stored.map((value, i) => [`:p${i + 1}`, value])) : stored,
    };
  }
}
