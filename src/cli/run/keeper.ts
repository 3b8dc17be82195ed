// The keeper: a process between the supervisor and its command (M6). It kills the command and all its descendants when
// the lease ends or the supervisor dies, so it must never wait for the supervisor, and does not hold /dev/fuse.
import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import { NodeClock } from "../../library/node/node-clock.js";
import { openCLibrary } from "../daemon/c-library.js";
import { Descendants } from "./descendants.js";
import {
  type FromKeeper,
  type Launch,
  machineNow,
  NOT_FOUND,
  NOT_RUNNABLE,
  type ToKeeper,
} from "./keeper-messages.js";

const KILLED_BY_SIGNAL = 128;

// Whoever kills all processes called node or synod must miss this one, or the command would live on.
process.title = "volume-keeper";

const clock = new NodeClock();
let command: ChildProcess | null = null;
let isTerminating = false;
let leaseEnd = 0;
let timer: unknown;
const descendants = new Descendants(await openCLibrary(), () => command?.pid);

function tell(message: FromKeeper): void {
  // If the supervisor is gone, `disconnect` follows.
  process.send?.(message, () => {});
}

function start({ file, args, cwd, env, user }: Launch): void {
  if (machineNow() >= leaseEnd) {
    tell({ kind: "ended", status: KILLED_BY_SIGNAL + constants.signals.SIGKILL });
    return;
  }
  const onError = ({ code, message }: NodeJS.ErrnoException): void =>
    tell({ kind: "ended", status: code === "ENOENT" ? NOT_FOUND : NOT_RUNNABLE, problem: message });
  try {
    command = spawn(file, args, { cwd, env, ...user, stdio: "inherit", detached: true });
  } catch (error) {
    onError(error as Error);
    return;
  }
  command.once("spawn", () => tell({ kind: "started" }));
  command.on("error", onError);
  command.once("exit", async (code, signal) => {
    command = null;
    // The shell of `npm start` dies of SIGTERM without passing it on to the application.
    await (isTerminating ? descendants.terminate() : descendants.end());
    tell({ kind: "ended", status: code ?? KILLED_BY_SIGNAL + constants.signals[signal!] });
  });
}

async function exit(): Promise<never> {
  await descendants.end();
  process.exit(0);
}

process.on("message", (message: ToKeeper) => {
  if (message.kind === "start") start(message.launch);
  else if (message.kind === "terminate") {
    isTerminating = true;
    command?.kill("SIGTERM");
  } else if (message.kind === "kill") descendants.kill();
  else {
    leaseEnd = message.machineMs;
    clock.cancel(timer);
    timer = clock.at(clock.now() + leaseEnd - machineNow(), () => descendants.kill());
  }
});
process.on("SIGCHLD", () => descendants.reap());
// A service manager may signal all processes at once, but only the supervisor decides when the command ends.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => {});
process.on("disconnect", exit);
if (!process.connected) await exit();
