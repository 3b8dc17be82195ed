// Whether this process is a worker of `node:cluster`.
import { workerData } from "node:worker_threads";

/** Node.js answers this only in the main thread, so a replica's thread is told in its `workerData`. */
export function isClusterWorker(): boolean {
  // Loaded only in a child process. The types describe it as an ES module.
  const cluster = process.send && (process.getBuiltinModule("node:cluster") as { isWorker?: boolean });
  return cluster?.isWorker === true || workerData?.isClusterWorker === true;
}
