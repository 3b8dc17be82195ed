// A session as operators see it, and their kills. Rule: a kill fails a call or a transaction as a fault would, and the
// connection goes on, once its client has ended the transaction too.
import { assert } from "../../../base/assert.js";
import type { KillOutcome } from "../../../library/for-products/admin.js";
import type { Query } from "../../../sql/hrana/backend.js";
import type { SqlError } from "../../../sql/queries/sql-error.js";
import type { Client } from "../../../sql/writers/writer-queue.js";
import { endsTransaction, kindOf } from "../../engine/statement-kind.js";
import { killedByOperator } from "../../tasks/signals.js";
import type { Killable } from "./open-work.js";
import { type OriginPolicy, PROGRAM_OWNER } from "./origins.js";
import type { Writers } from "./writers.js";

interface WorkingSession extends Client {
  readonly isAutocommit: boolean;
  readonly hasTurn: boolean;
  readonly isAmongWriters: boolean;
  readonly rebuild: { readonly isCopyingBack: boolean } | null;
  endTransaction(error: SqlError): void;
}

export class SessionWork implements Killable {
  readonly #session: WorkingSession;
  readonly #writers: Writers;
  readonly #policy: OriginPolicy;
  /** The operators who have killed the running call wait here for its end. */
  readonly #killers: ((outcome: KillOutcome) => void)[] = [];
  /** What they will be told of that call. */
  #outcomeOfKill: KillOutcome = "finished";
  /** The first statement of the latest call. */
  #sql = "";
  #hasFurtherStatements = false;
  isRunning = false;

  constructor(session: WorkingSession, writers: Writers, policy: OriginPolicy) {
    this.#session = session;
    this.#writers = writers;
    this.#policy = policy;
  }

  get isKilled(): boolean {
    return this.#killers.length > 0;
  }

  /** A kill lets COMMIT and ROLLBACK run, because clients count on these to end the transaction. */
  get mustStop(): boolean {
    return this.isKilled && !endsTransaction(kindOf(this.#sql));
  }

  beginCall(queries: readonly Query[]): void {
    assert(!this.isRunning, "a session runs one call at a time");
    this.isRunning = true;
    this.#outcomeOfKill = "finished";
    this.#sql = queries[0]?.sql ?? "";
    this.#hasFurtherStatements = queries.length > 1;
  }

  /** For a statement that has run in the program's thread. */
  noteStatement(sql: string): void {
    this.#sql = sql;
  }

  /**
   * Returns the error that the client gets instead, if a kill has made the call fail with this code. Any other outcome
   * stands, above all an unknown one.
   */
  errorOfKill(code: string | undefined, hasCommitted: boolean): SqlError | null {
    if (!this.isKilled || (code !== "SQLITE_INTERRUPT" && code !== "SQLITE_BUSY")) return null;
    this.#outcomeOfKill = hasCommitted ? "partlyCommitted" : "killed";
    return killedByOperator();
  }

  endCall(): void {
    this.isRunning = false;
    if (!this.isKilled) return;
    const { isAutocommit } = this.#session;
    if (!isAutocommit) this.#session.endTransaction(killedByOperator());
    for (const tell of this.#killers.splice(0)) tell(isAutocommit ? this.#outcomeOfKill : "killed");
  }

  describeWork(): ReturnType<Killable["describeWork"]> {
    const session = this.#session;
    const { label, owner, isReadOnly } = this.#policy;
    const hasLock = session.hasTurn || this.#writers.isServing(session);
    const ofCall = session.isAmongWriters && !hasLock ? "waiting" : "running";
    return {
      origin: label,
      ...(owner !== PROGRAM_OWNER && { token: { fingerprint: owner, isReadOnly } }),
      state: this.isRunning ? ofCall : "idle",
      isTransaction: !session.isAutocommit,
      hasLock,
      sql: this.#hasFurtherStatements ? `${this.#sql} (and further statements)` : this.#sql,
    };
  }

  async kill(): Promise<KillOutcome> {
    if (this.#session.rebuild?.isCopyingBack) return "rebuilding";
    if (this.isRunning)
      return new Promise((resolve) => {
        this.#killers.push(resolve);
        this.#writers.dropGone();
      });
    this.#session.endTransaction(killedByOperator());
    return "killed";
  }
}
