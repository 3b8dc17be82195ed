// Runs a statement so that every driver, in every version that we accept, gives the same result as SQLite itself.

import type { Connection, RowForm } from "../shared/native/connection.js";
import { withAddress } from "../shared/native/exact-values.js";
import type { Examined } from "../shared/text/examine.js";
import type { Method } from "./sql-database.js";

export function runStatement(
  connection: Connection,
  { sql, numbered }: Examined,
  method: Exclude<Method, "exec">,
  given: readonly unknown[],
  form?: RowForm,
): unknown {
  const parameters = parametersOf(
    given,
    numbered !== null && connection.takesNumbersForNames ? numbered : null,
  );
  if (method === "run" || !connection.isBetterSqlite)
    return connection.use(sql, form, parameters, (statement) => statement[method](...parameters));
  // Without bigints, better-sqlite3 would round large integers.
  const found = connection.use(sql, { bigints: true, arrays: form?.arrays }, parameters, (statement) => {
    if (statement.reader !== false) return statement[method](...parameters);
    statement.run(...parameters);
    return method === "all" ? [] : undefined;
  });
  if (form?.bigints !== true && found !== undefined)
    for (const row of method === "all" ? (found as object[]) : [found])
      toNumbers(row as Record<string, unknown>);
  return found;
}

function parametersOf(given: readonly unknown[], numbered: Examined["numbered"]): readonly unknown[] {
  const values = given.map(withAddress);
  if (isNamed(values[0])) {
    values[0] = Object.fromEntries(
      Object.entries(values[0]).map(([name, value]) => [name, withAddress(value)]),
    );
    return values;
  }
  if (numbered === null) return values;
  const named = values.flatMap((value, i) => (numbered[i] === true ? [[i + 1, value]] : []));
  return [Object.fromEntries(named), ...values.filter((_, i) => numbered[i] !== true)];
}

function isNamed(value: unknown): value is object {
  return typeof value === "object" && value !== null && !ArrayBuffer.isView(value);
}

function toNumbers(row: Record<string, unknown>): void {
  for (const [name, value] of Object.entries(row)) {
    if (typeof value !== "bigint") continue;
    row[name] = Number(value);
    if (!Number.isSafeInteger(row[name]))
      throw new RangeError(
        `${value} is too large for a number: prepare the statement with { bigints: true }`,
      );
  }
}
