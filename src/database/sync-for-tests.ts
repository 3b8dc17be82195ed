// Synchronous connections in virtual time: their host, and their calls with rows as data.
import type { Query } from "../sql/hrana/backend.js";
import type { StoredValue } from "../sql/queries/stored-value.js";
import { QueryExecution } from "./engine/query-execution.js";
import { kindOf } from "./engine/statement-kind.js";
import type { Scalar } from "./engine/user-functions.js";
import type { ProgramSide } from "./program/program-side.js";
import { SyncContext } from "./program/sync/sync-context.js";
import type { SyncSession } from "./program/sync/sync-session.js";
import type { Steps, Wait } from "./program/sync/waits.js";
import type { SessionTimeouts } from "./replica/sessions/context.js";
import type { ThreadPlatform } from "./replica/workers/port.js";

/** A function of the program that returns its argument. */
export const SAME: Scalar = {
  name: "same",
  parameters: 1,
  isDeterministic: true,
  call: ([value]) => value ?? null,
};

export class SimulatedSync {
  readonly #afterCallback: (() => void)[] = [];
  readonly context: SyncContext;

  constructor(program: ProgramSide, threads: ThreadPlatform, timeouts: SessionTimeouts) {
    this.context = new SyncContext(program, {
      ...threads.inPlaceHost(),
      options: timeouts,
      thread: { lastReplica: null },
      afterCallback: (task) => void this.#afterCallback.push(task),
      isDateFaked: () => false,
    });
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

export function* rowsOf(session: SyncSession, query: Query, isConfirmed = true): Steps<StoredValue[][]> {
  const execution = executionOf(query);
  yield* session.execute({ sql: query.sql, kind: kindOf(query.sql) }, execution, isConfirmed);
  return execution.result(null).rows.map((row) => [...row]);
}
