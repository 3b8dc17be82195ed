// Rows of the backup in a temporary table of the live database, each with its verdict. Filling it takes no lock, and
// SQLite itself compares the rows. A statement handles one page of them, so that none runs into the time limit.
import { quoted } from "../../../sql/text/quoted.js";
import type { Rows } from "../../sql/shell/answers.js";
import { literal } from "../../sql/shell/literals.js";
import { type Group, VERDICTS, type Verdict } from "../report.js";
import type { Match } from "./catalog.js";
import { collated, fromLiteral, haveSameKey, imageOf, inMain } from "./expressions.js";
import { RowCounts } from "./row-counts.js";
import type { Findings, Page, Span } from "./selection.js";
import type { Session } from "./session.js";

/** The aliases of a staged row and of its live counterpart. */
export const STAGED = "_synod_staged";
export const LIVE = "_synod_live";

export const NUMBER = "_synod_number";
export const ROWID = "_synod_rowid";
export const VERDICT = "_synod_verdict";
/** The image of the live row at the comparison, or NULL if there was none. */
export const SEEN = "_synod_seen";
const COPY = "_synod_copy";
const CAUSE = "_synod_cause";

export const IS_WRITTEN = `${VERDICT} IN ('insert', 'overwrite')`;

/** What may be done with staged rows. A `parent` is only there to decide about the rows that refer to it. */
export type Role = "insert" | "overwrite" | "parent";

const STATEMENTS_PER_REQUEST = 32;
const MAX_LISTED_LENGTH = 100;

export class StagingTable {
  readonly match: Match;
  readonly name: string;
  readonly #session: Session;
  /** Only for a live table without a key. */
  readonly #counts: RowCounts | null;
  /** The pages that have rows which are missing or differ. */
  readonly #spans: Span[] = [];
  readonly #parentSpans: Span[] = [];
  #equalRows = 0;

  constructor(session: Session, match: Match, id: number) {
    this.match = match;
    this.name = `_synod_staging_${id}`;
    this.#session = session;
    this.#counts = match.key === null && !match.isDropped ? new RowCounts(session, match, id) : null;
  }

