// Writes values and statements as SQL that any SQLite reads back.

import { printable } from "../../../base/printable.js";
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import { isComplete } from "./script.js";

export function literal(value: StoredValue): string {
  if (value === null) return "NULL";
  if (typeof value === "bigint") return String(value);
  if (typeof value === "number") return floatText(value);
  if (typeof value !== "string") return `X'${hexOf(value)}'`;
  return printable(value) === value ? `'${value.replaceAll("'", "''")}'` : textInHex(Buffer.from(value));
}

/** For text that a terminal would act on, or that a script cannot carry. */
export function textInHex(bytes: Uint8Array): string {
  return `CAST(X'${hexOf(bytes)}' AS TEXT)`;
}

/** Valid in SQL and in JSON, and never like an integer. */
export function floatText(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? "9e999" : "-9e999";
  if (Object.is(value, -0)) return "-0.0";
  return String(value).replace(/^-?\d+$/, "$&.0");
}

export function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

/** SQLite keeps a comment at the end of a view or an index, which would swallow the semicolon. */
export function terminated(sql: string): string {
  return sql + ([";", "\n;"].find((end) => isComplete(sql + end)) ?? "*/;");
}
