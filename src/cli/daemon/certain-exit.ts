// Makes sure that the process ends when it exits. Node.js first waits for its threads, and can deadlock there
// (https://github.com/nodejs/node/issues/54918) or wait for a disk that hangs; lmdb waits for its writer. A member
// needs none of that: its data survives a kill.
import { spawn } from "node:child_process";
import { openCLibrary } from "./c-library.js";
import { logOutput } from "./log-output.js";

const GRACE_MS = 5000;
/** Its input ends with the process that it watches, so it cannot kill a later one with the same id. */
const WATCHDOG = `process.on("SIGUSR1", () => {});
process.stdin.on("close", () => process.kill(process.pid, "SIGKILL")).resume();
setTimeout(() => process.kill(Number(process.argv[1]), "SIGKILL"), ${GRACE_MS});`;

/** Rejects without Linux or ffi-rs. Then an exit that hangs is ended by a kill, which loses the exit status. */
export async function makeExitCertain(): Promise<void> {
  process.prependListener("exit", startWatchdog);
  // Node.js writes profiles and coverage during its exit.
  const flags = `${process.execArgv} ${process.env.NODE_OPTIONS}`;
  if (flags.includes("-prof") || process.env.NODE_V8_COVERAGE) return;
  const call = await openCLibrary();
  process.prependListener("exit", (status) => {
    logOutput().finish();
    call("_exit", status);
  });
}

function startWatchdog(): void {
  const env = { ...process.env, NODE_OPTIONS: "", NODE_V8_COVERAGE: "" };
  spawn(process.execPath, ["-e", WATCHDOG, `${process.pid}`], { stdio: ["pipe", "ignore", "ignore"], env });
}
