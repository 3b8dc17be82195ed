// The keeper: a process between the supervisor and its command (M6). It kills the command and all its descendants when
// the lease ends or the supervisor dies, so it must never wait for the supervisor, and does not hold /dev/fuse.
import { type ChildProcess, spawn } from "node:child_process";
import { messageOf } from "../../base/thrown.js";
import { NodeClock } from "../../library/node/node-clock.js";
import { openCLibrary } from "../daemon/c-library.js";
import { HostnameSpace } from "./command/hostname.js";
import {
  type FromKeeper,
  NOT_FOUND,
  NOT_RUNNABLE,
  notStarted,
  type Start,
  type ToKeeper,
} from "./command/keeper-messages.js";
import { keepFlushing } from "./command/mapped-files.js";
import { runCleanup, runHealthCheck } from "./command/shell-lines.js";
import { removeDeadMounts } from "./mount/device.js";
import { adoptOrphans, commandOf, Descendants, killTrees } from "./system/descendants.js";
import { machineNow } from "./system/machine-clock.js";
import { type BareMountPoint, removeMountPoint } from "./system/mount-point.js";
import { isHelper } from "./system/own-children.js";
import { withDirectory } from "./system/path-owners.js";
import { PASSED_SIGNALS, statusOfSignal } from "./system/signals.js";

/** A timer stands still while the machine is suspended, so the lease is looked at this often. */
const LEASE_CHECK_MS = 200;

interface Run extends Start {
  /** Null once its first process has ended. */
  child: ChildProcess | null;
  isTerminating: boolean;
  /** Resolves with whether the cleanup has succeeded. It is null until that has begun. */
  cleaned: Promise<boolean> | null;
}

// Whoever kills all processes called node or synod must miss this one, or the command would live on.
process.title = "volume-keeper";
// A service manager may signal all processes at once, but only the supervisor decides what the command gets.
for (const signal of ["SIGINT", "SIGTERM", ...PASSED_SIGNALS]) process.on(signal, () => {});

const clock = new NodeClock();
const call = await openCLibrary();
let run: Run | null = null;
let mountPoint: BareMountPoint | null = null;
let leaseEnd = 0;
/**
 * This start waits for a renewal of the lease. A keeper that was slow may have that among its unread messages, and if
 * the lease has really ended, the supervisor ends the keeper.
 */
let delayed: Start | null = null;
let timer: unknown;
const descendants = new Descendants(call, commandOf(process.pid), () => run?.child?.pid);
/** Also the orphans of a health check or a cleanup, which are no part of the command. */
const orphans = new Descendants(
  call,
  ({ pid, parent }) => parent === process.pid && !isHelper(pid),
  () => run?.child?.pid,
);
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
  delayed = machineNow(call) >= leaseEnd ? given : null;
  if (delayed !== null) return;
  const onError = ({ code, message }: NodeJS.ErrnoException): void =>
    tell(notStarted(code === "ENOENT" ? NOT_FOUND : NOT_RUNNABLE, message));
  let child: ChildProcess;
  try {
    // The user changes before the program is looked for or loaded, so root never has the command's variables (M12).
    // But root enters the directory, so no link may have come into its path since the supervisor has checked that.
    child = withDirectory(cwd, (pinned) =>
      spawn(file, args, { cwd: pinned, env, ...user, stdio: "inherit", detached: true }),
    );
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const advice =
      code === "ENOTDIR" ? ": --chdir must be a directory, and cannot follow a link inside the volume" : "";
    tell(notStarted(NOT_RUNNABLE, `${code} for ${file} in ${cwd}${advice}`));
    return;
  }
  const own: Run = { ...given, launch: { ...given.launch, env }, child, isTerminating: false, cleaned: null };
  const over = new AbortController();
  run = own;
  child.on("error", onError);
  child.once("spawn", () => {
    tell({ kind: "started", pid: child.pid! });
    keepFlushing(call, mountPoint!.path, over.signal).catch((error: unknown) => {
      const text = `changes of mapped files are committed only when the command syncs them: ${messageOf(error)}`;
      tell({ kind: "warning", text, isLasting: true });
    });
  });
  child.once("exit", async (code, signal) => {
    const status = code ?? statusOfSignal(signal!);
    own.child = null;
    tell({ kind: "exited", status });
    // The shell of `npm start` dies of the signal without passing it on to the application.
    if (own.isTerminating) await descendants.terminate(own.stopSignal);
    await end();
    over.abort();
    tell({ kind: "ended", status, problem: null, isLeftBehind: (await own.cleaned) === false });
  });
}

function cancelDelayedStart(signal: NodeJS.Signals): void {
  delayed = null;
  tell(notStarted(statusOfSignal(signal), null));
}

/** The cleanup does not wait until the processes are gone, which takes as long as the supervisor is stuck. */
function kill(): void {
  descendants.kill();
  if (run?.cleanup == null) return;
  run.cleaned ??= runCleanup(run.cleanup, { isDetached: false }).then((text) => {
    if (text !== null) tell({ kind: "warning", text, isLasting: false });
    return text === null;
  });
}

async function end(): Promise<void> {
  kill();
  await Promise.all([run?.cleaned, descendants.end()]);
}

async function exit(): Promise<never> {
  await end();
  // A health check may be left.
  killTrees(({ parent }) => parent === process.pid);
  // M21: a service manager could not start the next supervisor in a dead mount. A living one has unmounted.
  hostnames.returnToMachine();
  if (mountPoint !== null) {
    removeDeadMounts(call, mountPoint.path);
    // The supervisor has warned of a mount point that has to stay.
    removeMountPoint(call, mountPoint);
  }
  process.exit(0);
}

function watchLease(): void {
  const leftMs = leaseEnd - machineNow(call);
  clock.cancel(timer);
  if (leftMs <= 0) kill();
  else timer = clock.at(clock.now() + Math.min(leftMs, LEASE_CHECK_MS), watchLease);
}

process.on("message", (message: ToKeeper) => {
  switch (message.kind) {
    case "mounted":
      mountPoint = message.point;
      return;
    case "check":
      return void runHealthCheck(message.line, run!.launch, message.timeoutMs).then((problem) =>
        tell({ kind: "checked", problem }),
      );
    case "start":
      return start(message.start);
    case "signal":
      return void run?.child?.kill(message.name);
    case "terminate":
      if (delayed !== null) return cancelDelayedStart(delayed.stopSignal);
      if (run === null) return;
      run.isTerminating = true;
      return void run.child?.kill(run.stopSignal);
    case "kill":
      if (delayed !== null) cancelDelayedStart("SIGKILL");
      return kill();
    case "keepUntil":
      leaseEnd = message.machineMs;
      watchLease();
      if (delayed !== null) start(delayed);
  }
});
process.on("SIGCHLD", () => orphans.reap());
process.on("disconnect", exit);
if (!process.connected) await exit();
