// Makes rows in the forms of better-sqlite3.
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import type { Execution } from "../../engine/connection.js";
import type { Prepared } from "../../engine/prepared.js";
import { shownOf } from "./values.js";

export interface RowForm {
  shape: "object" | "pluck" | "expand" | "raw";
  hasSafeIntegers: boolean;
}

/** The row at which the statement stands. */
export function rowOf(prepared: Prepared, { shape, hasSafeIntegers }: RowForm): unknown {
  if (shape === "pluck") return valueAt(prepared, 0, hasSafeIntegers);
  const { columns } = prepared;
  if (shape === "raw") return columns.map((_, i) => valueAt(prepared, i, hasSafeIntegers));
  const row: Record<string, unknown> = {};
  for (let i = 0; i < columns.length; i += 1) {
    const owner = shape === "expand" ? partOf(row, prepared.originOf(i).table ?? "$") : row;
    setField(owner, columns[i]!.name, valueAt(prepared, i, hasSafeIntegers));
  }
  return row;
}

function valueAt(prepared: Prepared, column: number, hasSafeIntegers: boolean): unknown {
  return shownOf(prepared.value(column, hasSafeIntegers), hasSafeIntegers);
}

function partOf(row: Record<string, unknown>, table: string): Record<string, unknown> {
  if (!Object.hasOwn(row, table)) setField(row, table, {});
  return row[table] as Record<string, unknown>;
}

/** A name from SQL is only a name, even if it is that of the prototype. */
function setField(row: Record<string, unknown>, name: string, value: unknown): void {
  if (name === "__proto__")
    Object.defineProperty(row, name, { value, enumerable: true, writable: true, configurable: true });
  else row[name] = value;
}

/** One call of a statement. */
export class RowTaker implements Execution {
  readonly #values: readonly StoredValue[];
  readonly #form: RowForm;
  readonly #maxRows: number;
  rows: unknown[] = [];

  constructor(values: readonly StoredValue[], form: RowForm, maxRows: number) {
    this.#values = values;
    this.#form = form;
    this.#maxRows = maxRows;
  }

  bind(prepared: Prepared): void {
    if (this.rows.length > 0) this.rows = [];
    prepared.bind(this.#values);
  }

  /** A write always runs to its end. */
  collect(prepared: Prepared): void {
    const { rows } = this;
    while (prepared.step()) {
      if (rows.length < this.#maxRows) rows.push(rowOf(prepared, this.#form));
      if (rows.length === this.#maxRows && prepared.isReadOnly) return;
    }
  }
}
