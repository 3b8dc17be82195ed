// What a volume needs of its database, and how it waits for one that is busy.

import type { CancelSignal } from "../../base/cancel.js";
import type { Timers } from "../../base/clock.js";
import { codeOf } from "../../base/thrown.js";
import { sleep } from "../../base/wait.js";

const RETRY_MS = 50;
/**
 * After these errors, the same call can succeed. A commit of unknown outcome must find out whether it has applied. Even
 * a read can meet a full disk, because the first one after a start proposes an entry.
 */
const PASSING_CODES: readonly unknown[] = ["SQLITE_BUSY", "OUTCOME_UNKNOWN", "SQLITE_FULL"];

/** Integers are read as bigints. */
export type Value = null | number | bigint | string | Uint8Array;
export type Row = readonly Value[];
export type Run = (sql: string, ...values: Value[]) => Row[];

export interface Connection {
  /** Sees at least all that this replica has applied. */
  read(sql: string, ...values: Value[]): Promise<Row[]>;
  /** Runs `work` in a transaction that may write, and resolves when that is committed. */
  transact<T>(work: (run: Run) => T): Promise<T>;
}

export function isPassing(error: unknown): boolean {
  return PASSING_CODES.includes(codeOf(error));
}

/** Repeats `attempt` while `mayRepeat` accepts its error. Rejects with the signal's reason once that is aborted. */
export async function persist<T>(
  clock: Timers,
  signal: CancelSignal,
  attempt: () => Promise<T>,
  mayRepeat: (error: unknown) => boolean = isPassing,
): Promise<T> {
  while (!signal.aborted) {
    try {
      return await attempt();
    } catch (error) {
      if (!mayRepeat(error)) throw error;
    }
    await sleep(clock, RETRY_MS, signal);
  }
  throw signal.reason;
}
