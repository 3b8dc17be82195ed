// One transaction of `fetch` while the program's thread runs its statements, within the limits of quick reads.
// Rule: only a request whose statements all succeed is answered here. Any other goes to the replica's thread as a
// whole, with the stream as it was before. So all errors, and the end of the transaction, come from its session there.
import type { CancelSignal } from "../../base/cancel.js";
import type { Query, StreamSession } from "../../sql/hrana/backend.js";
import { batonOf } from "../../sql/hrana/baton.js";
import type { Pipeline } from "../../sql/hrana/requests.js";
import type { PipelineResponse } from "../../sql/hrana/responses.js";
import { Stream } from "../../sql/hrana/stream.js";
import { NO_RESULT, type Result } from "../../sql/queries/results.js";
import type { Handback, Loan, Progress } from "../border/quick-transactions.js";
import { headOf } from "../engine/sql-text.js";
import { endsTransaction, isControl, kindOf } from "../engine/statement-kind.js";
import { NEW_STREAM } from "../engine/stream-values.js";
import type { DraftRun } from "../tasks/in-place.js";
import { type RecordedStatement, sizeOf } from "../tasks/messages.js";
import type { QuickReads } from "./quick-reads.js";
import type { RemoteReplica } from "./remote-replica.js";

/** These change neither the schema nor a setting, and create no temporary object. */
const OF_ROWS = ["SELECT", "VALUES", "WITH", "INSERT", "REPLACE", "UPDATE", "DELETE"];
/** This limits the requests, statements and results that are kept for a replay, and so the time that it takes. */
const MAX_RECORDED_BYTES = 256 << 10;
/** Each statement counts as this much on top of its size and its rows. */
const STATEMENT_BYTES = 256;
/** The session is told of a statement after at most this delay, so a shorter transaction sends no such message. */
export const NOTE_MS = 10;
/** It passes through the `Stream`, and ends its work on the request. */
const HAND_BACK = new Error("the replica's thread has to answer this request");

function handBack(): never {
  throw HAND_BACK;
}

export class QuickTransaction implements StreamSession {
  readonly #replica: RemoteReplica;
  readonly #quickReads: QuickReads;
  /** It is null until the `BEGIN` is sent. */
  #id: number | null = null;
  #loan: Loan | null = null;
  /** These four are as of the last answer. */
  #baton: string | null = null;
  #storedSql: ReadonlyMap<number, string> = new Map();
  #values = NEW_STREAM;
  readonly #statements: RecordedStatement[] = [];
  #answers = 0;
  #recordedBytes = 0;
  /** The present request has run these statements. */
  #unanswered: DraftRun[] = [];
  #gone: CancelSignal | undefined;
  #ending: Progress | null = null;
  /** The session has yet to hear of this statement. The timer is set while there is one. */
  #unnoted: { sql: string; readonly timer: unknown } | null = null;
  #notedAt = 0;
  readonly idleState = null;
  onBegin: () => void = () => {};

  constructor(replica: RemoteReplica, quickReads: QuickReads) {
    this.#replica = replica;
    this.#quickReads = quickReads;
  }

  get isAutocommit(): boolean {
    return this.#loan === null;
  }

  /** Only after an answer. */
  get idleTransactionMs(): number {
    return this.#loan!.idleTransactionMs;
  }

