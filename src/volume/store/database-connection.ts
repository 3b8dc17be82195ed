// A volume's connection to a real database. It uses that as any program would.
import type { ReplicatedDatabase, SyncDatabase } from "../../database/index.js";
import type { Connection, Row, Run } from "./connection.js";

/** A read that waits blocks the event loop, so it gives up soon, and is repeated. */
export const READ_TIMEOUT_MS = 250;
/** For the database. An owner is the only writer, and catches up each second, so its reads need no round trip. */
export const MAX_AGE_MS = 2000;

/** It ends with the database. */
export function connectionTo(database: ReplicatedDatabase): Connection {
  // A read on the writer's connection would wait for its commit.
  const reader = database.connectSync({ readonly: true, timeout: READ_TIMEOUT_MS });
  const writer = database.connectSync();
  // Backups leave out free pages. This clears what a deleted file has had in the others.
  writer.pragma("secure_delete = FAST");
  const read = runnerOf(reader);
  const write = runnerOf(writer);
  const transaction = writer.transaction((work: (run: Run) => unknown) => work(write));
  return {
    read: async (sql, ...values) => read(sql, ...values),
    transact: <T>(work: (run: Run) => T) => transaction.async(work) as Promise<T>,
  };
}

/** A volume has a few dozen statements, so all stay prepared. */
function runnerOf(db: SyncDatabase): Run {
  const statements = new Map<string, ReturnType<SyncDatabase["prepare"]>>();
  return (sql, ...values) => {
    let statement = statements.get(sql);
    if (statement === undefined) {
      statement = db.prepare(sql).safeIntegers();
      if (statement.reader) statement.raw();
      statements.set(sql, statement);
    }
    if (statement.reader) return statement.all(values) as Row[];
    statement.run(values);
    return [];
  };
}
