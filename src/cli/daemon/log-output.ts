// Where the lines of a JSON log go, and how text that native code writes to standard error becomes such lines. That
// text is mostly the last words of a process that aborts, so another process has to convert it: a small shell.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync } from "node:fs";
import { Socket } from "node:net";
import { isatty, WriteStream } from "node:tty";
import { UsageError } from "../failures.js";
import type { Environment } from "../variables.js";
import { type CallC, openCLibrary } from "./c-library.js";
import { LineWriter } from "./line-writer.js";
import type { Given } from "./settings.js";

export type LogLevel = "debug" | "info" | "warn" | "error";
export type LogFormat = "json" | "console";

export interface LogPlan {
  readonly name: string;
  readonly logLevel: LogLevel;
  /** Null: console on a terminal, otherwise json. */
  readonly logFormat: LogFormat | null;
}

const LOG_LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error"];
const STDOUT = 1;
const STDERR = 2;
/** Linux's values. */
const O_CLOEXEC = 0o2_000_000;
const F_DUPFD_CLOEXEC = 1030;
const POLLOUT = 4;

/**
 * $1 is the member's name in JSON. It ignores the signals that a terminal or systemd sends to all processes of the
 * service, and ends with its input. Bytes other than printable ASCII become spaces.
 */
const RELAY = `trap '' HUP INT TERM
while IFS= read -r rest || [ -n "$rest" ]; do
  [ -n "$rest" ] || continue
  text=
  while [ -n "$rest" ]; do
    plain=\${rest%%[!]\\ !#-[^-~]*}
    text=$text$plain rest=\${rest#"$plain"}
    case $rest in '"'*) text=$text'\\"' ;; '\\'*) text=$text'\\\\' ;; ?*) text="$text " ;; esac
    rest=\${rest#?}
  done
  now=$(date -u +%FT%T.000Z)
  printf '{"level":"error","time":"%s","member":%s,"source":"native","msg":"%s"}\\n' "$now" "$1" "$text"
done`;

export function logLevelOf(given: Given): LogLevel {
  const text = given.text.toLowerCase();
  // etcd's levels for errors that end the process, which are always logged here.
  const level = ["dpanic", "panic", "fatal"].includes(text)
    ? "error"
    : LOG_LEVELS.find((one) => one === text);
  if (level !== undefined) return level;
  throw new UsageError(
    `${given.source}: "${given.text}" is not a valid level; use one of ${LOG_LEVELS.join(", ")}`,
  );
}

export function logFormatOf(given: Given | undefined): LogFormat | null {
  if (given === undefined) return null;
  if (given.text === "json" || given.text === "console") return given.text;
  throw new UsageError(`${given.source}: "${given.text}" is not a valid format; use json or console`);
}

/** The setting as far as it is known before the configuration file is read. */
export function earlyLogFormat(flag: string | undefined, environment: Environment): string | null {
  return flag ?? (environment.SYNOD_LOG_FORMAT || environment.ETCD_LOG_FORMAT || null);
}

/** `format` is the setting, if there is one. */
export function isJsonLog(format: string | null | undefined): boolean {
  return (format ?? (isatty(STDERR) ? "console" : "json")) === "json";
}

let output: LineWriter | undefined;

/** The standard error that the process was started with. */
export function logOutput(): LineWriter {
  if (output === undefined) {
    output = new LineWriter({ descriptor: STDERR, stream: process.stderr });
    process.on("exit", () => output?.finish());
  }
  return output;
}

/** For a process that shares its standard error with any program, which may fail unless its writes block. */
export function leaveLogBlocking(call: CallC): void {
  // `pollfd`: the descriptor, and in the low half of the next word, the events to ask for.
  const isWritable = (): boolean =>
    call("poll", Buffer.from(Int32Array.of(STDERR, POLLOUT).buffer), 1n, 0) > 0;
  logOutput().destination = { descriptor: STDERR, stream: {}, isWritable };
}

/** Not a part of the log: programs wait for this line on standard output. */
export function printReady(text: string): void {
  new LineWriter({ descriptor: STDOUT, stream: process.stdout }).write(`ready: ${text}\n`);
}

/** A stream of the same kind as `process.stderr`, for a duplicate of its descriptor. */
function streamFor(descriptor: number): object {
  if (isatty(descriptor)) return new WriteStream(descriptor);
  return process.stderr instanceof Socket ? new Socket({ fd: descriptor, readable: false }).unref() : {};
}

/** Puts the shell between standard error and the log. Rejects without Linux, ffi-rs or a shell. */
export async function relayNativeText(name: string): Promise<void> {
  const call = await openCLibrary();
  const ends = new Int32Array(new ArrayBuffer(8));
  call("pipe2", Buffer.from(ends.buffer), O_CLOEXEC);
  const reading = ends[0]!;
  const writing = ends[1]!;
  try {
    const relay = spawn("/bin/sh", ["-c", RELAY, "synod-log", JSON.stringify(name)], {
      stdio: [reading, STDERR, "ignore"],
      env: { PATH: process.env.PATH },
    });
    await once(relay, "spawn");
    relay.unref();
    const descriptor = call("fcntl", STDERR, F_DUPFD_CLOEXEC, STDERR + 1);
    logOutput().destination = { descriptor, stream: streamFor(descriptor) };
    call("dup2", writing, STDERR);
    // If somebody kills it, plain text is better than none.
    relay.once("exit", () => call("dup2", descriptor, STDERR));
  } finally {
    closeSync(reading);
    closeSync(writing);
  }
}
