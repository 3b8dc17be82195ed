// What a connection is to its client. It sends each statement to where it can run: a read to the replica's thread or a
// reading worker, a write to the queue of writers, and a transaction, or anything of a stream with temporary objects,
// to the one worker that has its connection.
// Rule: once a transaction or temporary objects are lost behind the client's back, its statements fail.

import { assert } from "../../../base/assert.js";
import type { Query } from "../../../sql/hrana/backend.js";
import type { Description } from "../../../sql/hrana/responses.js";
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { NO_RESULT, type Outcome, unpacked } from "../../../sql/queries/results.js";
import { busy, clientHasGone, SqlError } from "../../../sql/queries/sql-error.js";
import { LockTimeout } from "../../../sql/writers/write-gate.js";
import type { Snapshot } from "../../blocks/blocks.js";
import type { QuickAttempt } from "../../border/calls.js";
import type { Progress } from "../../border/quick-transactions.js";
import type { Mode } from "../../engine/connection.js";
import { withoutLiterals } from "../../engine/sql-text.js";
import {
  endsTransaction,
  foreignKeysSetBy,
  isControl,
  isDeferredBegin,
  kindOf,
  type SqlText,
  type StatementKind,
  sqlTextOf,
} from "../../engine/statement-kind.js";
import { type StreamValues, withForeignKeys } from "../../engine/stream-values.js";
import { errorOf, type Form, failureOf, type Task, type TaskResult } from "../../tasks/messages.js";
import { plainQuery } from "../../tasks/runner.js";
import { FatalTask, type Thread } from "../workers/thread.js";
import { type Attempt, Skipped } from "./attempt.js";
import type { Context } from "./context.js";
import { IdleTimer } from "./idle-timer.js";
import type { OriginPolicy } from "./origins.js";
import { ReadOnlyTransaction } from "./read-only-transaction.js";
import { type MemoryWait, readAnywhere, readOn } from "./reading.js";
import { SessionWork } from "./session-work.js";
import { TableRebuild } from "./table-rebuild.js";
import { WorkerAttempt } from "./worker-attempt.js";
import { type Done, doneOn, type Writers } from "./writers.js";

export const MOST_TEMPORARY_STREAMS = 64;

export class TemporaryObjectsLost extends SqlError {
  constructor(wayOut: string) {
    super(
      "SQLITE_ABORT",
      `this connection has lost its temporary tables because a transaction or thread failed: ${wayOut}`,
    );
  }
}

interface Writing {
  readonly kind: "writing";
  readonly attempt: WorkerAttempt;
  /** It is true until the client's `BEGIN` is sent to the worker, which happens with the first statement. */
  owesBegin: boolean;
}

interface Failed {
  readonly kind: "failed";
  readonly error: SqlError;
  /**
   * Set if the transaction was ended between two statements, until the client gets the error. It is determined at once,
   * because the replica remembers only recent commits.
   */
  readonly isBaseApplied?: Promise<boolean> | undefined;
}

/** It is `deferred` on a lasting connection between a plain `BEGIN` and the first statement. */
type Transaction = Writing | ReadOnlyTransaction | { readonly kind: "deferred" } | Failed;

export class Session {
  readonly #context: Context;
  readonly #writers: Writers;
  readonly #policy: OriginPolicy;
  readonly #stream: number;
  readonly #work: SessionWork;
  readonly #idleTimer: IdleTimer;
  /** Only a lasting connection watches for rebuilds of tables. */
  readonly rebuild: TableRebuild | null;
  /**
   * It is null in autocommit mode, except while a task runs in a turn of its own. A transaction that is lost behind the
   * client's back stays here as `failed` until the client ends it.
   */
  #transaction: Transaction | null = null;
  /**
   * It is set exactly while this session has the writers' turn. The turn outlasts a transaction between the steps of a
   * table's rebuild, and while a migrator has foreign keys off.
   */
  #endTurn: (() => void) | null = null;
  /** This worker has the session's temporary objects, or had them until they were lost. All its tasks run there. */
  #home: Thread | null = null;
  /** The latest statement began during this exclusive work. It is null if there was none. */
  #begunDuring: symbol | null = null;
  #releaseMemory: (() => void) | null = null;
  /** Without pipelines, each statement may wait for the whole time. */
  #waited: MemoryWait | undefined;
  /** They travel with each task and come back with its result, so the next task can use another connection. */
  values: StreamValues;
  /** This counts the session's tasks that have committed something. */
  commits = 0;
  /**
   * While this is set, the running statement is interrupted and new ones fail. A lasting or shared connection clears it
   * when the abandoned call has ended.
   */
  isAbandoned = false;
  /** The running statement has joined the queue of writers. */
  isAmongWriters = false;
  /** The program's thread has tried the present call, which is a single read. */
  quickAttempt: QuickAttempt | undefined;

