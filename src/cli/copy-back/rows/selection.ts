// The rows of one table of the backup that are to be compared. They are numbered in a temporary table there, so that
// none is kept in memory.
import { quoted } from "../../../sql/text/quoted.js";
import { ShellError } from "../../sql/shell/answers.js";
import { floatText } from "../../sql/shell/literals.js";
import type { Match } from "./catalog.js";
import { asLiteral, collated, imageOf, inMain, valuesOf } from "./expressions.js";
import type { Session } from "./session.js";
import type { Term } from "./tables.js";

/** The rows with these numbers, and those in between. */
export interface Span {
  readonly first: number;
  readonly last: number;
}

export interface Page extends Span {
  /** For VALUES. Each has its number, its position among identical rows, its rowid, and the shared columns. */
  readonly tuples: readonly string[];
  /** These travel as parameters, because SQLite may round a literal differently. */
  readonly floats: readonly number[];
}

/** Row numbers, as JSON arrays. */
export interface Findings {
  readonly missing: string;
  readonly differing: string;
}

const PAGE_ROWS = 2048;
const PAGE_BYTES = 1 << 20;
const MAX_PARAMETERS = 32_000;

export class Selection {
  readonly #session: Session;
  readonly #match: Match;
  readonly #name: string;
  /** It finds a row in the backup. */
  readonly #locator: readonly Term[];
  readonly #locatorColumns: readonly string[];
  #last = 0;

  constructor(session: Session, match: Match, id: number) {
    const { rowid } = match.old;
    this.#session = session;
    this.#match = match;
    this.#name = `temp._synod_selection_${id}`;
    this.#locator = rowid === null ? match.key! : [{ sql: quoted(rowid), collation: "binary" }];
    this.#locatorColumns = this.#locator.map((_, i) => `key${i}`);
  }

  async create(): Promise<void> {
    const keys = this.#locatorColumns;
    await this.#session.run([
      `CREATE TABLE ${this.#name} (number INTEGER PRIMARY KEY AUTOINCREMENT, finding, copy, ${keys}, UNIQUE (${keys}))`,
    ]);
  }

  /** Adds the rows that meet the condition and are not selected yet. Resolves with null if there are none. */
  async add(condition: string): Promise<Span | null> {
    const { old, key, stored } = this.#match;
    const copy = key === null ? `row_number() OVER (PARTITION BY ${imageOf(quoted(old.name), stored)})` : "1";
    const [added, end] = await this.#session.run([
      `INSERT OR IGNORE INTO ${this.#name} (copy, ${this.#locatorColumns})
      SELECT ${copy}, ${this.#locator.map(({ sql }) => sql)} FROM ${inMain(old)} WHERE (${condition}\n)
      ORDER BY ${this.#locator.map(collated)}`,
      `SELECT max(number) FROM ${this.#name}`,
    ]);
    if (added!.changes === 0) return null;
    const first = this.#last + 1;
    this.#last = Number(end!.rows[0]![0]);
    return { first, last: this.#last };
  }

  /** A query for `values` of the selected rows, which it calls `old`. */
  #query(values: readonly string[], condition: string): string {
    const joins = this.#locator.map((term, i) => `old.${collated(term)} = +selected.key${i}`);
    return `SELECT ${values} FROM ${this.#name} AS selected CROSS JOIN ${inMain(this.#match.old)} AS old
      WHERE ${joins.join(" AND ")} AND ${condition}`;
  }

  /** A query for `values` of the rows, called `old`, that the live database lacks, or also of those that differ. */
  lost(values: readonly string[], { first, last }: Span, withDiffering: boolean): string {
    const finding = withDiffering ? "NOT NULL" : "= 'missing'";
    return this.#query(
      values,
      `selected.number BETWEEN ${first} AND ${last} AND selected.finding ${finding}`,
    );
  }

  async record({ missing, differing }: Findings): Promise<void> {
    const marking = (finding: string, numbers: string): string =>
      `UPDATE ${this.#name} SET finding = '${finding}' WHERE number IN (SELECT value FROM json_each('${numbers}'))`;
    await this.#session.run([marking("missing", missing), marking("differing", differing)]);
  }

  /** Afterwards they can be added again. */
  async forgetEqualRows(): Promise<void> {
    await this.#session.run([`DELETE FROM ${this.#name} WHERE finding IS NULL`]);
  }

  async *pages(span: Span, pageRows: number = PAGE_ROWS): AsyncIterable<Page> {
    const { old, shared } = this.#match;
    const rowid = old.rowid === null ? "NULL" : `old.${quoted(old.rowid)}`;
    const values = [
      "selected.number",
      `selected.copy || ',' || quote(${rowid})`,
      ...valuesOf("old", shared).map(asLiteral),
    ];
    const maxRows = Math.min(pageRows, Math.floor(MAX_PARAMETERS / shared.length));
    let limit = Math.min(maxRows, 16);
    for (let { first } = span; first <= span.last;) {
      const query = `${this.#query(values, `selected.number >= ${first}`)} ORDER BY selected.number LIMIT ${limit}`;
      const rows = await this.#session.rows<LiteralRow>(query).catch((error: unknown) => {
        if (error instanceof ShellError && error.code === "SQLITE_TOOBIG" && limit > 1) return null;
        throw error;
      });
      if (rows === null) {
        limit = Math.ceil(limit / 8);
        continue;
      }
      const page = firstPageOf(rows);
      yield page;
      first = page.last + 1;
      limit = Math.min(maxRows, Math.ceil(page.tuples.length * 1.25));
    }
  }
}

type LiteralRow = [number: bigint, ...literalsAndFloats: (string | number)[]];

function firstPageOf(rows: readonly LiteralRow[]): Page {
  const tuples: string[] = [];
  const floats: number[] = [];
  let bytes = 0;
  for (const row of rows) {
    const tuple = `(${row.map(sqlOf)})`;
    bytes += tuple.length;
    if (bytes > PAGE_BYTES && tuples.length > 0) break;
    tuples.push(tuple);
    floats.push(...(row.filter(isParameter) as number[]));
  }
  return { first: Number(rows[0]![0]), last: Number(rows[tuples.length - 1]![0]), tuples, floats };
}

function sqlOf(value: LiteralRow[number]): string {
  if (typeof value !== "number") return String(value);
  return isParameter(value) ? "?" : floatText(value);
}

/** JSON has neither infinity nor a negative zero. */
function isParameter(value: unknown): boolean {
  return Number.isFinite(value) && value !== 0;
}
