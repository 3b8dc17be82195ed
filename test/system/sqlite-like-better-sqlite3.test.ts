// Makes the same random calls, careless ones too, on `connectSync` and on the real better-sqlite3, and compares all
// values, errors, properties and logged statements. SEEDS=n tries more.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import { inspect } from "node:util";
import { Random } from "../../src/base/random.js";
import { openDatabase, type SyncDatabase, type SyncStatement } from "../../src/database/index.js";
import { ormPackages } from "../orms/packages.js";
import { SEED } from "../support/seeded.js";

const SEEDS = Number(process.env.SEEDS ?? 12);
const CALLS = 250;

/** The savepoint of a nested transaction has a private name. */
const NESTED = /`?\t.*|synod_nested/;

/** No key is deferred, because here a failed COMMIT ends its transaction on purpose. */
const SCHEMA = `
  CREATE TABLE t (id INTEGER PRIMARY KEY, a, b TEXT UNIQUE, c INTEGER NOT NULL DEFAULT 0 CHECK (c <> 2));
  CREATE TABLE child (parent REFERENCES t, r REAL);
  CREATE TRIGGER guard BEFORE INSERT ON child WHEN new.r = 3 BEGIN SELECT raise(ABORT, 'no three'); END;
  INSERT INTO t (a) VALUES (1), ('two'), (x'03'), (9007199254740993)`;
const STATEMENTS = [
  "SELECT * FROM t",
  "SELECT *, 1 + 1, a AS id FROM t LEFT JOIN child ON parent = id WHERE id > ?",
  "SELECT ? AS a, typeof(?) AS b",
  "SELECT @x, :y, $x, ?",
  "SELECT changes(), last_insert_rowid(), total_changes(); -- the end",
  "SELECT f(a) FROM t",
  "SELECT f(?, a) FROM t",
  "SELECT g(a) FROM t WHERE id > ?",
  "SELECT g(id) OVER (ORDER BY id ROWS 1 PRECEDING) FROM t",
  "SELECT json(a) FROM t",
  "SELECT * FROM scratch",
  "SELECT * FROM extra",
  "INSERT INTO t (a, b) VALUES (?, ?)",
  "INSERT INTO t (a, c) VALUES (@x, @y) RETURNING *",
  "INSERT OR FAIL INTO t (c) VALUES (1), (?)",
  "INSERT OR ROLLBACK INTO t (c) VALUES (?)",
  "INSERT INTO t (id) VALUES (1)",
  "INSERT INTO child VALUES (?, ?)",
  "INSERT INTO scratch VALUES (?)",
  "WITH n AS (SELECT ? AS v) INSERT INTO extra (v) SELECT v FROM n",
  "UPDATE t SET a = f(id) WHERE id < 4 RETURNING a",
  "UPDATE t SET c = c WHERE id = ?",
  "DELETE FROM t WHERE id = ?",
  "DELETE FROM child",
  "CREATE TEMP TABLE scratch (v)",
  "DROP TABLE scratch",
  "CREATE TABLE extra (v)",
  "ALTER TABLE extra ADD w DEFAULT 5",
  "DROP TABLE IF EXISTS extra",
  "PRAGMA table_info(extra)",
  ...[
    "BEGIN",
    "BEGIN IMMEDIATE",
    "COMMIT",
    "COMMIT",
    "ROLLBACK",
    "ROLLBACK",
    "SAVEPOINT s",
    "RELEASE s",
    "ROLLBACK TO s",
  ],
  ...["VACUUM", "", "SELECT 1; SELECT 2", "SELEKT", "SELECT missing FROM t"],
];
const PRAGMAS = [
  "user_version",
  "user_version = 4",
  "foreign_keys",
  "foreign_keys = 0",
  "foreign_keys = ON",
  "busy_timeout",
  "index_list(t)",
  "nonsense",
  "(",
];
const VALUES = [
  1,
  2,
  3,
  5,
  -0.5,
  Number.NaN,
  3n,
  2n ** 62n,
  "",
  "tea",
  "it's ü😀",
  null,
  undefined,
  Buffer.of(),
  Buffer.of(0, 255),
];
const BAD_VALUES = [true, 2n ** 63n, new Date(0), {}, [[1]], () => 1];

/** Its calls depend only on the seed, and on what earlier calls have returned. */
class Caller {
  readonly #random: Random;
  readonly #db: SyncDatabase;
  readonly #statements: SyncStatement[] = [];
  /** It is fixed for a run, because better-sqlite3 does not rebind old statements to a new overload. */
  readonly #hasVarargs: boolean;
  readonly #logged: string[] = [];
  readonly trace: string[] = [];

  constructor(seed: number, connect: (options: object) => SyncDatabase) {
    // We log a statement without values as it is written.
    const verbose = (sql: string) =>
      this.#logged.push(sql.replace(/ --.*|\?|[@:$][xy]|NULL/g, "").replace(NESTED, ""));
    this.#random = new Random(seed);
    this.#hasVarargs = this.#oneIn(2);
    this.#db = connect(seed % 4 === 0 ? { verbose } : {}).exec(SCHEMA);
    for (let i = 0; i < CALLS; i += 1) this.#act();
    this.#note("rows", () => this.#db.prepare("SELECT * FROM t, child").all());
    this.#db.close();
    this.#note("closed", () => this.#db.exec("SELECT 1"));
    this.#note("closed", () => this.#statements[0]!.run());
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }

  #oneIn(cases: number): boolean {
    return this.#random.below(cases) === 0;
  }

  #note(what: string, call: () => unknown): void {
    let outcome: unknown;
    try {
      outcome = [call(), ...this.#logged];
    } catch (error) {
      const { name, message, code } = error as NodeJS.ErrnoException;
      outcome = { name, message: message.replace(NESTED, ""), code };
    }
    this.#logged.length = 0;
    this.trace.push(
      `${what}: ${inspect([outcome, this.#db.inTransaction], { depth: 9, breakLength: Number.POSITIVE_INFINITY })}`,
    );
  }

  #act(): void {
    const db = this.#db;
    if (!this.#oneIn(3)) this.#useStatement();
    else
      this.#pick([
        () => this.#transact(),
        () => this.#transact(),
        () => this.#define(),
        () => this.#note("safe", () => db.defaultSafeIntegers(this.#oneIn(3)) === db),
        (sql = `${this.#pick(STATEMENTS)};\n${this.#pick(STATEMENTS)}`) =>
          this.#note(`exec ${sql}`, () => db.exec(sql) === db),
        (sql = this.#pick(PRAGMAS)) => this.#note(sql, () => db.pragma(sql, { simple: this.#oneIn(2) })),
      ])();
  }

  #useStatement(): void {
    const statements = this.#statements;
    const sql = this.#pick(STATEMENTS);
    this.#note(`prepare ${sql}`, () => {
      const { reader, readonly, source } = statements[statements.push(this.#db.prepare(sql)) - 1]!;
      return { reader, readonly, source, columns: reader && statements.at(-1)!.columns() };
    });
    if (statements.length === 0) return;
    const statement = this.#oneIn(3) ? this.#pick(statements) : statements.at(-1)!;
    const shape = this.#pick(["pluck", "expand", "raw", "safeIntegers"] as const);
    if (this.#oneIn(2))
      this.#note(`${shape} ${statement.source}`, () => statement[shape](!this.#oneIn(4)) === statement);
    let values = this.#valuesFor(statement.source);
    if (this.#oneIn(10)) this.#note("bind", () => statement.bind(...values.splice(0)) === statement);
    if (this.#oneIn(20)) values = [...values.slice(this.#random.below(2)), this.#pick([1, ...BAD_VALUES])];
    const method =
      statement.reader || this.#oneIn(20) ? this.#pick(["run", "get", "all", "iterate"] as const) : "run";
    this.#note(`${method} ${statement.source} ${inspect(values)}`, () =>
      method === "iterate" ? this.#iterate(statement, values) : statement[method](...values),
    );
  }

  #valuesFor(sql: string): unknown[] {
    const positional = [...sql.matchAll(/\?/g)].map(() => this.#pick(VALUES));
    const named = sql.includes("@") ? [{ x: this.#pick(VALUES), y: this.#pick(VALUES) }] : [];
    return this.#oneIn(3) ? [...named, positional] : [...positional, ...named];
  }

  #iterate(statement: SyncStatement, values: unknown[]): void {
    const db = this.#db;
    for (const row of statement.iterate(...values)) {
      this.#note("row", () => [row, statement.busy]);
      const meanwhile = [
        () => statement.get(),
        () => db.exec("DELETE FROM child"),
        () => db.close(),
        () => db.prepare("SELECT count(*) FROM t").get(),
      ];
      if (this.#oneIn(4)) this.#note("meanwhile", this.#pick<() => unknown>(meanwhile));
      if (this.#oneIn(6)) break;
    }
  }

  #transact(): void {
    const mode = this.#pick(["default", "deferred", "immediate", "exclusive"] as const);
    const work = (given: string) => {
      for (let left = this.#random.below(5); left > 0; left -= 1) this.#act();
      if (this.#oneIn(4)) throw new URIError("given up");
      return this.#oneIn(10) ? Promise.resolve() : given;
    };
    this.#note(mode, () => this.#db.transaction(work)[mode]("result"));
  }

  #define(): void {
    const db = this.#db;
    const options = {
      varargs: this.#hasVarargs,
      safeIntegers: this.#oneIn(2),
      deterministic: this.#oneIn(2),
    };
    const constant = this.#pick([...VALUES, ...BAD_VALUES]);
    const call = this.#pick<(value: unknown) => unknown>([
      (value) => value,
      (value) => inspect(value),
      (_) => constant,
      (value) => JSON.parse(String(value)),
      (_) => db.prepare("SELECT 1").get(),
    ]);
    const step = (all: unknown[], value: unknown) => void all.push(call(value));
    const inverse = this.#oneIn(3) ? undefined : (all: unknown[]) => all.slice(1);
    this.#note("function", () => db.function("f", options, call) === db);
    this.#note(
      "aggregate",
      () =>
        db.aggregate<unknown[]>("g", {
          ...options,
          start: () => [],
          step,
          inverse,
          result: (all) => inspect(all),
        }) === db,
    );
  }
}

for (let seed = SEED; seed < SEED + SEEDS; seed += 1)
  test(`connectSync behaves like better-sqlite3, with seed ${seed}`, async (t) => {
    const Real = createRequire(`${await ormPackages()}/`)("better-sqlite3");
    const database = openDatabase({ dataDir: ":memory:" });
    t.after(() => database.close());
    await database.ready();
    const expected = new Caller(seed, (options) => new Real(":memory:", options)).trace;
    const actual = new Caller(seed, database.connectSync).trace;
    for (const [i, line] of expected.entries()) {
      const before = expected.slice(Math.max(0, i - 3), i).join("\n");
      assert.ok(actual[i] === line, `after\n${before}\nreal: ${line}\nours: ${actual[i]}`);
    }
  });
