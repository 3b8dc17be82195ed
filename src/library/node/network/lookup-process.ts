// A child process that looks up names with the system's resolver, so that /etc/hosts, search domains and the rest of
// the system's settings apply. In this process, a lookup that hangs could not be cancelled: two would keep all others
// waiting, each takes a thread from the disk, and Node.js does not exit before they have ended.
import { type ChildProcess, spawn } from "node:child_process";
import { getDefaultResultOrder, type LookupAddress } from "node:dns";
import { lookup } from "node:dns/promises";
import { basename } from "node:path";
import { setTimeout } from "../../../runtime/timers.js";

/** The addresses, or an error code such as `ENOTFOUND`. */
export type Found = LookupAddress[] | string;

/** The resolver's code for "try again later". */
const NO_ANSWER = "EAI_AGAIN";
/** Longer than the resolver tries. It must end: it inherits the store's file, which may be deleted meanwhile. */
const LIFE_MS = 60_000;
/** libuv uses half of them for lookups. */
const THREADS = 64;
const READY = "ready";

/**
 * Not a file, because programs bundle this library. It ends by a signal, because `exit` would wait for lookups.
 * SIGUSR1 to all processes of a service would open a debugger.
 */
const PROGRAM = `
process.title = "synod-name-lookups";
process.on("SIGUSR1", () => {});
const end = () => process.kill(process.pid, "SIGKILL");
process.on("disconnect", end).on("error", end);
process.on("message", ({ id, name, hints }) => {
  require("node:dns").lookup(name, { hints, all: true }, (error, addresses) => {
    process.send({ id, found: error ? String(error.code) : addresses });
  });
});
process.send("${READY}");
`;

interface Asked {
  readonly name: string;
  readonly hints: number;
  resolve(found: Found | Promise<Found>): void;
}

export function lookUpHere(name: string, hints: number): Promise<Found> {
  return lookup(name, { hints, all: true }).catch(({ code }: NodeJS.ErrnoException) => String(code));
}

/** It keeps no program from ending. If it cannot start, names are looked up in this process. */
export class LookupProcess {
  readonly #asked = new Map<number, Asked>();
  #child: ChildProcess | null = startChild();
  #lastId = 0;
  #hasStarted = false;
  /** Later lookups need another one. */
  isOver = false;

  constructor() {
    setTimeout(() => {
      this.isOver = true;
      this.#child?.kill("SIGKILL");
    }, LIFE_MS).unref();
    this.#child?.on("error", () => this.#onEnded()).on("exit", () => this.#onEnded());
    this.#child?.on("message", (message: typeof READY | { id: number; found: Found }) => {
      this.#hasStarted = true;
      if (message === READY) return;
      this.#asked.get(message.id)?.resolve(message.found);
      this.#asked.delete(message.id);
    });
    this.#child?.unref();
    this.#child?.channel?.unref();
  }

  lookUp(name: string, hints: number): Promise<Found> {
    const child = this.#child;
    if (child?.connected !== true && !this.#hasStarted) return lookUpHere(name, hints);
    this.#lastId += 1;
    const id = this.#lastId;
    return new Promise((resolve) => {
      this.#asked.set(id, { name, hints, resolve });
      // A failure is an `error` event.
      child?.send({ id, name, hints });
    });
  }

  #onEnded(): void {
    this.#child?.kill("SIGKILL");
    this.#child = null;
    // One that could not start is not tried again before its time is over.
    this.isOver ||= this.#hasStarted;
    for (const { name, hints, resolve } of this.#asked.values()) {
      resolve(this.#hasStarted ? NO_ANSWER : lookUpHere(name, hints));
    }
    this.#asked.clear();
  }
}

/** Null if this program cannot start another Node.js. */
function startChild(): ChildProcess | null {
  // Electron, or a program in a single executable, would start itself again.
  if (!/^node(js)?[\d.-]*(\.exe)?$/.test(basename(process.execPath))) return null;
  // The program's own options could open a debugger's port, or load its code.
  const env = { ...process.env, NODE_OPTIONS: "", UV_THREADPOOL_SIZE: String(THREADS) };
  const args = [`--dns-result-order=${getDefaultResultOrder()}`, "--eval", PROGRAM];
  try {
    return spawn(process.execPath, args, {
      env,
      stdio: ["ignore", "ignore", "ignore", "ipc"],
      windowsHide: true,
    });
  } catch {
    // Node's permission model forbids it, or there is no memory for it.
    return null;
  }
}
