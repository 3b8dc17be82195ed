// Synchronous connections in virtual time: their host, and their calls with rows as data.
import assert from "node:assert/strict";
import type { Query } from "../sql/hrana/backend.js";
import type { StoredValue } from "../sql/queries/stored-value.js";
import { QueryExecution } from "./engine/query-execution.js";
import { kindOf } from "./engine/statement-kind.js";
import type { Scalar } from "./engine/user-functions.js";
import type { ProgramSide } from "./program/program-side.js";
import { CallbackQueue } from "./program/sync/callback-queue.js";
import type { Cursor } from "./program/sync/cursor.js";
import { SyncContext } from "./program/sync/sync-context.js";
import { SyncSession } from "./program/sync/sync-session.js";
import type { Steps, Wait } from "./program/sync/waits.js";
import type { SessionTimeouts } from "./replica/sessions/context.js";
import type { ThreadPlatform } from "./replica/workers/port.js";
import { plainQuery } from "./tasks/runner.js";

/** A function of the program that returns its argument. */
export const SAME: Scalar = {
  name: "same",
  parameters: 1,
  isDeterministic: true,
  call: ([value]) => value ?? null,
};

export class SimulatedSync {
  readonly #afterCallback: (() => void)[] = [];
  #stalled: (() => void)[] | null = null;
  readonly #callbacks: CallbackQueue;
  readonly context: SyncContext;

  constructor(program: ProgramSide, threads: ThreadPlatform, timeouts: SessionTimeouts) {
    const soon = (task: () => void): void =>
      this.#stalled === null ? program.replica.clock.soon(task) : void this.#stalled.push(task);
    this.context = new SyncContext(program, {
      ...threads.inPlaceHost(),
      options: timeouts,
      thread: { lastReplica: null },
      afterCallback: (task) => void this.#afterCallback.push(task),
      // A microtask could run while a simulated synchronous call waits.
      defer: soon,
      soon,
      isDateFaked: () => false,
    });
    this.#callbacks = new CallbackQueue(this.context);
  }

  connect(timeoutMs: number, isReadOnly = false): SyncSession {
    return new SyncSession(this.context, this.#callbacks, { isReadOnly, timeoutMs });
  }

  /** Holds back what the connections do in the background. Returns the function that lets it go on. */
  stallEventLoop(): () => void {
    const tasks: (() => void)[] = [];
    this.#stalled = tasks;
    return () => {
      this.#stalled = null;
      for (const task of tasks) task();
    };
  }

  /** Until this is called, all calls belong to one callback of the program. */
  endCallback(): void {
    for (const task of this.#afterCallback.splice(0)) task();
  }
}

export function untilSettled(wait: Wait): Promise<void> {
  return new Promise((resolve) => {
    wait.onSettled = resolve;
  });
}

export async function drive<T>(steps: Steps<T>, sleepThrough = untilSettled): Promise<T> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done) return step.value;
    await sleepThrough(step.value);
  }
}

export function executionOf(query: Query): QueryExecution {
  return new QueryExecution({ ...query, wantsRows: true }, { mostBytes: Number.POSITIVE_INFINITY }, false);
}

export function* rowsOf(session: SyncSession, query: Query, isOfWrapper = false): Steps<StoredValue[][]> {
  const execution = executionOf(query);
  yield* session.execute({ sql: query.sql, kind: kindOf(query.sql) }, execution, isOfWrapper);
  return execution.result(null).rows.map((row) => [...row]);
}

export function openCursor(session: SyncSession, query: Query): Steps<Cursor<StoredValue[]>> {
  return session.openCursor({
    sql: query.sql,
    bind: (prepared) => executionOf(query).bind(prepared),
    rowOf: (prepared) => prepared.row(),
  });
}

/** For the statements of a callback of `async`. */
export function withoutWaiting<T>(steps: Steps<T>): T {
  const step = steps.next();
  assert.ok(step.done, "neverBlocks: a statement in a callback of async() waits for the replica");
  return step.value;
}

interface AsyncOptions {
  hasIterator?(): boolean;
  /** It gets the whole transaction, and runs it. */
  around?<T>(transaction: () => T): T;
}

/** Like `async` of a transaction function. `work` runs its statements with `withoutWaiting`. */
export function runAsync<T>(session: SyncSession, work: () => T, options: AsyncOptions = {}): Promise<T> {
  const { hasIterator = () => false, around = (whole) => whole() } = options;
  const control = (sql: string): unknown => withoutWaiting(rowsOf(session, plainQuery(sql), true));
  const transaction = (): T => {
    control("BEGIN IMMEDIATE");
    try {
      const result = work();
      control("COMMIT");
      return result;
    } catch (error) {
      if (session.isInTransaction) control("ROLLBACK");
      throw error;
    }
  };
  return session.enqueue(hasIterator, () => around(transaction));
}
