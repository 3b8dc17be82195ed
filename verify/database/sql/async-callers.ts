// Callers of `async` on a few connections of one program. Each callback is a transaction of the history, which so
// checks rule Y7 for it. This file checks Y6: `runsOnce`, `runsInOrder`, `runsWhenFree` and `endsInTime`.
import assert from "node:assert/strict";
import { inTime } from "../../../src/base/wait.js";
import type { SyncSession } from "../../../src/database/program/sync/sync-session.js";
import { rowsOf, runAsync, withoutWaiting } from "../../../src/database/sync-for-tests.js";
import { Failure } from "../../../src/sql/hrana/client-for-tests.js";
import { orError, SqlError } from "../../../src/sql/queries/sql-error.js";
import type { StoredValue } from "../../../src/sql/queries/stored-value.js";
import { trace } from "../../search/current-run.js";
import { isSqlError, type Transaction } from "./history.js";
import { boundQuery } from "./lasting-stream.js";
import { DONE, failed, resultOf } from "./native.js";
import { type Server, type Stage, TIMEOUTS } from "./stage.js";
import { type Drawn, plain } from "./statements.js";
import { saysUndone } from "./stream-user.js";
import { failureOf, SyncCallback } from "./sync-callback.js";
import { SyncRuns } from "./sync-runs.js";

/** No fault lasts this long. */
const MAX_WAIT_MS = 60_000;
const READ = plain("SELECT id, length(body), substr(body, -3) FROM bulk ORDER BY id");
/** What a callback throws of its own accord. */
const DECLINED = new Error("the callback declines");

class AsyncConnection {
  readonly #stage: Stage;
  readonly #server: Server;
  readonly #client: number;
  readonly #timeoutMs: number;
  readonly #session: SyncSession;
  readonly #runs: SyncRuns;
  #calls = 0;
  #lastRun = 0;
  /** As if it had an open iterator. */
  #isBusy = false;
  #isClosed = false;

  constructor(stage: Stage, server: Server, client: number) {
    this.#stage = stage;
    this.#server = server;
    this.#client = client;
    this.#timeoutMs = stage.isCalm ? TIMEOUTS.busyTimeoutMs : stage.dice.pick([250, 1000, 3000]);
    this.#session = server.sync.connect(this.#timeoutMs);
    this.#runs = new SyncRuns(stage, this.#session.runner);
  }

