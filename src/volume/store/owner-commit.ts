// How long an owner goes on trying a commit (M5).
import type { CancelSignal } from "../../base/cancel.js";
import type { Timers } from "../../base/clock.js";
import { codeOf } from "../../base/thrown.js";
import { type Connection, isPassing, persist, type Run } from "./connection.js";
import { EpochLost } from "./tenure.js";

const FAILING_MS = 30_000;

export interface CommitPorts {
  readonly connection: Connection;
  readonly clock: Timers;
  readonly signal: CancelSignal;
  /** False once another machine is known to have room (M21). */
  mayWaitForSpace?(): boolean;
}

/**
 * Repeats `work`, which must apply at most once, for as long as the database is busy. Any other failure ends that after
 * 30 s, even a full disk, since another machine may do better. Rejects at once with `EpochLost`.
 */
export function commitAsOwner<T>(
  { connection, clock, signal, mayWaitForSpace }: CommitPorts,
  work: (run: Run) => T,
): Promise<T> {
  let failingSince: number | undefined;
  const mayRepeat = (error: unknown): boolean => {
    if (isPassing(error) && codeOf(error) !== "SQLITE_FULL") return true;
    if (codeOf(error) === "SQLITE_FULL" && mayWaitForSpace?.() === false) return false;
    failingSince ??= clock.now();
    return !(error instanceof EpochLost) && clock.now() < failingSince + FAILING_MS;
  };
  return persist(clock, signal, () => connection.transact(work), mayRepeat);
}
