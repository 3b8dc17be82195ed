// A random schema, and random migrations of it, as people and their tools write them.
import type { Dice } from "../dice.js";

const ACTIONS = ["CASCADE", "CASCADE", "SET NULL", "SET DEFAULT", "RESTRICT", "NO ACTION"];
const KEYS = ["INTEGER PRIMARY KEY", "INTEGER PRIMARY KEY AUTOINCREMENT", "INT NOT NULL PRIMARY KEY"];
const VALUES = ["", "", "TEXT", "REAL", "BLOB", "NUMERIC", "TEXT COLLATE NOCASE"];
const NUMBERS = ["", "UNIQUE", "CHECK (n <> 3)", "NOT NULL DEFAULT 0"];
const GENERATED = ["AS (typeof(v))", "AS (n * 2) STORED", "AS (date(v))"];

/** Every table has the columns `id`, `p` and `q`, which may refer to a table, `n` for numbers, and `v` for anything. */
interface Table {
  readonly name: string;
  readonly columns: string[];
  readonly options: string;
  /** What goes with the table when it is dropped. */
  readonly attached: string[];
}

export class Schema {
  readonly #dice: Dice;
  readonly tables: readonly Table[];
  /** Then no key has SET NULL: in a cycle with that, SQLite alone does not check the row that REPLACE inserts. */
  readonly replaces: boolean;
  readonly #view: string;
  /** Without a virtual table, commands share savepoints. Without views and triggers too, a replica saves more work. */
  readonly #kind: "full" | "ordinary" | "plain";
  #changes = 0;

  constructor(dice: Dice) {
    this.#dice = dice;
    this.replaces = dice.chance(0.4);
    this.#kind = dice.weighted({ full: 2, ordinary: 1, plain: 1 });
    const names = Array.from({ length: 2 + dice.below(3) }, (_, i) => `t${i}`);
    this.tables = names.map((name) => this.#table(name, names));
    this.#view =
      this.#kind === "plain"
        ? "CREATE TABLE joined (id, other, v)"
        : "CREATE VIEW joined AS SELECT a.id, b.id AS other, b.v FROM t0 a LEFT JOIN t1 b ON b.p = a.id";
  }

  #table(name: string, names: readonly string[]): Table {
    const dice = this.#dice;
    const reference = (): string => {
      if (dice.chance(0.35)) return "";
      const actions = ACTIONS.filter((action) => action !== "SET NULL" || !this.replaces);
      const deferred = dice.chance(0.3) ? "DEFERRABLE INITIALLY DEFERRED" : "";
      return `REFERENCES ${dice.pick(names)} (id) ON DELETE ${dice.pick(actions)} ON UPDATE ${dice.pick(actions)} ${deferred}`;
    };
    const key = dice.pick(KEYS);
    const columns = [
      ...[
        `id ${key}`,
        `p INTEGER ${reference()}`,
        `q INTEGER ${dice.pick(["", "DEFAULT 1"])} ${reference()}`,
      ],
      ...[this.#numbers(), `v ${dice.pick(VALUES)}`],
      ...(dice.chance(0.4) ? [`g ${dice.pick(GENERATED)}`] : []),
    ];
    const trigger = (kind: string, when: string, body: string): string =>
      `CREATE TRIGGER ${name}_${kind} ${when} BEGIN ${body}; END`;
    const attached = [
      `CREATE INDEX ${name}_p ON ${name} (p) WHERE p IS NOT NULL`,
      trigger("logs", `AFTER DELETE ON ${name}`, `INSERT INTO log VALUES ('${name}', old.id)`),
      trigger("words", `AFTER INSERT ON ${name}`, "INSERT INTO words (text) VALUES ('n' || new.n || ' any')"),
      trigger("guards", `BEFORE UPDATE ON ${name} WHEN new.n = 7`, "SELECT RAISE(ABORT, 'not 7; never')"),
      trigger("skips", `BEFORE INSERT ON ${name} WHEN new.n = 8`, "SELECT RAISE(IGNORE)"),
    ].filter((sql) => dice.chance(0.35) && (this.#kind !== "plain" || !sql.includes("TRIGGER")));
    const options = !key.startsWith("INTEGER") && dice.chance(0.7) ? "WITHOUT ROWID" : "";
    return { name, columns, options, attached };
  }

  #numbers(): string {
    return `n INTEGER ${this.#dice.pick([...NUMBERS, ...(this.replaces ? ["UNIQUE ON CONFLICT REPLACE"] : [])])}`;
  }

  /** The first migration. Call this before `change`. */
  create(): string {
    return this.#written([
      "CREATE TABLE log (name, id)",
      this.#kind === "full" ? "CREATE VIRTUAL TABLE words USING fts5(text)" : "CREATE TABLE words (text)",
      ...this.tables.flatMap((table) => [creating(table, table.name), ...table.attached]),
      this.#view,
    ]);
  }

