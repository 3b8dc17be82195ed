// `transaction` of better-sqlite3. Its function cannot pause, and an error of its end reaches the caller, so unlike a
// transaction that the program begins itself, it runs on top of the commits in flight.
import { kindOf } from "../../engine/statement-kind.js";
import { type SqlText, WITHOUT_ROWS } from "../sync/statement-runner.js";
import type { SyncDatabase } from "./api.js";
import type { Link } from "./link.js";

type Work = (...values: unknown[]) => unknown;

interface Bracket {
  readonly begin: SqlText;
  readonly commit: SqlText;
  readonly rollback: readonly SqlText[];
}

function bracketOf(begin: string, commit = "COMMIT", rollback = ["ROLLBACK"]): Bracket {
  const textOf = (sql: string): SqlText => ({ sql, kind: kindOf(sql) });
  return { begin: textOf(begin), commit: textOf(commit), rollback: rollback.map(textOf) };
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
  for (const mode of Object.keys(MODES)) Object.defineProperties(properties[mode]!.value, properties);
  return properties.default!.value;
}

function runWithin(link: Link, { begin, commit, rollback }: Bracket, work: () => unknown): unknown {
  const run = (text: SqlText): void => link.run(link.session.execute(text, WITHOUT_ROWS, false));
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
