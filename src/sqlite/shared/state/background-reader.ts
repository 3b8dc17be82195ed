// Runs long queries in a worker thread, so that the replica keeps serving. Nobody else may have the file open.
import { once } from "node:events";
import { createRequire } from "node:module";
import { Worker } from "node:worker_threads";
import { nextTurn } from "../../../runtime/timers.js";
import { Connection } from "../native/connection.js";
import { builtInDriverIfAny, type SqliteDriver } from "../native/driver.js";

export interface BackgroundReader {
  /** One call at a time. Rejects with the driver's error. */
  rows(sql: string): Promise<object[]>;
  close(): Promise<unknown>;
}

/** As text, because a program that is bundled has no file of ours to start. Cloning an error would lose its codes. */
const THREAD = `
  const { parentPort, workerData } = require("node:worker_threads");
  const exported = require(workerData.module);
  const db = new (exported.DatabaseSync ?? exported)(workerData.path);
  db.exec(workerData.settings);
  parentPort.on("message", (sql) => {
    try {
      parentPort.postMessage({ rows: db.prepare(sql).all() });
    } catch ({ message, code, errcode }) {
      parentPort.postMessage({ error: { message, code, errcode } });
    }
  });`;

/** `settings` are pragmas. A driver that a thread cannot load runs here, with a pause before each query. */
export function backgroundReader(driver: SqliteDriver, path: string, settings: string): BackgroundReader {
  const module = moduleOf(driver);
  if (module === undefined) {
    const db = new Connection(driver, path);
    db.exec(settings);
    return { rows: (sql) => nextTurn().then(() => db.rows(sql)), close: async () => db.close() };
  }
  const thread = new Worker(THREAD, {
    eval: true,
    execArgv: ["--no-warnings"],
    workerData: { module, path, settings },
  });
  return {
    async rows(sql) {
      thread.postMessage(sql);
      const [{ rows, error }] = await once(thread, "message");
      if (error !== undefined) throw Object.assign(new Error(error.message), error);
      return rows;
    },
    close: () => thread.terminate(),
  };
}

function moduleOf(driver: SqliteDriver): string | undefined {
  const loaded = Object.values(createRequire(process.execPath).cache).find(
    (each) => each?.exports === driver,
  );
  return loaded?.filename ?? (driver === builtInDriverIfAny() ? "node:sqlite" : undefined);
}
