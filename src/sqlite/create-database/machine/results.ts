// Runs one statement on a connection, and collects what its client gets.

import { createHash } from "node:crypto";
import {
  answerTooBig,
  bytesOf,
  type Column,
  NO_RESULT,
  type Outcome,
  type Result,
  type Row,
  VALUE_BYTES,
} from "../../../sql/queries/results.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import type { Connection } from "../../shared/native/connection.js";
import type { DriverStatement } from "../../shared/native/driver.js";
import { withAddress, withExactRowid } from "../../shared/native/exact-values.js";
import type { Step } from "./entry.js";

const FORM = { bigints: true, arrays: true };
const LONGEST_FINGERPRINT = 100;
const PRAGMA = /^PRAGMA\b/i;

/** Never stale, because a schema change discards all prepared statements. */
const columnsByStatement = new WeakMap<DriverStatement, readonly Column[]>();

/** Compiles a statement, or throws the driver's error. */
export function columnsOf(connection: Connection, sql: string): readonly Column[] {
  return using(connection, sql, [], columnsIn);
}

function using<T>(
  connection: Connection,
  sql: string,
  values: Row,
  use: (statement: DriverStatement) => T,
): T {
  // SQLite answers many pragmas while it compiles them.
  return PRAGMA.test(sql) ? connection.useOnce(sql, FORM, use) : connection.use(sql, FORM, values, use);
}

function columnsIn(statement: DriverStatement): readonly Column[] {
  let columns = columnsByStatement.get(statement);
  if (columns === undefined) {
    columns = statement.reader === false ? [] : statement.columns().map(({ name, type }) => ({ name, type }));
    columnsByStatement.set(statement, columns);
  }
  return columns;
}

/**
 * Throws the driver's error, and calls `onCompiled` if that comes later. A read ends after `mostBytes`; a write always
 * runs to its end, as it will on the other replicas, but then lacks rows.
 */
export function resultOf(
  connection: Connection,
  step: Step,
  mostBytes: number,
  onCompiled: () => void,
): Result {
  const values = step.values.map(withAddress) as Row;
  return using(connection, step.sql, values, (statement) => {
    onCompiled();
    const columns = columnsIn(statement);
    if (columns.length === 0) {
      const ran = statement.run(...values);
      if (step.kind !== "rows") return NO_RESULT;
      const { changes, lastInsertRowid } =
        typeof ran.lastInsertRowid === "number" ? withExactRowid(connection, ran) : ran;
      return { ...NO_RESULT, changes: Number(changes), rowid: BigInt(lastInsertRowid) };
    }
    const rows: Row[] = [];
    let bytes = 0;
    for (const { name, type } of columns) bytes += VALUE_BYTES + name.length + (type?.length ?? 0);
    try {
      for (const row of statement.iterate(...values) as Iterable<Row>) {
        bytes += bytesOf(row);
        if (bytes <= mostBytes) rows.push(row);
        else if (step.kind === "read") break;
      }
    } catch (error) {
      // `node:sqlite` would throw the same error again when the statement is used next.
      connection.forgetStatement(step.sql, FORM);
      throw error;
    }
    if (bytes > mostBytes && step.kind === "read") throw answerTooBig();
    if (step.kind !== "rows") return { columns, rows, bytes, changes: 0, rowid: null };
    const [changes, rowid] = connection
      .statement("SELECT changes(), last_insert_rowid()", FORM)
      .get() as bigint[];
    return { columns, rows, bytes, changes: Number(changes), rowid: rowid! };
  });
}

/** A short text that differs if a client could tell the outcomes apart. */
export function fingerprintOf(outcome: Outcome): string {
  if (outcome instanceof SqlError) return `${outcome.rawCode} ${outcome.message}`;
  const { columns, rows, changes, rowid } = outcome;
  let text = `=${changes} ${rowid} ${columns.length === 0 ? "" : JSON.stringify(columns)}`;
  for (const row of rows) for (const value of row) text += valueText(value);
  return text.length <= LONGEST_FINGERPRINT ? text : createHash("sha256").update(text).digest("base64");
}

function valueText(value: StoredValue): string {
  if (typeof value === "string") return `t${value.length} ${value}`;
  if (value === null || typeof value !== "object") return `${typeof value} ${value};`;
  return `b${Buffer.from(value.buffer, value.byteOffset, value.length).toString("base64")};`;
}