  constructor(context: Context, writers: Writers, policy: OriginPolicy, values: StreamValues) {
    this.#context = context;
    this.#writers = writers;
    this.#policy = policy;
    this.#stream = context.newStream();
    this.#work = new SessionWork(this, writers, policy);
    this.#idleTimer = new IdleTimer(context, policy, this);
    this.rebuild = this.#policy.watchesRebuilds ? new TableRebuild() : null;
    this.values = values;
  }

  get isAutocommit(): boolean {
    return this.#transaction === null;
  }

  get isGone(): boolean {
    return this.isAbandoned || this.#work.mustStop;
  }

  get #hasOpenTransaction(): boolean {
    return !this.isAutocommit && this.loss === null;
  }

  /** Why the transaction has failed behind its client's back, if it has. */
  get loss(): SqlError | null {
    return this.#transaction?.kind === "failed" ? this.#transaction.error : null;
  }

  get isInReadOnlyTransaction(): boolean {
    return this.#transaction?.kind === "readOnly";
  }

  get isUnlimited(): boolean {
    const { unlimited } = this.#policy;
    if (unlimited !== "besideExclusiveWork") return unlimited === "always";
    return this.#begunDuring !== null && this.#begunDuring === this.#context.exclusiveWork;
  }

  get owner(): string {
    return this.#policy.owner;
  }

  get hasTurn(): boolean {
    return this.#endTurn !== null;
  }

  get needsProgram(): boolean {
    return this.#policy.needsProgram;
  }

  /** As a `TurnHolder`. A running call may yet end the turn, and the pause of a rebuild ends by itself. */
  get waitsForProgram(): boolean {
    const keepsTurn = this.#transaction?.kind === "writing" || this.#keepsTurn(this.values);
    return this.needsProgram && keepsTurn && !this.#work.isRunning;
  }

  get hasTemporaryObjects(): boolean {
    return this.#home !== null;
  }

  /** It has no transaction, no worker and no turn. */
  get isUnbound(): boolean {
    return this.isAutocommit && this.#home === null && this.#endTurn === null;
  }

  /** Whether a read needs nothing of this session but its values, and would change nothing in it. */
  get canReadElsewhere(): boolean {
    return this.isUnbound && !("defer_foreign_keys" in this.values.pragmas);
  }

  beginPipeline(): void {
    this.#waited = { ms: 0 };
  }

  /** Runs the first statement, and as many of the next as can travel with it. Only the last outcome can be an error. */
  async runSome(queries: readonly Query[], mostBytes: number): Promise<Outcome[]> {
    if (this.rebuild !== null) {
      // The statements of a script travel together.
      this.rebuild.see(queries[0]!.sql, this.isAutocommit && queries.length === 1);
      if (this.isAutocommit && !this.rebuild.isWatched) this.#leaveTurn();
    }
    const result = await this.#step(queries, () => this.#dispatch(queries, mostBytes));
    return result instanceof SqlError
      ? [result]
      : result === null
        ? [NO_RESULT]
        : outcomesOf(result, queries);
  }

  /** Outside a transaction: runs the statements as one. An error instead of outcomes is about all of them. */
  async runWhole(queries: readonly Query[], mode: Mode, mostBytes: number): Promise<Outcome[] | SqlError> {
    assert(this.isAutocommit, "transactions are not nested");
    const result = await this.#step(mode === "prisma" ? queries.map(asLogged) : queries, () =>
      this.#runAlone(this.#taskOf(queries, "whole", mostBytes, mode)),
    );
    return result instanceof SqlError ? result : outcomesOf(result, queries);
  }

  async describe(sql: string): Promise<Description> {
    const result = await this.#step([], () => {
      const transaction = this.#transaction;
      if (transaction?.kind === "failed") throw transaction.error;
      const task = this.#taskOf([plainQuery(sql)], "describe", 0);
      return transaction?.kind === "writing" && !transaction.owesBegin
        ? this.#runInTurn(transaction, task)
        : this.#read(task);
    });
    if (result instanceof SqlError) throw result;
    if (result.failure !== null) throw errorOf(result.failure);
    return result.description!;
  }

  /** Right after `BEGIN`: lends the draft to the program's thread, unless that has failed. A loss calls `revoke`. */
  lend(revoke: () => void): Attempt | null {
    if (this.#transaction?.kind !== "writing") return null;
    this.#transaction.attempt.lend(revoke);
    return this.#transaction.attempt;
  }

  noteLentStatement(sql: string): void {
    if (this.#transaction?.kind !== "writing") return;
    this.#work.noteStatement(sql);
    this.#idleTimer.stop();
    this.#idleTimer.watchTransaction();
  }

  /** Call this before the next statement. If the transaction was lost meanwhile, that fails as usual. */
  takeBack(progress: Progress, values: StreamValues): void {
    const transaction = this.#transaction;
    this.values = values;
    if (transaction?.kind !== "writing") return;
    transaction.attempt.takeBack(progress);
    transaction.owesBegin = progress.kind === "open" && progress.statements.length === 0;
  }

  /** For results that wait for their commit. They replace those of an earlier attempt. */
  holdMemory(bytes: number): void {
    this.#releaseMemory?.();
    this.#releaseMemory = bytes === 0 ? null : this.#context.memoryShares.hold(this.owner, bytes);
  }

  /** Interrupts its statement, or takes it out of the queue of writers. */
  abandon(): void {
    this.isAbandoned = true;
    this.#writers.dropGone();
  }

  /** Only between statements. Rolls back an open transaction. */
  close(): void {
    this.endTransaction(null);
    this.forgetTemporaryObjects();
  }

  /** Only between statements. With an `error`, statements get that until the client ends the transaction too. */
  endTransaction(error: SqlError | null): void {
    assert(!this.#work.isRunning, "a transaction is ended only between statements");
    this.#abort(error);
    // A migrator keeps its turn after a kill, because a table may be half rebuilt.
    if (error === null || !this.#keepsTurn(this.values)) this.#leaveTurn();
    this.#context.openWork.delete(this.#work);
  }

  forgetTemporaryObjects(): void {
    if (this.#home !== null) this.#context.threads.evict(this.#home, this.#stream);
    this.#home = null;
  }

  async #step<T extends TaskResult | null>(
    queries: readonly Query[],
    work: () => Promise<T>,
  ): Promise<T | SqlError> {
    const { replica, observations, writes, openWork, lockHolds } = this.#context;
    this.#work.beginCall(queries);
    const startedAt = replica.clock.now();
    this.#idleTimer.stop();
    this.#begunDuring = this.#context.exclusiveWork;
    openWork.add(this.#work, startedAt);
    try {
      if (this.isGone) throw clientHasGone();
      if (this.#transaction?.kind !== "failed" && !this.#onlySetsValue(queries)) this.#checkHome();
      const result = await work();
      if (result === null) return result;
      observations.noteResult(queries, result);
      if (result.hasCommitted) writes.add(replica.clock.now() - startedAt);
      const ofKill = this.#work.errorOfKill(result.failure?.code, result.hasCommitted);
      return ofKill === null ? result : { ...result, failure: failureOf(ofKill) };
    } catch (thrown) {
      let error =
        thrown instanceof LockTimeout
          ? busy(thrown.message + (await lockHolds.explain()))
          : sqlErrorOf(thrown);
      if (error instanceof FatalTask) observations.noteFatal(queries, replica.clock.now() - startedAt);
      error = this.#work.errorOfKill(error.code, false) ?? error;
      observations.noteError(error.code);
      this.#context.noteFailure(error);
      return error;
    } finally {
      this.holdMemory(0);
      this.isAmongWriters = false;
      this.#work.endCall();
      this.#awaitNextCall();
    }
  }

  /** Gives up what the session does not need between two calls. */
  #awaitNextCall(): void {
    const { openWork, futureTenants } = this.#context;
    if (!this.#hasOpenTransaction) openWork.delete(this.#work);
    if (this.#transaction?.kind === "writing") this.#idleTimer.watchTransaction();
    else {
      futureTenants.delete(this.#stream);
      if (this.rebuild?.isStep) this.#idleTimer.watchRebuild(() => this.#leaveTurn());
      else if (!this.#keepsTurn(this.values)) this.#leaveTurn();
    }
  }

  /** A migrator that could not turn foreign keys on again would leave them off in its pool. */
  #onlySetsValue([first]: readonly Query[]): boolean {
    return (
      this.#home !== null && this.isAutocommit && first !== undefined && foreignKeysSetBy(first.sql) !== null
    );
  }

  #checkHome(): void {
    const home = this.#home;
    if (home === null || (home.isAlive && home.tenants.has(this.#stream))) return;
    const error = new TemporaryObjectsLost(this.#policy.adviceAfterLoss);
    if (!this.isAutocommit) this.#abort(error);
    throw error;
  }

  /** Resolves with null for a statement that needs no SQLite. */
  async #dispatch(queries: readonly Query[], mostBytes: number): Promise<TaskResult | null> {
    const transaction = this.#transaction;
    const first = queries[0]!;
    const statement = sqlTextOf(first.sql);
    const { kind } = statement;
    if (transaction?.kind === "failed") {
      const { error, isBaseApplied } = transaction;
      this.#transaction = endsTransaction(kind) ? null : { kind: "failed", error };
      if (kind !== "rollback") throw error;
      // Rule 8: a client that has seen no error may act on the rows that it has read.
      if (isBaseApplied !== undefined && !(await isBaseApplied)) throw new Skipped();
      return null;
    }
    if (kind === "begin" || kind === "beginReadOnly") {
      if (transaction !== null)
        throw new SqlError("SQLITE_ERROR", "cannot start a transaction within a transaction");
      if (kind === "beginReadOnly" || this.#policy.isReadOnly) await this.#beginReading(statement);
      else if (this.#policy.defersBegin && isDeferredBegin(first.sql))
        this.#transaction = { kind: "deferred" };
      else await this.#beginWriting(true);
      return null;
    }
    if (transaction?.kind === "readOnly") {
      if (!isControl(kind)) return this.#read(this.#taskOf([first], "whole", mostBytes, "readOnly"));
      if (!transaction.isOpenAfter(statement)) this.#abort(null);
      return null;
    }
    if (transaction?.kind === "deferred" && endsTransaction(kind)) {
      this.#transaction = null;
      return null;
    }
    if (transaction !== null)
      return this.#runInTransaction(
        transaction.kind === "deferred" ? await this.#beginDeferred() : transaction,
        leading(queries, (next) => !isControl(next)),
        mostBytes,
      );
    if (kind === "savepoint" && this.#policy.isReadOnly) return this.#beginReading(statement);
    if (kind === "savepoint")
      return this.#runInTurn(await this.#beginWriting(false), this.#taskOf([first], "plain", mostBytes));
    const hasForeignKeys = kind === "pragma" ? foreignKeysSetBy(first.sql) : null;
    if (hasForeignKeys !== null) return this.#switchForeignKeys(hasForeignKeys);
    const together = leading(queries, (next) => next === "write" && this.#home === null);
    return this.#runAlone(this.#taskOf(together, "plain", mostBytes));
  }

  /**
   * libSQL's `migrate()` sends this pragma around its transaction, and goes on whatever the result is. So it must not
   * fail, as a read does while there is no leader: the migration's deletes would cascade.
   */
  async #switchForeignKeys(isOn: boolean): Promise<null> {
    this.values = withForeignKeys(this.values, isOn);
    // If it gets no turn now, the next statement asks again, and reports the error.
    if (this.#endTurn === null && this.#keepsTurn(this.values)) await this.#takeTurn().catch(sqlErrorOf);
    return null;
  }

  #taskOf(queries: readonly Query[], form: Form, mostBytes: number, mode: Mode = "ordinary"): Task {
    const { statementTimeoutMs: timeoutMs } = this.#context.timeouts;
    return {
      stream: this.#stream,
      values: this.values,
      queries,
      form,
      mode: this.#policy.isReadOnly ? "readOnly" : mode,
      mostBytes,
      timeoutMs,
    };
  }

  /** For a task that leaves no transaction open. */
  async #runAlone(task: Task): Promise<TaskResult> {
    if (task.mode === "readOnly") return this.#read(task);
    const kinds = task.queries.map(({ sql }) => kindOf(sql));
    const createsTemporary = this.#admitTemporary(kinds);
    // A write to a temporary table needs no lock.
    if (this.#home !== null || !kinds.includes("write")) {
      const result = await this.#read(task, createsTemporary);
      if (!result.needsLock) return result;
    }
    if (this.#home !== null || this.#policy.writesAlone || this.rebuild?.isWatched)
      return this.#runInTurn(await this.#beginWriting(false), task);
    assert(this.#endTurn === null, "a session does not queue behind its own turn");
    this.#writers.checkRoom();
    this.isAmongWriters = true;
    return this.#adopt(await this.#writers.write(task, this));
  }

  /** Returns whether these statements create temporary objects, or throws if they must not. */
  #admitTemporary(kinds: readonly StatementKind[]): boolean {
    if (!kinds.includes("temporary")) return false;
    const { threads, futureTenants } = this.#context;
    if (this.#home !== null || futureTenants.has(this.#stream)) return true;
    if (threads.tenants + futureTenants.size >= MOST_TEMPORARY_STREAMS)
      throw busy(
        `${MOST_TEMPORARY_STREAMS} connections already have temporary tables: close some, or drop their tables`,
      );
    futureTenants.add(this.#stream);
    return true;
  }

  async #read(task: Task, createsTemporary = false): Promise<TaskResult> {
    const context = this.#context;
    const pinned = this.#transaction?.kind === "readOnly" ? this.#transaction.snapshot : null;
    const onlyReads = task.mode === "readOnly" || (task.form !== "whole" && this.#home === null);
    const read = {
      task,
      snapshot: pinned ?? (await this.#pin(onlyReads)),
      client: this,
      owner: this.owner,
      waited: this.#waited,
      needsWorker: this.quickAttempt?.needsWorker,
    };
    try {
      if (!context.replica.isTimeReady) await context.untilTimeIsReady();
      const done = await (this.#home !== null || createsTemporary
        ? readOn(context, context.threads.takeHome(this.#home), read)
        : readAnywhere(context, read));
      if (done.result.needsLock) return done.result;
      if (this.#endTurn === null && this.#keepsTurn(done.result.values)) await this.#takeTurn();
      return this.#adopt(done);
    } finally {
      if (pinned === null) context.pages.release(read.snapshot);
    }
  }

  #pin(onlyReads: boolean): Promise<Snapshot> {
    const context = this.#context;
    const mayBeOld = onlyReads && this.#policy.mayReadRecent && !context.gate.isExclusive;
    return mayBeOld ? context.pinRecent(this.quickAttempt?.version) : context.pinLatest();
  }

  /** While a migrator has foreign keys off, a table may be half rebuilt, and what others wrote to it would be lost. */
  #keepsTurn({ pragmas }: StreamValues): boolean {
    return this.#policy.writesAlone && pragmas.foreign_keys === 0;
  }

  /** Afterwards this replica has all that was committed before the call. */
  async #takeTurn(): Promise<void> {
    assert(!this.#policy.isReadOnly, "read-only access takes no lock");
    if (this.#endTurn !== null) return this.#context.catchUp();
    this.#writers.checkRoom();
    const { replica, observations } = this.#context;
    const since = replica.clock.now();
    this.isAmongWriters = true;
    this.#endTurn = await this.#writers.turn(this);
    this.#context.turnHolder = this;
    observations.noteLockWait(replica.clock.now() - since);
  }

  #leaveTurn(): void {
    this.#idleTimer.stop();
    if (this.#endTurn !== null) this.#context.turnHolder = null;
    this.#endTurn?.();
    this.#endTurn = null;
  }

  async #beginReading(begin: SqlText): Promise<null> {
    this.#transaction = new ReadOnlyTransaction(await this.#pin(true), begin);
    return null;
  }

  async #beginWriting(owesBegin: boolean): Promise<Writing> {
    assert(
      this.isAutocommit || this.#transaction?.kind === "deferred",
      "a session has one transaction at a time",
    );
    await this.#takeTurn();
    this.#checkHome();
    this.#transaction = { kind: "writing", attempt: new WorkerAttempt(this.#context, this.#home), owesBegin };
    return this.#transaction;
  }

  /** Even a read takes the turn: if that waited until the first write, what was read could be stale. */
  async #beginDeferred(): Promise<Writing> {
    try {
      return await this.#beginWriting(true);
    } catch (error) {
      this.#abort(sqlErrorOf(error));
      throw error;
    }
  }

  /** Several `queries` neither begin nor end a transaction. */
  async #runInTransaction(
    transaction: Writing,
    queries: readonly Query[],
    mostBytes: number,
  ): Promise<TaskResult> {
    const kinds = queries.map(({ sql }) => kindOf(sql));
    this.#admitTemporary(kinds);
    const task = this.#taskOf(queries, transaction.owesBegin ? "begin" : "plain", mostBytes);
    transaction.owesBegin = false;
    return this.#runInTurn(transaction, task, !endsTransaction(kinds[0]!));
  }

  /** Commits unless the task leaves a transaction open. `mustStayOpen`: the client counts on its transaction. */
  async #runInTurn(
    { attempt }: Writing,
    task: Task,
    mustStayOpen = task.form === "describe",
  ): Promise<TaskResult> {
    assert(this.#endTurn !== null, "a writing transaction holds the turn");
    const rebuild = this.rebuild?.isWatched ? this.rebuild : null;
    let isCommitting = false;
    try {
      rebuild?.beforeStep(attempt.base.id);
      const ran = await attempt.run([task], [this]);
      const result = ran.results[0]!;
      isCommitting = ran.changes !== null;
      const leave = rebuild === null && !this.#policy.writesAlone ? () => this.#leaveTurn() : () => {};
      if (result.binding !== "transaction")
        await attempt.finish(ran, { isFollowed: this.#writers.isFollowed, leave });
      else if (result.failure !== null || this.#policy.confirmsEachResult) await attempt.confirmBase();
      rebuild?.afterStep(isCommitting ? attempt.id : attempt.base.id, result.failure === null, ran.tables);
      this.#adopt(doneOn(attempt.thread, task, result));
      if (result.binding === "transaction") return result;
      // A constraint ends a transaction only if the SQL has asked for that, as with OR ROLLBACK.
      const { failure } = result;
      const isSurprise = mustStayOpen && failure !== null && failure.code !== "SQLITE_CONSTRAINT";
      this.#transaction = isSurprise ? { kind: "failed", error: errorOf(failure) } : null;
      attempt.end();
      return result;
    } catch (error) {
      this.#abort(mustStayOpen && !isCommitting ? sqlErrorOf(error) : null);
      throw error;
    }
  }

  #adopt({ result, thread }: Done): TaskResult {
    this.values = result.values;
    if (result.hasCommitted) this.commits += 1;
    if (result.binding === "temporary") this.#home = thread;
    if (result.binding === "none") this.#home = null;
    return result;
  }

  /** Ends the transaction without a commit. With an `error`, statements get that until the client ends it too. */
  #abort(error: SqlError | null): void {
    const transaction = this.#transaction;
    const isUnnoticed = error !== null && transaction?.kind === "writing" && !this.#work.isRunning;
    const isBaseApplied = isUnnoticed ? this.#context.chain.confirm(transaction.attempt.ahead) : undefined;
    this.#transaction = error === null ? null : { kind: "failed", error, isBaseApplied };
    this.#idleTimer.stop();
    if (transaction?.kind === "readOnly") this.#context.pages.release(transaction.snapshot);
    if (transaction?.kind !== "writing") return;
    const { defer_foreign_keys: _ended, ...pragmas } = this.values.pragmas;
    this.values = { ...this.values, pragmas };
    this.#context.futureTenants.delete(this.#stream);
    transaction.attempt.thread.drop(this.#stream);
    transaction.attempt.end();
  }
}

/** The first statements whose kinds all pass the test, or else the first alone. */
function leading(queries: readonly Query[], test: (kind: StatementKind) => boolean): readonly Query[] {
  const end = queries.length === 1 ? -1 : queries.findIndex(({ sql }) => !test(kindOf(sql)));
  return end < 0 ? queries : queries.slice(0, Math.max(end, 1));
}

/** In a migration of Prisma, double quotes may enclose a value. */
function asLogged({ sql }: Query): Query {
  return plainQuery(withoutLiterals(sql, `'"`));
}

function outcomesOf({ results, failure }: TaskResult, queries: readonly Query[]): Outcome[] {
  const outcomes = results.map((result, i) => (queries[i]!.takesPacked ? result : unpacked(result)));
  return failure === null ? outcomes : [...outcomes, errorOf(failure)];
}
