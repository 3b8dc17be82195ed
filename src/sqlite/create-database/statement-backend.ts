// The sessions of `createDatabase`, whose log has statements, as Hrana uses them.

import type { Backend, Query, StreamSession, WholeTransaction } from "../../sql/hrana/backend.js";
import type { Description } from "../../sql/hrana/responses.js";
import { pragmaWouldEnd, transactionWouldEnd } from "../../sql/hrana/unfinished.js";
import { NO_ARGUMENTS, valuesFor } from "../../sql/queries/arguments.js";
import type { Outcome } from "../../sql/queries/results.js";
import { orError, orThrow, SqlError } from "../../sql/queries/sql-error.js";
import { NO_PAST, type Past, pastAfter } from "./carry-over.js";
import type { Call } from "./sessions/call.js";
import { Session } from "./sessions/session.js";
import type { Sessions } from "./sessions/sessions.js";
import { isRunnable, splitScript, statementOf } from "./statements/statement.js";

const IDLE_STATE = /^([01])\.([01])\.(-?\d{1,19})$/;

export function statementBackend(sessions: Sessions): Backend {
  return {
    replica: sessions.access.replica,
    idleTransactionMs: sessions.idleTransactionMs,
    open(state) {
      if (state === undefined) return new StatementSession(new Session(sessions), false);
      const [, keys, inserted, rowid] = IDLE_STATE.exec(state) ?? [];
      if (rowid === undefined) return undefined;
      const settings = { hasForeignKeys: keys === "1", rowid: BigInt.asIntN(64, BigInt(rowid)) };
      return new StatementSession(new Session(sessions, settings), inserted === "1");
    },
  };
}

class StatementSession implements StreamSession {
  readonly #session: Session;
  #past: Past;
  onBegin: () => void = () => {};

  constructor(session: Session, hasInserted: boolean) {
    this.#session = session;
    this.#past = { ...NO_PAST, hasInserted };
  }

  get isAutocommit(): boolean {
    return this.#session.isAutocommit;
  }

  get idleState(): string | null {
    const { hasForeignKeys, rowid } = this.#session.settings;
    return this.isAutocommit
      ? [Number(hasForeignKeys), Number(this.#past.hasInserted), rowid].join(".")
      : null;
  }

  beginPipeline(): void {
    this.#past = { ...this.#past, awaitsWrite: false };
  }

  unfinished(): SqlError | null {
    if (!this.isAutocommit) return transactionWouldEnd();
    return this.#past.awaitsWrite ? pragmaWouldEnd() : null;
  }

  kindOf(sql: string): string {
    return statementOf(sql).kind;
  }

  execute(query: Query, mostBytes: number): Promise<Outcome> {
    const statement = statementOf(query.sql);
    this.#past = pastAfter(this.#past, statement, this.isAutocommit);
    if (statement.kind === "begin" || statement.kind === "savepoint") this.onBegin();
    return this.#session.execute(statement, query, mostBytes);
  }

  *script(script: string, mostBytes: number): Iterable<Promise<Outcome>> {
    const run = async (sql: string): Promise<Outcome> => {
      const running = orError(() => this.execute({ ...NO_ARGUMENTS, sql, wantsRows: false }, mostBytes));
      return running instanceof SqlError ? running : await running;
    };
    for (const sql of splitScript(script)) yield run(sql);
  }

  whole(beginning: string, queries: readonly Query[]): WholeTransaction | null {
    const begin = statementOf(beginning);
    const isReadOnly = begin.kind === "begin" && begin.isReadOnly;
    const calls: Call[] = [];
    let past = pastAfter(this.#past, begin, true);
    for (const query of queries) {
      const statement = statementOf(query.sql);
      if (!isRunnable(statement) || (isReadOnly && statement.kind !== "read")) return null;
      past = pastAfter(past, statement, false);
      calls.push({ statement, values: valuesFor(statement, query) });
    }
    return (mostBytes) => {
      this.#past = past;
      return this.#session.executeAll(calls, mostBytes);
    };
  }

  async describe(sql: string): Promise<Description> {
    const statement = statementOf(sql);
    const runs = isRunnable(statement);
    return {
      parameters: runs ? statement.names : [],
      columns: runs ? orThrow(await this.#session.describe(statement)) : [],
      isExplain: runs && /^EXPLAIN\b/i.test(statement.sql),
      isReadOnly: !runs || statement.kind === "read",
    };
  }

  abandon(): void {
    this.#session.abandon();
  }

  close(): void {
    this.#session.close();
  }
}