  /** Resolves with null if the replica's thread has to answer the request, whose text has this `length`. */
  async answer(request: Pipeline, length: number, gone?: CancelSignal): Promise<PipelineResponse | null> {
    const stream = new Stream(this, this.#storedSql);
    this.#gone = gone;
    this.#recordedBytes += length;
    try {
      const { results } = await stream.answer(request, MAX_RECORDED_BYTES);
      const { draft } = this.#usableLoan();
      for (const { statement, ran } of this.#unanswered.splice(0)) {
        const result = ran.results[0]!;
        this.#statements.push(statement);
        this.#values = result.values;
        this.#quickReads.observations.noteResult([statement.query], result);
        this.#note(statement.query.sql);
      }
      this.#storedSql = stream.storedSql;
      this.#answers += 1;
      this.#baton = batonOf(draft + this.#answers.toString(16).padStart(16, "0"), null, true, true);
      return { baton: this.#baton, results };
    } catch (error) {
      if (error === HAND_BACK) return null;
      this.drop();
      throw error;
    }
  }

  /** Call this or `drop` once, at the end. There is nothing to hand back if no `BEGIN` was sent. */
  handBack(): Handback | undefined {
    this.#leave();
    if (this.#id === null) return undefined;
    return {
      id: this.#id,
      baton: this.#baton,
      storedSql: this.#storedSql,
      values: this.#values,
      progress: this.#ending ?? { kind: "open", statements: this.#statements },
    };
  }

  /** Rolls the transaction back. */
  drop(): void {
    this.#leave();
    if (this.#id !== null) this.#replica.port.tell("dropQuick", this.#id);
  }

  async execute(query: Query): Promise<Result> {
    const kind = kindOf(query.sql);
    if (this.#id === null) return kind === "begin" ? this.#begin(query.sql) : handBack();
    const isEnd = endsTransaction(kind);
    // The replica's thread runs the request from its start, and needs the end as its first statement.
    if (isEnd && (this.#baton === null || this.#unanswered.length > 0)) handBack();
    if (!isControl(kind) && !OF_ROWS.includes(headOf(query.sql, 1))) handBack();
    const { inPlace } = this.#quickReads;
    while (inPlace.nextTurn !== null) await inPlace.nextTurn;
    const isFirst = this.#statements.length + this.#unanswered.length === 0;
    const run = inPlace.runInDraft(this.#usableLoan(), query, isFirst) ?? handBack();
    if (isEnd) {
      this.#ending = { kind: "ended", sql: query.sql, ran: run.ran };
      handBack();
    }
    const { result } = run.statement;
    this.#unanswered.push(run);
    this.#recordedBytes += STATEMENT_BYTES + sizeOf(query) + result.bytes;
    return result;
  }

  beginPipeline(): void {}
  unfinished = (): null => null;
  kindOf: (sql: string) => string = kindOf;
  script: () => never = handBack;
  whole: () => never = handBack;
  describe: () => never = handBack;
  abandon: () => never = handBack;
  close: () => never = handBack;

  async #begin(sql: string): Promise<Result> {
    const { remote, port, clock } = this.#replica;
    try {
      const { loan, access } = await remote.abortable(this.#gone, (id) => {
        this.#id = id;
        return port.ask("beginQuick", id, sql, !this.#quickReads.isAttached);
      });
      this.#quickReads.attach(access);
      this.#loan = loan;
      this.#notedAt = clock.now();
    } catch (error) {
      // Otherwise the request is refused like any other after the end of the database.
      if (port.isOpen) throw error;
    }
    return this.#loan === null ? handBack() : NO_RESULT;
  }

  #usableLoan(): Loan {
    const loan = this.#loan;
    if (loan === null || this.#gone?.aborted || this.#recordedBytes > MAX_RECORDED_BYTES) handBack();
    if (this.#replica.shared.revokedTurns !== loan.revokedTurns) handBack();
    return this.#quickReads.mayRunOn(loan.snapshot) ? loan : handBack();
  }

  /** The session restarts its idle timer, and shows the statement to operators. */
  #note(sql: string): void {
    const { clock, port } = this.#replica;
    const send = (): void => {
      const { sql: latest, timer } = this.#unnoted!;
      clock.cancel(timer);
      this.#unnoted = null;
      this.#notedAt = clock.now();
      port.tell("noteQuick", this.#id!, latest);
    };
    const dueAt = this.#notedAt + Math.min(NOTE_MS, this.idleTransactionMs / 10);
    this.#unnoted ??= { sql, timer: clock.at(dueAt, send) };
    this.#unnoted.sql = sql;
    // The program may block its event loop next, and with it the timer.
    if (clock.now() >= dueAt) send();
  }

  #leave(): void {
    this.#replica.clock.cancel(this.#unnoted?.timer);
    if (this.#loan !== null) this.#quickReads.inPlace.dropDraft(this.#loan.draft);
  }
}