  /** Each of `indexes` is a list of columns by which rows will be looked up. */
  async create(indexes: ReadonlySet<string>): Promise<void> {
    const columns = this.match.shared.map(({ name, type, collation }) =>
      collated({ sql: `${quoted(name)} ${quoted(type)}`, collation }),
    );
    await this.#session.run([
      `CREATE TABLE temp.${this.name}
        (${NUMBER} INTEGER PRIMARY KEY, ${[VERDICT, CAUSE, COPY, ROWID, ...columns, SEEN]})`,
      ...[...indexes].map((terms, i) => `CREATE INDEX temp.${this.name}_${i} ON ${this.name} (${terms})`),
    ]);
    await this.#counts?.create();
  }

  /** Compares the rows, and keeps those that matter. */
  async *add(pages: AsyncIterable<Page>, role: Role): AsyncIterable<Findings> {
    const { shared, stored } = this.match;
    const columns = [NUMBER, COPY, ROWID, ...shared.map(({ name }) => quoted(name))];
    const values = columns.map((_, i) => fromLiteral(`column${i + 1}`));
    const uncounted: Span[] = [];
    for await (const { tuples, floats, ...span } of pages) {
      await this.#session.run([
        {
          sql: `INSERT INTO temp.${this.name} (${columns}) SELECT ${values} FROM (VALUES ${tuples})`,
          floats,
        },
      ]);
      if (this.#counts === null) yield await this.#compare(span, role);
      else {
        await this.#counts.track(
          `SELECT ${imageOf(STAGED, stored)} FROM ${this.aliased} WHERE ${within(span)}`,
        );
        uncounted.push(span);
      }
    }
    await this.#counts?.refresh();
    for (const span of uncounted) yield await this.#compare(span, role);
  }

  get aliased(): string {
    return `temp.${this.name} AS ${STAGED}`;
  }

  get #liveImage(): string {
    const { table, isDropped, key, stored } = this.match;
    if (isDropped) return "NULL";
    if (this.#counts !== null) return this.#counts.imageIfPresent(imageOf(STAGED, stored), COPY);
    return `(SELECT ${imageOf(LIVE, stored)} FROM ${inMain(table)} AS ${LIVE}
        WHERE ${haveSameKey(LIVE, STAGED, key!)})`;
  }

  async #compare(span: Span, role: Role): Promise<Findings> {
    const ifMissing: Verdict = role === "parent" ? "differs" : "insert";
    const ifDifferent: Verdict = role === "overwrite" ? "overwrite" : "differs";
    const inPage = within(span);
    const [, , dropped, kept] = await this.#session.run([
      `UPDATE ${this.aliased} SET ${SEEN} = ${this.#liveImage} WHERE ${inPage}`,
      `UPDATE ${this.aliased} SET ${VERDICT} = CASE WHEN ${SEEN} IS NULL THEN '${ifMissing}'
        WHEN ${SEEN} = ${imageOf(STAGED, this.match.stored)} THEN 'equal' ELSE '${ifDifferent}' END WHERE ${inPage}`,
      `DELETE FROM ${this.aliased} WHERE ${inPage} AND ${VERDICT} = 'equal' AND ${Number(role !== "parent")}`,
      `SELECT count(*), json_group_array(${NUMBER}) FILTER (WHERE ${SEEN} IS NULL),
        json_group_array(${NUMBER}) FILTER (WHERE ${SEEN} NOT NULL) FROM ${this.aliased} WHERE ${inPage}`,
    ]);
    const [count, missing, differing] = kept!.rows[0] as [bigint, string, string];
    this.#equalRows += dropped!.changes;
    if (count > 0n) (role === "parent" ? this.#parentSpans : this.#spans).push(span);
    return { missing, differing };
  }

  /** Finds the rows whose live counterpart is no longer as it was compared, and resolves with their number. */
  async markChanged(): Promise<number> {
    const spans = [...this.#spans, ...this.#parentSpans];
    if (spans.length > 0) await this.#counts?.refresh();
    const marking = (inPage: string): string => `UPDATE ${this.aliased} SET ${VERDICT} = 'changed'
      WHERE ${inPage} AND (${IS_WRITTEN} OR ${VERDICT} = 'equal') AND ${SEEN} IS NOT ${this.#liveImage}`;
    return changesIn(await this.forEachPage(marking, spans));
  }

  /** Whether a table without a key lacks rows that were inserted, so that a second run would insert them again. */
  async lacksInserted(): Promise<boolean> {
    if (this.#counts === null) return false;
    await this.#counts.refresh();
    const pages = await this.forEachPage(
      (inPage) => `SELECT 1 FROM ${this.aliased}
      WHERE ${inPage} AND ${VERDICT} = 'insert' AND ${this.#liveImage} IS NULL LIMIT 1`,
    );
    return pages.some(({ rows }) => rows.length > 0);
  }

  /** A span for each row that meets the condition. */
  async singleRows(condition: string, order: readonly string[]): Promise<Span[]> {
    const rows = await this.#session.rows<[bigint]>(
      `SELECT ${NUMBER} FROM ${this.aliased} WHERE ${condition} ORDER BY ${order}`,
    );
    return rows.map(([number]) => ({ first: Number(number), last: Number(number) }));
  }

  /** Keeps the rows that meet the condition from being written, and resolves with their number. */
  exclude(verdict: Verdict, cause: string, condition: string): Promise<number> {
    return this.change(
      (inPage) => `UPDATE ${this.aliased} SET ${VERDICT} = '${verdict}', ${CAUSE} = ${literal(cause)}
      WHERE ${inPage} AND ${IS_WRITTEN} AND ${condition}`,
    );
  }

  /** Like `forEachPage`, but resolves with the number of changed rows. */
  async change(statement: (inPage: string) => string, spans?: readonly Span[]): Promise<number> {
    return changesIn(await this.forEachPage(statement, spans));
  }

  /** `inPage` is a condition on the staged row. */
  async forEachPage(
    statement: (inPage: string) => string,
    spans: readonly Span[] = this.#spans,
  ): Promise<Rows[]> {
    const results: Rows[] = [];
    for (let i = 0; i < spans.length; i += STATEMENTS_PER_REQUEST) {
      const statements = spans.slice(i, i + STATEMENTS_PER_REQUEST).map((span) => statement(within(span)));
      results.push(...(await this.#session.run(statements)));
    }
    return results;
  }

  async groups(maxListed: number): Promise<Group[]> {
    const place = this.match.table.name;
    const groups = new Map<string, Group>();
    if (this.#equalRows > 0)
      groups.set("", { place, verdict: "equal", cause: "", count: this.#equalRows, listed: [] });
    const tallies = await this.forEachPage(
      (inPage) => `SELECT ${VERDICT}, ${CAUSE}, count(*) FROM ${this.aliased} WHERE ${inPage} GROUP BY 1, 2`,
    );
    for (const [page, { rows }] of tallies.entries()) {
      for (const [verdict, cause, more] of rows as [Verdict, string | null, bigint][]) {
        const inGroup = `${VERDICT} = '${verdict}' AND ${CAUSE} IS ${literal(cause)}`;
        const { count = 0, listed = [] } = groups.get(inGroup) ?? {};
        const keys = await this.#keys(
          `${within(this.#spans[page]!)} AND ${inGroup}`,
          maxListed - listed.length,
        );
        groups.set(inGroup, {
          place,
          verdict,
          cause: cause ?? "",
          count: count + Number(more),
          listed: [...listed, ...keys],
        });
      }
    }
    return [...groups.values()].sort((a, b) => VERDICTS.indexOf(a.verdict) - VERDICTS.indexOf(b.verdict));
  }

  async #keys(condition: string, limit: number): Promise<string[]> {
    if (limit === 0) return [];
    const { key, shared } = this.match;
    const parts = shared
      .filter(({ name }) => key?.some(({ sql }) => sql === quoted(name)) ?? true)
      .map(({ name }) => `${literal(`${name} = `)} || quote(${quoted(name)})`);
    const rows = await this.#session.rows<[string]>(
      `SELECT substr(concat_ws(', ', ${parts}), 1, ${MAX_LISTED_LENGTH + 1}) FROM ${this.aliased}
      WHERE ${condition} ORDER BY ${NUMBER} LIMIT ${limit}`,
    );
    return rows.map(([text]) =>
      text.length > MAX_LISTED_LENGTH ? `${text.slice(0, MAX_LISTED_LENGTH)}...` : text,
    );
  }
}

function within({ first, last }: Span): string {
  return `${STAGED}.${NUMBER} BETWEEN ${first} AND ${last}`;
}

function changesIn(results: readonly Rows[]): number {
  return results.reduce((sum, { changes }) => sum + changes, 0);
}