  /** Resolves when the caller has been told. */
  async call(): Promise<void> {
    const stage = this.#stage;
    const { dice, statements, history, reach } = stage;
    const drawn = Array.from({ length: 1 + dice.below(3) }, () =>
      dice.chance(0.1) ? statements.control() : statements.any(false),
    );
    const transaction = history.begin(this.#client, this);
    const seen: Transaction["seen"] = [];
    let hasRun = false;
    let isSettled = false;
    let number = 0;
    const work = (): void => {
      assert.ok(!hasRun && !isSettled, "runsOnce: a callback runs again, or after its caller was told");
      assert.ok(number > this.#lastRun, "runsInOrder: a callback overtakes an earlier one");
      assert.ok(!this.#isBusy && !this.#isClosed, "runsWhenFree: its connection is busy or closed");
      assert.ok(!this.#server.thread.isPaused, "runsWhenFree: a callback runs within a synchronous call");
      hasRun = true;
      this.#lastRun = number;
      this.#runStatements(drawn, seen);
    };
    const called = this.#server.whileAlive(() => {
      this.#calls += 1;
      number = this.#calls;
      if (this.#isClosed) throw new SqlError("CLOSED", "the connection is closed");
      const around = <T>(whole: () => T): T => this.#sighted(transaction, whole);
      return runAsync(this.#session, work, { hasIterator: () => this.#isBusy, around });
    });
    const error: unknown = await called.then(
      () => null,
      (thrown: unknown) => thrown,
    );
    isSettled = true;
    trace?.(
      `client ${this.#client}, async: ${seen.map(({ sql, result }) => `${sql} -> ${result}`)}: ${error}`,
    );
    if (error === null || error === DECLINED || (error instanceof SqlError && isSqlError(error.code))) {
      assert.ok(hasRun, "runsOnce: a caller is told a result, but its callback has not run");
      const result = error instanceof SqlError ? failed(error) : DONE;
      const isOfCommit = error === null || (error !== DECLINED && !seen.at(-1)!.result.startsWith("failed"));
      transaction.seen.push({ sql: "BEGIN", method: "script", result: DONE }, ...seen);
      if (isOfCommit) transaction.seen.push({ sql: "COMMIT", method: "script", result });
      else if (error === DECLINED) transaction.seen.push({ sql: "ROLLBACK", method: "script", result });
      if (error !== null) reach("a callback of async fails");
      return;
    }
    if (!(error instanceof SqlError || error instanceof Failure)) throw error;
    const whole = ["BEGIN", ...seen.map(({ sql }) => sql), "COMMIT"].join(";");
    if (!(this.#isClosed && error.code === "CLOSED" && !hasRun)) stage.excuse(error, whole);
    transaction.lost = { statements: [whole], code: error.code, isUndone: saysUndone(error) };
    if (hasRun) reach("a callback of async has run in vain");
  }

  /** Reads beside its own callbacks in flight, or writes ahead of those that wait. */
  async useSynchronously(): Promise<void> {
    const stage = this.#stage;
    const { dice, history, statements, finalReads } = stage;
    const { sql, args, literal } = dice.chance(0.5)
      ? dice.pick([READ, statements.read()])
      : statements.write();
    const callback = await SyncCallback.begin(stage, this.#server);
    const transaction = history.begin(this.#client, this);
    const endRead = finalReads.begin(this.#server.id);
    const run = async (): Promise<StoredValue[][]> => {
      this.#server.thread.checkReplicaLives();
      return callback.run(rowsOf(this.#session, boundQuery({ sql, args })), this.#timeoutMs);
    };
    const outcome = await run().catch(asError);
    const hasMetFault = outcome instanceof Error && !isSqlError(outcome.code);
    const last = this.#runs.report(transaction, hasMetFault ? "provisional" : "final");
    callback.end();
    if (hasMetFault) {
      const failure = outcome instanceof SqlError ? failureOf(stage, outcome) : outcome;
      stage.excuse(failure, literal);
      transaction.lost = { statements: [literal], code: failure.code, isUndone: saysUndone(failure) };
      return;
    }
    const { changes } = this.#session.runner;
    const result = outcome instanceof Error ? failed(outcome) : resultOf(literal, outcome, changes);
    transaction.seen.push({ sql: literal, method: "execute", result });
    if (last?.draft === null) endRead(last.base);
  }

  async keepBusy(ms: number): Promise<void> {
    this.#isBusy = true;
    await this.#stage.world.sleep(ms);
    this.#isBusy = false;
  }

  close(): Promise<void> {
    return this.#server.whileAlive(async () => {
      this.#session.close();
      this.#isClosed = true;
    });
  }

  /** Like a program, it throws the first error. */
  #runStatements(drawn: readonly Drawn[], seen: Transaction["seen"]): void {
    const session = this.#session;
    for (const { sql, args, literal } of drawn) {
      const rows = orError(() => withoutWaiting(rowsOf(session, boundQuery({ sql, args }))));
      const result =
        rows instanceof SqlError ? failed(rows) : resultOf(literal, rows, session.runner.changes);
      seen.push({ sql: literal, method: "execute", result });
      if (rows instanceof SqlError) throw rows;
    }
    if (this.#stage.dice.chance(0.15)) throw DECLINED;
  }

  /** Tells the history where the transaction has run, at once, because the order of a batch counts. */
  #sighted<T>(transaction: Transaction, whole: () => T): T {
    try {
      this.#server.thread.checkReplicaLives();
      return whole();
    } finally {
      this.#runs.reportCallback(transaction);
    }
  }
}

function asError(error: unknown): SqlError | Failure {
  if (error instanceof SqlError || error instanceof Failure) return error;
  throw error;
}

export async function callAsync(stage: Stage, server: Server, client: number): Promise<void> {
  const { dice, world } = stage;
  const connections = Array.from(
    { length: 1 + dice.below(2) },
    () => new AsyncConnection(stage, server, client),
  );
  const pending: Promise<void>[] = [];
  const meanwhile = (work: Promise<void>): void =>
    void pending.push(work.catch((error: Error) => world.fail(error)));
  try {
    for (let left = 2 + dice.below(10); left > 0; left -= 1) {
      const connection = dice.pick(connections);
      const step = dice.chooseWeighted("asyncStep", { call: 8, pause: 3, sync: 3, busy: 0.5 });
      if (step === "call") meanwhile(connection.call());
      else if (step === "pause") await world.sleep(dice.next() * dice.pick([1, 3, 20]));
      else if (step === "sync") await connection.useSynchronously();
      else meanwhile(connection.keepBusy(stage.isCalm ? 30 : dice.pick([5, 50, 400])));
    }
    if (dice.chance(0.8)) await untilTold(stage, server, pending);
    for (const connection of connections) await connection.close();
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    stage.excuse(error, "a connection with async");
  }
  await untilTold(stage, server, pending);
}

async function untilTold({ world }: Stage, { id }: Server, pending: readonly Promise<void>[]): Promise<void> {
  const told = await inTime(world.time, MAX_WAIT_MS, Promise.all(pending));
  assert.ok(told !== null, `endsInTime: a caller of async on replica ${id} is never told`);
}
