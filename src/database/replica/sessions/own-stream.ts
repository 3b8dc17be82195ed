// A stream of Hrana with a session of its own. Most clients close their stream after each call, where a local file
// would keep its connection. Rule: a call that only sets something up for the next one is refused.
import type { Query, StreamSession, WholeTransaction } from "../../../sql/hrana/backend.js";
import type { Description } from "../../../sql/hrana/responses.js";
import { transactionWouldEnd } from "../../../sql/hrana/unfinished.js";
import type { Outcome } from "../../../sql/queries/results.js";
import { refused, type SqlError } from "../../../sql/queries/sql-error.js";
import { firstTokens, meansOn, unquoted } from "../../engine/sql-text.js";
import { isControl, kindOf } from "../../engine/statement-kind.js";
import { encodeValues } from "../../engine/stream-values.js";
import { runScript } from "./script.js";
import type { Session } from "./session.js";

/** A snapshot keeps nobody waiting. It ends at all only because HTTP does not tell that its client has died. */
export const LONG_SILENCE_MS = 3_600_000;
/** Without these, later statements would store or find other rows. */
const DECISIVE_PRAGMAS = [
  "case_sensitive_like",
  "foreign_keys",
  "ignore_check_constraints",
  "legacy_alter_table",
  "query_only",
  "recursive_triggers",
];

export class OwnStream implements StreamSession {
  protected readonly session: Session;
  /** The current pipeline has set these decisive pragmas, and no statement has used them yet. */
  #unusedPragmas: string[] = [];
  /** The pipeline's last statement, pragmas aside, was one to create a temporary object outside a transaction. */
  #hasUnusedTemporary = false;
  onBegin: () => void = () => {};

  constructor(session: Session) {
    this.session = session;
  }

  get isAutocommit(): boolean {
    return this.session.isAutocommit;
  }

  get hasLock(): boolean {
    return this.session.hasTurn;
  }

  get idleState(): string | null {
    const { isAutocommit, hasTemporaryObjects, values } = this.session;
    return isAutocommit && !hasTemporaryObjects ? encodeValues(values) : null;
  }

  get extraSilenceMs(): number {
    return this.session.isInReadOnlyTransaction ? LONG_SILENCE_MS : 0;
  }

  beginPipeline(): void {
    this.session.beginPipeline();
    this.#unusedPragmas = [];
    this.#hasUnusedTemporary = false;
  }

  unfinished(): SqlError | null {
    if (!this.isAutocommit) return transactionWouldEnd();
    const [pragma] = this.#unusedPragmas;
    return pragma === undefined && !this.#hasUnusedTemporary ? null : wouldEnd(pragma);
  }

  kindOf(sql: string): string {
    const kind = kindOf(sql);
    return kind === "beginReadOnly" ? "begin" : kind;
  }

  async execute(query: Query, mostBytes: number): Promise<Outcome> {
    return (await this.#runSome([query], mostBytes)).at(-1)!;
  }

  script(script: string): Iterable<Promise<Outcome>> {
    return runScript(script, this.session, (queries) => this.#runSome(queries, 0));
  }

  whole(begin: string, queries: readonly Query[], isLast: boolean): WholeTransaction | null {
    if (queries.some(({ sql }) => isControl(kindOf(sql)))) return null;
    const mode = kindOf(begin) === "beginReadOnly" ? "readOnly" : "ordinary";
    return async (mostBytes) => {
      const refusal = isLast ? unusedAtEnd(queries) : null;
      if (refusal !== null) return refusal;
      for (const query of queries) this.#noteUse(query);
      return this.session.runWhole(queries, mode, mostBytes);
    };
  }

  describe(sql: string): Promise<Description> {
    return this.session.describe(sql);
  }

  abandon(): void {
    this.session.abandon();
  }

  close(): void {
    this.session.close();
  }

  async #runSome(queries: readonly Query[], mostBytes: number): Promise<Outcome[]> {
    const { values: before, isAutocommit } = this.session;
    if (isAutocommit && ["begin", "savepoint"].includes(this.kindOf(queries[0]!.sql))) this.onBegin();
    const outcomes = await this.session.runSome(queries, mostBytes);
    const { pragmas } = this.session.values;
    this.#unusedPragmas = DECISIVE_PRAGMAS.filter(
      (name) => name in pragmas && (!(name in before.pragmas) || this.#unusedPragmas.includes(name)),
    );
    for (const query of queries.slice(0, outcomes.length)) this.#noteUse(query, isAutocommit);
    return outcomes;
  }

  /** An error at the end would hide that a transaction has been committed, so nothing in one counts as unused. */
  #noteUse({ sql }: Query, isAutocommit = false): void {
    const kind = kindOf(sql);
    if (kind === "pragma" && isAutocommit) return;
    this.#hasUnusedTemporary = kind === "temporary" && isAutocommit;
    const onlyReads = kind === "read" && isAutocommit && !this.session.values.hasWritten;
    this.#unusedPragmas = this.#unusedPragmas.filter((name) => name === "foreign_keys" && onlyReads);
  }
}

/** Without a pragma, it is about a temporary object. */
function wouldEnd(pragma?: string): SqlError {
  const what = pragma === undefined ? "a temporary table, view or trigger" : `PRAGMA ${pragma}`;
  return refused(
    `${what} would last only for this request: pass it to executeMultiple() together with the statements that need it, or use the fetch that exclusively() provides, whose requests share a connection`,
  );
}

/** The refusal for a transaction whose last statements only set something up. */
function unusedAtEnd(queries: readonly Query[]): SqlError | null {
  const last = queries.findLastIndex(({ sql }) => kindOf(sql) !== "pragma");
  if (last >= 0 && kindOf(queries[last]!.sql) === "temporary") return wouldEnd();
  const isOn = new Map<string, boolean>();
  for (const { sql } of queries.slice(last + 1)) {
    const tokens = firstTokens(sql, 6).map(unquoted);
    const sign = tokens.findIndex((token) => token === "=" || token === "(");
    if (sign > 0) isOn.set(tokens[sign - 1]!.toLowerCase(), meansOn(tokens[sign + 1] ?? ""));
  }
  // Within a transaction, SQLite ignores foreign_keys. The others are off by default.
  const pragma = DECISIVE_PRAGMAS.find((name) => name !== "foreign_keys" && isOn.get(name));
  return pragma === undefined ? null : wouldEnd(pragma);
}
