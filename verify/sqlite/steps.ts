// Random commands for a `Schema`, as data, so that a replica and SQLite alone can execute the same.
import type { SqlValue } from "../../src/sqlite/index.js";
import type { Dice } from "../dice.js";
import type { Schema } from "./schema.js";

export interface Statement {
  readonly sql: string;
  readonly values: readonly SqlValue[];
  /** Whether `values` are for `:p1`, `:p2` and so on. */
  readonly isNamed: boolean;
  /** The same with the values written into it, so that no driver has to pass them. */
  readonly literal: string;
  readonly method: "run" | "get" | "all";
}

/** `catches`: the command goes on if the step fails. */
export type Step = { readonly catches: boolean } & (
  | Statement
  /** A nested transaction, which may throw at its end. */
  | { readonly steps: readonly Step[]; readonly throws: boolean }
);

/** What executes steps. */
export interface Executor {
  execute(statement: Statement): unknown;
  transaction(run: () => unknown): unknown;
}

const ODD_VALUES: readonly SqlValue[] = [
  ...[null, true, 0.5, -0, 1e300, 2n ** 53n + 1n, -(2n ** 63n), "", "1", "it's", "ü😀", "A", "a"],
  ...[
    new Uint8Array(0),
    Uint8Array.of(0, 255),
    "2024-02-29",
    "2023-02-31 10:00:00",
    "2001-09-09T01:46:40.999Z",
  ],
];
/** A command travels as JSON, which turns -0 into 0. From version 3.55 on, SQLite stores these two differently. */
const COMMAND_VALUES = ODD_VALUES.map((value) => (Object.is(value, -0) ? 0 : value));
const CONFLICTS = ["", "", "", "OR IGNORE", "OR FAIL"];
const TIMES = ["date(v)", "datetime(v)", "unixepoch(v)", "strftime('%Y-%m', v)", "time(n, 'unixepoch')"];

export function drawSteps(dice: Dice, schema: Schema, depth = 0): Step[] {
  return Array.from({ length: 1 + dice.below(3) }, () => {
    const catches = dice.chance(0.4);
    if (depth < 2 && dice.chance(0.15))
      return { catches, steps: drawSteps(dice, schema, depth + 1), throws: dice.chance(0.4) };
    return { catches, ...drawStatement(dice, schema, dice.chance(0.85), COMMAND_VALUES) };
  });
}

export function drawStatement(dice: Dice, schema: Schema, writes: boolean, odd = ODD_VALUES): Statement {
  const values: SqlValue[] = [];
  /** NUL stands for the value until the style of parameters is drawn. */
  const given = (value: SqlValue): string => `\0${values.push(value)}\0`;
  const id = (): string => given(BigInt(1 + dice.below(6)));
  const parent = (): string => (dice.chance(0.45) ? given(null) : id());
  const number = (): string => given(dice.chance(0.1) ? null : dice.below(30));
  const any = (): string => given(dice.pick(odd));
  const { name } = dice.pick(schema.tables);
  const row = (): string =>
    `(${dice.chance(0.2) ? given(null) : id()}, ${parent()}, ${parent()}, ${number()}, ${any()})`;
  const into = `INTO ${name} (id, p, q, n, v) VALUES`;
  const conflict = dice.pick([...CONFLICTS, ...(schema.replaces ? ["OR REPLACE"] : [])]);
  const returning = dice.pick(["", " RETURNING id, v, typeof(v)"]);
  const writing = [
    ...Array.from({ length: 6 }, () => () => `INSERT ${conflict} ${into} ${row()}${returning}`),
    () => `INSERT ${conflict} ${into} ${row()}, ${row()}`,
    () => `INSERT ${into} ${row()} ON CONFLICT DO UPDATE SET v = excluded.v${returning}`,
    () => `UPDATE ${name} SET ${dice.pick(["p", "q", "id"])} = ${id()} WHERE id = ${id()}${returning}`,
    () => `UPDATE ${name} SET n = ${number()}, v = ${any()} WHERE id = ${id()}`,
    () => `UPDATE ${name} SET v = ${any()} WHERE id > ${id()}`,
    () => `DELETE FROM ${name} WHERE id ${dice.pick(["=", "=", ">"])} ${id()}${returning}`,
    () => `INSERT INTO words (text) VALUES (${any()})`,
    () => `DELETE FROM words WHERE rowid = ${id()}`,
    // No ids are left afterwards.
    () => `UPDATE sqlite_sequence SET seq = ${2n ** 63n - 1n} WHERE name = '${name}' AND seq = ${id()}`,
  ];
  const reading = [
    () => `SELECT id, v, ${dice.pick(TIMES)} FROM ${name} WHERE id >= ${id()} ORDER BY id`,
    () => `SELECT a.id, b.id, a.v FROM ${name} a JOIN t0 b ON b.id = a.p ORDER BY 1, 2`,
    () => `SELECT * FROM joined WHERE v IS NOT ${any()} ORDER BY 1, 2`,
    () => `SELECT rowid, text, bm25(words) FROM words(${given("any")}) ORDER BY rowid`,
    () => `SELECT typeof(${any()}), ${any()}`,
  ];
  const text = dice.pick(writes ? writing : reading)();
  const filled = (form: (n: number) => string): string =>
    text.replace(/\0(\d+)\0/g, (_, n) => form(Number(n)));
  const style = values.length === 0 ? "?" : dice.pick(["?", "?1", "both", ":name"]);
  const isNumbered = (n: number): boolean => style === "?1" || (style === "both" && n % 2 === 0);
  return {
    sql: filled((n) => (style === ":name" ? `:p${n}` : isNumbered(n) ? `?${n}` : "?")),
    values,
    isNamed: style === ":name",
    literal: filled((n) => literalOf(values[n - 1]!)),
    method: writes ? dice.pick(["run", "all"] as const) : dice.pick(["get", "all"] as const),
  };
}

export function literalOf(value: SqlValue): string {
  if (typeof value === "string") return `'${value.replaceAll("'", "''")}'`;
  if (typeof value === "boolean") return String(Number(value));
  if (typeof value === "number") return Object.is(value, -0) ? "-0.0" : value.toExponential();
  return value instanceof Uint8Array ? `x'${Buffer.from(value).toString("hex")}'` : String(value);
}

/** Returns what each step gave, as text. */
export function runSteps(executor: Executor, steps: readonly Step[]): string[] {
  return steps.map((step) => {
    try {
      if (!("steps" in step)) return textOf(executor.execute(step));
      return String(
        executor.transaction(() => {
          const results = runSteps(executor, step.steps);
          if (step.throws) throw new Error(`undone: ${results}`);
          return results;
        }),
      );
    } catch (error) {
      // After this error SQLite alone may have ended its transaction.
      if (!step.catches || /is full/.test(String(error))) throw error;
      return `caught: ${(error as Error).message}`;
    }
  });
}

export function textOf(result: unknown): string {
  if (Array.isArray(result)) return `[${result.map(textOf).join()}]`;
  if (result instanceof Uint8Array) return literalOf(result);
  return typeof result === "bigint" ? `${result}n` : String(JSON.stringify(result));
}
