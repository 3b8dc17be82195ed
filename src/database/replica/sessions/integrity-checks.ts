// A bug in the engine would make a damaged page with a valid checksum, and all replicas would take it. Only SQLite can
// find that, so the leader asks it from time to time.

import { repeat } from "../../../base/wait.js";
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { NEW_STREAM } from "../../engine/stream-values.js";
import { errorOf, type Task } from "../../tasks/messages.js";
import { plainQuery } from "../../tasks/runner.js";
import type { Context } from "./context.js";
import { PROGRAM_OWNER } from "./origins.js";
import { readOn } from "./reading.js";

const HOUR_MS = 3_600_000;
const EVERY_HOURS = 24;

/** Returns the function that ends them. Tests shorten the hour. */
export function startIntegrityChecks(context: Context, hourMs = HOUR_MS): () => void {
  const { replica } = context;
  let alarm = "";
  const onVerdict = (damage: string | null): void => {
    context.alarms.delete(alarm);
    if (damage === null) return;
    alarm = `SQLite finds the database damaged on all replicas (${damage}): run REINDEX if the message names an index, and otherwise restore a backup`;
    context.raiseAlarm(alarm);
  };
  return repeat(replica.clock, hourMs, () => {
    const isDue = replica.leadingBallot !== 0 || context.alarms.has(alarm);
    if (!isDue) return hourMs;
    findDamage(context).then(onVerdict, (error: unknown) => {
      if (replica.isOpen)
        replica.report(
          `the daily integrity check of the database did not finish: ${sqlErrorOf(error).message}`,
          error,
        );
    });
    return EVERY_HOURS * hourMs;
  });
}

/** Resolves with SQLite's first complaint, or with null. */
export async function findDamage(context: Context): Promise<string | null> {
  const client = { isGone: false };
  const task: Task = {
    stream: context.newStream(),
    values: { ...NEW_STREAM, pragmas: { ignore_check_constraints: 1 } },
    queries: [{ ...plainQuery("PRAGMA integrity_check(1)"), wantsRows: true }],
    form: "plain",
    mode: "readOnly",
    mostBytes: 1 << 20,
    timeoutMs: EVERY_HOURS * HOUR_MS,
  };
  const snapshot = await context.pinLatest();
  try {
    const { result } = await readOn(context, await context.threads.takeReader(client, PROGRAM_OWNER), {
      task,
      snapshot,
      client,
    });
    if (result.failure?.code === "SQLITE_CORRUPT") return result.failure.message;
    if (result.failure !== null) throw errorOf(result.failure);
    const verdict = String(result.results[0]!.rows[0]![0]);
    return verdict === "ok" ? null : verdict.replaceAll("\n", " ");
  } finally {
    context.pages.release(snapshot);
  }
}