  /** Another migration. It may fail on some rows; then call `undo`, so that later ones fit. */
  change(): { readonly sql: string; readonly rebuilds: boolean; undo(): void } {
    const dice = this.#dice;
    const table = dice.pick(this.tables);
    const { name, columns, attached } = table;
    const before = { columns: [...columns], attached: [...attached] };
    this.#changes += 1;
    const added = `c${this.#changes}`;
    const kind = dice.weighted({ rebuild: 5, column: 1, index: 1, rows: 1, deferred: 1 });
    const statements = {
      rebuild: () => this.#rebuild(table),
      column: () => [`ALTER TABLE ${name} ADD ${columns[columns.push(`${added} DEFAULT 'x'`) - 1]}`],
      index: () => [
        attached[attached.push(`CREATE UNIQUE INDEX ${added} ON ${name} (n, p)`) - 1]!,
        "ANALYZE",
      ],
      rows: () => [`DELETE FROM ${name} WHERE id % 2`],
      deferred: () => [
        "PRAGMA defer_foreign_keys = ON",
        `UPDATE ${name} SET p = 99 WHERE id = 1`,
        `UPDATE ${name} SET p = NULL WHERE id = ${1 + dice.below(2)}`,
      ],
    }[kind]();
    return {
      sql: this.#written(statements),
      rebuilds: kind === "rebuild",
      undo: () => Object.assign(table, before),
    };
  }

  /** As SQLite's manual, drizzle-kit or Prisma would. */
  #rebuild(table: Table): string[] {
    const dice = this.#dice;
    const { name, columns, attached } = table;
    columns[3] = this.#numbers();
    const kept = dice.chance(0.2) ? "WHERE id <> 1" : "";
    const off = ["PRAGMA defer_foreign_keys=ON", "PRAGMA foreign_keys=OFF"].slice(dice.below(3));
    return [
      ...off,
      `DROP ${this.#kind === "plain" ? "TABLE" : "VIEW"} joined`,
      creating(table, "next"),
      `INSERT INTO next (id, p, q, n, v) SELECT id, p, q, coalesce(n, id + 20), v FROM ${name} ${kept}`,
      `DROP TABLE ${name}`,
      `ALTER TABLE next RENAME TO ${name}`,
      ...attached,
      this.#view,
      ...["PRAGMA foreign_keys=ON", "PRAGMA defer_foreign_keys=OFF"].slice(0, off.length),
    ];
  }

  #written(statements: readonly string[]): string {
    const dice = this.#dice;
    const between = dice.pick([";\n", ";\r\n", ";--> statement-breakpoint\n", "; /* ; */ "]);
    return dice.pick(["", "\ufeff", "-- it's; next\n"]) + statements.join(between);
  }
}

function creating({ columns, options }: Table, name: string): string {
  return `CREATE TABLE ${name} (${columns.join(", ")}) ${options}`;
}
