// The replica's half of `watch`: it waits for a commit that may have changed what a live query reads.

import type { CancelSignal } from "../../../base/cancel.js";
import { waitUntil } from "../../../library/for-products/replicas.js";
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import type { Interest } from "../../border/calls.js";
import { NEW_STREAM } from "../../engine/stream-values.js";
import { errorOf, type Task } from "../../tasks/messages.js";
import { plainQuery } from "../../tasks/runner.js";
import type { Context } from "./context.js";
import { PROGRAM_OWNER } from "./origins.js";
import { readAnywhere } from "./reading.js";

const TYPE_OF_TABLE = "SELECT type FROM pragma_table_list(?) WHERE schema = 'main'";

/** Resolves with the interest in what comes after the present state, or with null after an abort or a stop. */
export async function nextChange(
  context: Context,
  interest: Interest,
  signal: CancelSignal,
): Promise<Interest | null> {
  const { replica, pages } = context;
  const { tables, seen } = interest;
  const lastChange = (): number =>
    tables === null ? pages.current.version : Math.max(...tables.map((table) => pages.changes.of(table)));
  const isDue = (): boolean => context.refusalOfWitness !== null || (context.hasState && lastChange() > seen);
  do {
    await waitUntil(replica, isDue, { signal });
    if (signal.aborted || !replica.isOpen || replica.isClosing) return null;
  } while (!isDue());
  if (context.refusalOfWitness !== null) throw context.refusalOfWitness;
  return followSchema(context, { ...interest, seen: pages.current.version });
}

/** A name that is unknown at the start is a mistake. Later, a migration may be rebuilding its table. */
async function followSchema(context: Context, interest: Interest): Promise<Interest> {
  const { named, schema } = interest;
  const { ofSchema } = context.pages.changes;
  if (named === null || ofSchema === schema) return interest;
  const types = await typesOf(context, named).catch((error) => Promise.reject(sqlErrorOf(error)));
  const unknown = named.find((_, i) => types[i] === undefined);
  if (unknown !== undefined && schema === 0)
    throw new TypeError(
      `the tables option lists ${JSON.stringify(unknown)}, but there is no such table or view: use its SQL name, and run migrations before you watch`,
    );
  const areOrdinary = named.every((name, i) => types[i] === "table" && !/^sqlite_/i.test(name));
  return { ...interest, tables: areOrdinary ? named : null, schema: ofSchema };
}

async function typesOf(context: Context, names: readonly string[]): Promise<unknown[]> {
  const task: Task = {
    stream: context.newStream(),
    values: NEW_STREAM,
    queries: names.map((name) => ({ ...plainQuery(TYPE_OF_TABLE), positional: [name], wantsRows: true })),
    form: "plain",
    mode: "readOnly",
    mostBytes: 1 << 20,
    timeoutMs: context.timeouts.statementTimeoutMs,
  };
  const snapshot = await context.pinLatest();
  try {
    const { result } = await readAnywhere(context, {
      task,
      snapshot,
      client: { isGone: false },
      owner: PROGRAM_OWNER,
    });
    if (result.failure !== null) throw errorOf(result.failure);
    return result.results.map(({ rows }) => rows[0]?.[0]);
  } finally {
    context.pages.release(snapshot);
  }
}
