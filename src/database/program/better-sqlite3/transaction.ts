// `transaction` of better-sqlite3. Its function cannot pause, and an error of its end reaches the caller, so unlike a
// transaction that the program begins itself, it runs on top of the commits in flight.
import { AsyncResource } from "node:async_hooks";
import { types } from "node:util";
import { type SqlText, sqlTextOf } from "../../engine/statement-kind.js";
import { WITHOUT_ROWS } from "../sync/statement-runner.js";
import type { SyncDatabase } from "./api.js";
import { type Link, publicErrorOf } from "./link.js";

type Work = (...values: unknown[]) => unknown;

interface Bracket {
  readonly begin: SqlText;
  readonly commit: SqlText;
  readonly rollback: readonly SqlText[];
}

function bracketOf(begin: string, commit = "COMMIT", rollback = ["ROLLBACK"]): Bracket {
  return { begin: sqlTextOf(begin), commit: sqlTextOf(commit), rollback: rollback.map(sqlTextOf) };
}

const MODES = {
  default: bracketOf("BEGIN"),
  deferred: bracketOf("BEGIN DEFERRED"),
  immediate: bracketOf("BEGIN IMMEDIATE"),
  exclusive: bracketOf("BEGIN EXCLUSIVE"),
};
const NESTED = bracketOf("SAVEPOINT synod_nested", "RELEASE synod_nested", [
  "ROLLBACK TO synod_nested",
  "RELEASE synod_nested",
]);

const ASYNC_WORK =
  "Transaction function cannot return a promise: remove its async and await, since its statements are synchronous";

export function transactionOf(database: SyncDatabase, link: Link, work: unknown): Work {
  if (typeof work !== "function") throw new TypeError("Expected first argument to be a function");
  link.checkFree();
  const properties: PropertyDescriptorMap = { database: { value: database, enumerable: true } };
  for (const [mode, bracket] of Object.entries(MODES))
    properties[mode] = {
      value(this: unknown, ...values: unknown[]): unknown {
        return runWithin(link, link.session.isInTransaction ? NESTED : bracket, () =>
          work.apply(this, values),
        );
      },
    };
  properties.async = {
    value(this: unknown, ...values: unknown[]): Promise<unknown> {
      // What follows its first `await` would run outside the transaction, and commit.
      if (types.isAsyncFunction(work)) return Promise.reject(new TypeError(ASYNC_WORK));
      return runLater(link, () => work.apply(this, values));
    },
  };
  for (const mode of Object.keys(MODES)) Object.defineProperties(properties[mode]!.value, properties);
  return properties.default!.value;
}

async function runLater(link: Link, work: () => unknown): Promise<unknown> {
  link.checkFree();
  if (link.session.isInTransaction)
    throw new TypeError(
      "async() cannot be called inside a transaction, whose end it would wait for: call the function itself, which makes a savepoint",
    );
  const caller = new AsyncResource("SynodTransaction");
  try {
    return await link.session.enqueue(
      () => link.iterators > 0,
      () => caller.runInAsyncScope(() => runWithin(link, MODES.immediate, work)),
    );
  } catch (error) {
    throw publicErrorOf(error);
  }
}

function runWithin(link: Link, { begin, commit, rollback }: Bracket, work: () => unknown): unknown {
  const run = (text: SqlText): void => link.run(link.session.execute(text, WITHOUT_ROWS, true));
  link.checkMayWrite();
  link.log(begin.sql);
  run(begin);
  try {
    const result = work();
    if (typeof (result as Partial<PromiseLike<unknown>> | null | undefined)?.then === "function")
      throw new TypeError("Transaction function cannot return a promise");
    link.log(commit.sql);
    run(commit);
    return result;
  } catch (error) {
    if (!link.session.isInTransaction) throw error;
    // A logger that throws must not leave the cluster's write lock held.
    for (const text of rollback) run(text);
    for (const { sql } of rollback) link.log(sql);
    throw error;
  }
}
