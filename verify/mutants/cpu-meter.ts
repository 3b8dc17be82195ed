// Loaded before the program of a trial. It writes the CPU seconds of the process to descriptor 3, as lines, from a
// thread of its own, because a planted bug may keep the main thread in a loop.
import { writeSync } from "node:fs";
import { isMainThread, Worker, workerData } from "node:worker_threads";

const REPORT_MS = 250;

function report(): void {
  const { user, system } = process.cpuUsage();
  writeSync(3, `${(user + system) / 1e6}\n`);
}

if (workerData === import.meta.url) {
  setInterval(report, REPORT_MS);
} else if (isMainThread) {
  // Processes that the program forks have another descriptor 3.
  process.execArgv = process.execArgv.filter((flag) => !flag.endsWith(import.meta.url));
  new Worker(new URL(import.meta.url), { workerData: import.meta.url, execArgv: [] }).unref();
  process.on("exit", report);
}
