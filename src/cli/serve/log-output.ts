// Where the lines of a JSON log go, and how text that native code writes to standard error becomes such lines. That
// text is mostly the last words of a process that aborts, so another process has to convert it: a small shell.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, writeSync } from "node:fs";
import { isatty } from "node:tty";
import type { Environment } from "../variables.js";
import { openCLibrary } from "./c-library.js";

const STDERR = 2;
/** Linux's values. */
const O_CLOEXEC = 0o2_000_000;
const F_DUPFD_CLOEXEC = 1030;
/** How long to wait for the reader of a full pipe before trying again. */
const FULL_PIPE_MS = 10;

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

/** The standard error that the process was started with. */
let descriptor = STDERR;
/** The rest of a line that could not be written to its end. */
let unwritten: Uint8Array = new Uint8Array(0);

/** The setting as far as it is known before the configuration file is read. */
export function earlyLogFormat(flag: string | undefined, environment: Environment): string | null {
  return flag ?? (environment.SYNOD_LOG_FORMAT || environment.ETCD_LOG_FORMAT || null);
}

/** `format` is the setting, if there is one. */
export function isJsonLog(format: string | null | undefined): boolean {
  return (format ?? (isatty(STDERR) ? "console" : "json")) === "json";
}

/** Lines are dropped while they cannot be written, for example to a full disk: the member is more important. */
export const LOG_OUTPUT = {
  write(line: string): void {
    unwritten = restOf(unwritten);
    if (unwritten.length === 0) unwritten = restOf(Buffer.from(line));
  },
};

/** Writes as much as possible, and returns the rest. */
function restOf(bytes: Uint8Array): Uint8Array {
  let rest = bytes;
  while (rest.length > 0) {
    try {
      rest = rest.subarray(writeSync(descriptor, rest));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") break;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FULL_PIPE_MS);
    }
  }
  return rest;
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
    descriptor = call("fcntl", STDERR, F_DUPFD_CLOEXEC, STDERR + 1);
    call("dup2", writing, STDERR);
    // If somebody kills it, plain text is better than none.
    relay.once("exit", () => call("dup2", descriptor, STDERR));
  } finally {
    closeSync(reading);
    closeSync(writing);
  }
}
