// The keeper: a process between the supervisor and its command (M6). It kills the command and all its descendants when
// the lease ends or the supervisor dies, so it must never wait for the supervisor, and does not hold /dev/fuse.
import { type ChildProcess, spawn } from "node:child_process";
import { messageOf } from "../../base/thrown.js";
import { NodeClock } from "../../library/node/node-clock.js";
import { openCLibrary } from "../daemon/c-library.js";
import { runCleanup } from "./cleanup.js";
import { adoptOrphans, commandOf, Descendants } from "./descendants.js";
import { HostnameSpace } from "./hostname.js";
import {
  type FromKeeper,
  machineNow,
  NOT_FOUND,
  NOT_RUNNABLE,
  type Start,
  type ToKeeper,
} from "./keeper-messages.js";
import { keepFlushing } from "./mapped-files.js";
import { PASSED_SIGNALS, statusOfSignal } from "./signals.js";

interface Run extends Start {
  /** Null once its first process has ended. */
  child: ChildProcess | null;
  isTerminating: boolean;
  /** It is null until the cleanup has begun. */
  cleaned: Promise<void> | null;
}

// Whoever kills all processes called node or synod must miss this one, or the command would live on.
process.title = "volume-keeper";
// A service manager may signal all processes at once, but only the supervisor decides what the command gets.
for (const signal of ["SIGINT", "SIGTERM", ...PASSED_SIGNALS]) process.on(signal, () => {});

const clock = new NodeClock();
const call = await openCLibrary();
let run: Run | null = null;
let leaseEnd = 0;
let timer: unknown;
const descendants = new Descendants(call, commandOf(process.pid), () => run?.child?.pid);
const hostnames = new HostnameSpace(call);
adoptOrphans(call);

function tell(message: FromKeeper): void {
  // If the supervisor is gone, `disconnect` follows.
  process.send?.(message, () => {});
}

function start(given: Start): void {
  const { file, args, cwd, user } = given.launch;
  const { env, problem } = hostnames.prepare(given.hostname, given.launch.env);
  if (problem !== null) tell({ kind: "warning", text: problem, isLasting: true });
  if (machineNow() >= leaseEnd) {
    tell({ kind: "ended", status: statusOfSignal("SIGKILL") });
    return;
  }
  const onError = ({ code, message }: NodeJS.ErrnoException): void =>
    tell({ kind: "ended", status: code === "ENOENT" ? NOT_FOUND : NOT_RUNNABLE, problem: message });
  let child: ChildProcess;
  try {
    // The user changes before the program is looked for or loaded, so root never has the command's variables (M12).
    child = spawn(file, args, { cwd, env, ...user, stdio: "inherit", detached: true });
  } catch (error) {
    onError(error as Error);
    return;
  }
  const own: Run = { ...given, child, isTerminating: false, cleaned: null };
  const over = new AbortController();
  run = own;
  child.on("error", onError);
  child.once("spawn", () => {
    tell({ kind: "started", pid: child.pid! });
    keepFlushing(call, given.volume, over.signal).catch((error: unknown) => {
      const text = `changes of mapped files are committed only when the command syncs them: ${messageOf(error)}`;
      tell({ kind: "warning", text, isLasting: true });
    });
  });
  child.once("exit", async (code, signal) => {
    own.child = null;
    // The shell of `npm start` dies of the signal without passing it on to the application.
    if (own.isTerminating) await descendants.terminate(own.stopSignal);
    await end();
    over.abort();
    tell({ kind: "ended", status: code ?? statusOfSignal(signal!) });
  });
}

/** The cleanup does not wait until the processes are gone, which takes as long as the supervisor is stuck. */
function kill(): void {
  descendants.kill();
  if (run?.cleanup == null) return;
  run.cleaned ??= runCleanup(run.cleanup, { isDetached: false }).then((text) => {
    if (text !== null) tell({ kind: "warning", text, isLasting: false });
  });
}

async function end(): Promise<void> {
  kill();
  await Promise.all([run?.cleaned, descendants.end()]);
}

async function exit(): Promise<never> {
  await end();
  process.exit(0);
}

process.on("message", (message: ToKeeper) => {
  switch (message.kind) {
    case "start":
      return start(message.start);
    case "signal":
      return void run?.child?.kill(message.name);
    case "terminate":
      if (run === null) return;
      run.isTerminating = true;
      return void run.child?.kill(run.stopSignal);
    case "kill":
      return kill();
    case "keepUntil":
      leaseEnd = message.machineMs;
      clock.cancel(timer);
      timer = clock.at(clock.now() + leaseEnd - machineNow(), kill);
  }
});
process.on("SIGCHLD", () => descendants.reap());
process.on("disconnect", exit);
if (!process.connected) await exit();
