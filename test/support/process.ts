// Starts programs and reads their output. Those that still run when this process exits or is interrupted are killed.
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { constants } from "node:os";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { PROGRAM } from "./checkout.js";
import { until } from "./until.js";

const KEPT_LINES = 10_000;
const LINE_TIMEOUT_MS = 120_000;

export interface StartOptions {
  /** In addition to the variables of this process. */
  readonly env?: NodeJS.ProcessEnv;
  readonly cwd?: string;
  /** Runs it as another user, which only root can do. */
  readonly user?: { readonly uid: number; readonly gid: number };
  /** Written to its standard input, which stays open. */
  readonly input?: string;
  /** Opens a channel for `process.send`, to a program that Node.js runs. */
  readonly ipc?: boolean;
  readonly onLine?: (line: string) => void;
}

const unfinished = new Set<Running>();

export class Running {
  readonly process: ChildProcess;
  readonly pid: number;
  /** The latest lines of its standard output and standard error, as `readable` returns them. */
  readonly lines: string[] = [];
  /** The exit status, or the signal that ended it. By then, `lines` is complete. */
  readonly ended: Promise<number | string>;
  readonly #waiting = new Set<(line: string) => void>();

  constructor(child: ChildProcess, onLine?: (line: string) => void) {
    this.process = child;
    this.pid = child.pid!;
    const take = (raw: string): void => {
      const line = readable(raw);
      if (this.lines.push(line) > KEPT_LINES) this.lines.shift();
      onLine?.(raw);
      for (const look of this.#waiting) look(line);
    };
    for (const input of [child.stdout!, child.stderr!]) createInterface({ input }).on("line", take);
    child.on("error", (error) => take(error.message));
    this.ended = new Promise((resolve) =>
      child.once("close", (status, signal) => resolve(status ?? signal!)),
    );
  }

  get isRunning(): boolean {
    return this.process.exitCode === null && this.process.signalCode === null;
  }

  get output(): string {
    return this.lines.join("\n");
  }

  /** The first line that begins with this text, or matches this pattern. Rejects at its end, or after a timeout. */
  line(wanted: string | RegExp): Promise<string> {
    return new Promise((resolve, reject) => {
      const look = (line: string): void => {
        if (!(typeof wanted === "string" ? line.startsWith(wanted) : wanted.test(line))) return;
        this.#waiting.delete(look);
        resolve(line);
      };
      this.#waiting.add(look);
      for (const line of this.lines) look(line);
      const fail = (how: string): void =>
        reject(new Error(`${how} before "${wanted}" came:\n${this.output}`));
      setTimeout(fail, LINE_TIMEOUT_MS, `${LINE_TIMEOUT_MS / 1000} s passed`).unref();
      void this.ended.then(() => fail("it ended"));
    });
  }

  /** Waits for its end and returns its output. Rejects unless the exit status is 0. */
  async succeeded(): Promise<string> {
    assert.equal(await this.ended, 0, this.output);
    return this.output;
  }

  stop(signal: NodeJS.Signals = "SIGKILL"): Promise<number | string> {
    this.process.kill(signal);
    return this.ended;
  }
}

/** The reason why a server exits reads the same in tests whatever its log format is: `Error: ...`. */
function readable(line: string): string {
  return /^\{"level":.*"exitStatus":/.test(line) ? `Error: ${JSON.parse(line).msg}` : line;
}

/** The developer's own settings could send a test's backups, or credentials, to a real store. */
function withoutAws(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith("AWS_")));
}

export function start(program: string, args: readonly string[], options: StartOptions = {}): Running {
  const { env, cwd, user, input, ipc, onLine } = options;
  const child = spawn(program, args, {
    env: { ...withoutAws(process.env), ...env },
    cwd,
    ...user,
    stdio: [input === undefined ? "ignore" : "pipe", "pipe", "pipe", ipc ? "ipc" : "ignore"],
  });
  // A program may end without reading its input.
  child.stdin?.on("error", () => {}).write(input);
  const running = new Running(child, onLine);
  if (unfinished.add(running).size === 1) guard("prependListener");
  void running.ended.then(() => {
    unfinished.delete(running);
    if (unfinished.size === 0) guard("off");
  });
  return running;
}

export function startSynod(args: readonly string[], options?: StartOptions): Running {
  return start(process.execPath, [PROGRAM, ...args], options);
}

/** Runs a program to its end, for when the exact text of each stream matters. */
export async function run(
  program: string,
  args: readonly string[],
  options?: StartOptions,
): Promise<{ status: number | string; stdout: string; stderr: string }> {
  const { process: child, ended } = start(program, args, options);
  child.stdin?.end();
  const [status, stdout, stderr] = await Promise.all([ended, text(child.stdout!), text(child.stderr!)]);
  return { status, stdout, stderr };
}

/** Kills everything that was started here, and waits for its end. */
export async function stopAll(): Promise<void> {
  await Promise.all([...unfinished].map((running) => running.stop()));
}

/** Only while there is something to kill, because a listener cannot interrupt a busy process as the signal would. */
function guard(change: "prependListener" | "off"): void {
  const events: NodeJS.EventEmitter = process;
  events[change]("exit", onExit);
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) events[change](signal, onSignal);
}

function onExit(): void {
  void stopAll();
}

/** Without a listener, a signal ends this process without an `exit` event. A program with its own decides itself. */
function onSignal(signal: NodeJS.Signals): void {
  if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
}

/** Ids and command lines of all other processes whose command line contains `word`. */
export function processesWith(word: string): { pid: number; command: string }[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .map((name) => ({ pid: Number(name), command: commandLine(name) }))
    .filter(({ command }) => command.includes(word));
}

export function childrenOf(pid: number): number[] {
  return (readFileSync(`/proc/${pid}/task/${pid}/children`, "latin1").match(/\d+/g) ?? []).map(Number);
}

/** Empty if the process is gone, or has ended but was not yet waited for. */
function commandLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ");
  } catch (error) {
    if (["ENOENT", "ESRCH"].includes((error as NodeJS.ErrnoException).code ?? "")) return "";
    throw error;
  }
}

/** Waits until no command line contains `word`. */
export async function allGone(word: string): Promise<void> {
  const left = (): string => JSON.stringify(processesWith(word));
  await until(() => processesWith(word).length === 0, left, { everyMs: 50 });
}
