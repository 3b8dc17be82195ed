// The class `Statement` of better-sqlite3. It keeps only its SQL, and so outlives the SQLite connection beneath (Y4).
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import type { Prepared } from "../../engine/prepared.js";
import {
  foreignKeysSetBy,
  isControl,
  isDeferredBegin,
  type SqlText,
  sqlTextOf,
} from "../../engine/statement-kind.js";
import type { SyncColumn, SyncDatabase, SyncRunResult, SyncStatement } from "./api.js";
import type { Link } from "./link.js";
import { RowIterator, type RowSource } from "./row-iterator.js";
import { type RowForm, RowTaker, rowOf } from "./rows.js";
import { Binder, switchOf } from "./values.js";

interface Facts {
  readonly names: readonly (string | null)[];
  readonly hasRows: boolean;
  readonly isReadOnly: boolean;
}

function factsOf({ parameters, columns, isReadOnly }: Prepared): Facts {
  return { names: parameters.names, hasRows: columns.length > 0, isReadOnly };
}

function* failingAfter(rows: readonly unknown[], error: unknown): Generator<unknown, undefined> {
  yield* rows;
  throw error;
}

export class Statement implements SyncStatement {
  readonly #link: Link;
  readonly #text: SqlText;
  readonly #binder: Binder;
  readonly #form: RowForm;
  #bound: readonly StoredValue[] | null = null;
  #isBusy = false;
  readonly reader: boolean;
  readonly readonly: boolean;
  readonly source: string;
  readonly database: SyncDatabase;

  constructor(database: SyncDatabase, link: Link, sql: string) {
    const text = sqlTextOf(sql);
    const { kind } = text;
    link.checkFree();
    // ROLLBACK and the switch for foreign keys must work without a majority too.
    const facts =
      isControl(kind) || (kind === "pragma" && foreignKeysSetBy(sql) !== null)
        ? { names: [], hasRows: false, isReadOnly: kind !== "begin" || isDeferredBegin(sql) }
        : link.run(link.session.inspect(sql, factsOf, true));
    this.#link = link;
    this.#text = text;
    this.#binder = new Binder(facts.names);
    this.#form = { shape: "object", hasSafeIntegers: link.hasSafeIntegers };
    this.reader = facts.hasRows;
    this.readonly = facts.isReadOnly;
    this.source = sql;
    this.database = database;
  }

  get busy(): boolean {
    return this.#isBusy;
  }

  run(...given: unknown[]): SyncRunResult {
    this.#checkFree();
    this.#link.checkMayWrite();
    this.#execute(given, 0);
    const { changes, rowid } = this.#link.session.runner;
    return { changes, lastInsertRowid: this.#form.hasSafeIntegers ? rowid : Number(rowid) };
  }

  get(...given: unknown[]): unknown {
    this.#checkMayRead();
    return this.#execute(given, 1)[0];
  }

  all(...given: unknown[]): unknown[] {
    this.#checkMayRead();
    return this.#execute(given, Number.POSITIVE_INFINITY);
  }

  iterate(...given: unknown[]): IterableIterator<unknown> {
    const link = this.#link;
    this.#checkMayRead();
    const isLazy = this.readonly && this.#text.kind === "read";
    const source = isLazy ? this.#openCursor(given) : this.#readAhead(given);
    this.#isBusy = true;
    link.iterators += 1;
    return new RowIterator(this, link, source, () => {
      this.#isBusy = false;
      link.iterators -= 1;
    });
  }

  pluck(isOn?: boolean): this {
    return this.#setShape("pluck", isOn);
  }

  expand(isOn?: boolean): this {
    return this.#setShape("expand", isOn);
  }

  raw(isOn?: boolean): this {
    return this.#setShape("raw", isOn);
  }

  safeIntegers(isOn?: boolean): this {
    this.#checkFree();
    this.#form.hasSafeIntegers = switchOf(isOn);
    return this;
  }

  bind(...given: unknown[]): this {
    if (this.#bound !== null)
      throw new TypeError("The bind() method can only be invoked once per statement object");
    this.#checkFree();
    // The caller may reuse its buffers.
    this.#bound = this.#binder
      .valuesOf(given)
      .map((value) => (value instanceof Uint8Array ? value.slice() : value));
    return this;
  }

  columns(): SyncColumn[] {
    const link = this.#link;
    this.#checkReader("columns");
    return link.run(
      link.session.inspect(this.source, (prepared) =>
        prepared.columns.map(({ name, type }, i) => ({ name, ...prepared.originOf(i), type })),
      ),
    );
  }

  toString(): string {
    return this.#withValues(this.#link.isOpen ? (this.#bound ?? []) : []);
  }

  #execute(given: readonly unknown[], maxRows: number): unknown[] {
    const link = this.#link;
    const taker = new RowTaker(this.#begin(given), this.#form, maxRows);
    link.run(link.session.execute(this.#text, taker));
    return taker.rows;
  }

  /** An error comes in the place of the row at which it has happened. A failed write has no rows to show. */
  #readAhead(given: readonly unknown[]): RowSource {
    const link = this.#link;
    const taker = new RowTaker(this.#begin(given), this.#form, Number.POSITIVE_INFINITY);
    try {
      link.run(link.session.execute(this.#text, taker));
      return taker.rows.values();
    } catch (error) {
      if (!this.readonly) throw error;
      return failingAfter(taker.rows, error);
    }
  }

  #openCursor(given: readonly unknown[]): RowSource {
    const link = this.#link;
    const values = this.#begin(given);
    return link.run(
      link.session.openCursor({
        sql: this.source,
        bind: (prepared) => prepared.bind(values),
        rowOf: (prepared) => rowOf(prepared, this.#form),
      }),
    );
  }

  /** Returns the values of a call, after `verbose` has seen them. */
  #begin(given: readonly unknown[]): readonly StoredValue[] {
    if (this.#bound !== null && given.length > 0)
      throw new TypeError("This statement already has bound parameters");
    const values = this.#bound ?? this.#binder.valuesOf(given);
    if (this.#link.verbose !== null) this.#link.log(this.#withValues(values));
    return values;
  }

  #withValues(values: readonly StoredValue[]): string {
    const link = this.#link;
    return values.length === 0
      ? this.source
      : link.run(link.session.inspect(this.source, (prepared) => prepared.textWith(values), true));
  }

  #setShape(shape: RowForm["shape"], isOn: boolean | undefined): this {
    this.#checkReader(shape);
    this.#checkFree();
    if (switchOf(isOn)) this.#form.shape = shape;
    else if (this.#form.shape === shape) this.#form.shape = "object";
    return this;
  }

  #checkReader(method: string): void {
    if (!this.reader) throw new TypeError(`The ${method}() method is only for statements that return data`);
  }

  #checkMayRead(): void {
    if (!this.reader) throw new TypeError("This statement does not return data. Use run() instead");
    this.#checkFree();
  }

  #checkFree(): void {
    this.#link.checkFree();
    if (this.#isBusy) throw new TypeError("This statement is busy executing a query");
  }
}
