// The command or query that is running. Statements look it up here, so one that is kept belongs to no replica.
import { MachineMismatch } from "../library/for-products/errors.js";
import type { CommandContext } from "../library/for-products/machines.js";
import type { SqlDatabase } from "../sqlite/named-commands/sql-database.js";
import type { Tables } from "./tables.js";

export interface Call {
  readonly name: string;
  readonly db: SqlDatabase;
  /** Null in a query. */
  readonly command: CommandContext | null;
  /** Those of the version in force. */
  readonly tables: Tables;
  /** Those that all of the program's migrations make. */
  readonly newest: Tables;
  /** Whether the program has migrations that have yet to run. */
  readonly isBehind: boolean;
}

let running: Call | null = null;
let mismatch: MachineMismatch | null = null;

export function during(call: Call, run: () => unknown): unknown {
  const outer = { running, mismatch };
  running = call;
  mismatch = null;
  try {
    const result = run();
    if (mismatch !== null) throw mismatch;
    return result;
  } catch (error) {
    throw mismatch ?? error;
  } finally {
    ({ running, mismatch } = outer);
  }
}

export function runningCall(): Call {
  if (running !== null) return running;
  throw new Error(
    "the database can be used only while a command or query runs: end each statement with .run(), .get(), .all() or .sync(), and do not await it",
  );
}

/** Stops the replica, even if the command catches this: after a refusal, it would differ from an older program. */
export function stopReplica(reason: string): never {
  mismatch ??= new MachineMismatch(reason);
  throw mismatch;
}
