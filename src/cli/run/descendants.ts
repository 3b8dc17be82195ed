// Finds and kills all that a command has started, even what has left its session, as the children of PostgreSQL do.
// This process becomes the parent of their orphans, so none gets out of sight.
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { codeOf } from "../../volume/store/connection.js";
import type { CallC } from "../daemon/c-library.js";

const PR_SET_CHILD_SUBREAPER = 36;
const WNOHANG = 1;
const POLL_MS = 5;
const GRACEFUL_POLL_MS = 25;
/** The process has ended, or is another user's. */
const OUT_OF_REACH: readonly unknown[] = ["ENOENT", "ESRCH", "EPERM", "EACCES"];

interface Process {
  readonly pid: number;
  readonly parent: number;
  readonly session: number;
  readonly isZombie: boolean;
}

/** Null if it is gone. Reading `stat` instead could wait for an `exec`, and that for the volume. */
function processOf(pid: number): Process | null {
  const status = orNullIfOutOfReach(() => readFileSync(`/proc/${pid}/status`, "latin1"));
  if (status === null) return null;
  const field = (name: string): string | undefined =>
    new RegExp(`^${name}:\\s*(\\S+)`, "m").exec(status)?.[1];
  return {
    pid,
    parent: Number(field("PPid")),
    session: Number(field("NSsid")),
    isZombie: field("State") === "Z",
  };
}

function orNullIfOutOfReach<T>(call: () => T): T | null {
  try {
    return call();
  } catch (error) {
    if (OUT_OF_REACH.includes(codeOf(error))) return null;
    throw error;
  }
}

/** The children of this process that are in other sessions, and all theirs. Its own helpers stay in its session. */
export class Descendants {
  readonly #call: CallC;
  readonly #spawned: () => number | undefined;

  /** `spawned` gives the child whose end Node.js is waiting for. */
  constructor(call: CallC, spawned: () => number | undefined) {
    this.#call = call;
    this.#spawned = spawned;
    call("prctl", PR_SET_CHILD_SUBREAPER, 1n, 0n, 0n, 0n);
  }

  /** When it returns, none of them can begin another system call. */
  kill(): void {
    const killed = new Set<number>();
    for (
      let found = this.#list();
      found.length > 0;
      found = this.#list().filter(({ pid }) => !killed.has(pid))
    ) {
      for (const { pid } of found) {
        killed.add(pid);
        orNullIfOutOfReach(() => process.kill(pid, "SIGKILL"));
      }
    }
  }

  /** Asks them to end, and resolves when all are gone, which may take a `kill`. */
  async terminate(): Promise<void> {
    for (const { pid } of this.#list()) orNullIfOutOfReach(() => process.kill(pid, "SIGTERM"));
    while (this.reap()) await sleep(GRACEFUL_POLL_MS);
  }

  /** Collects the orphans that have ended. Returns whether any descendant was there. */
  reap(): boolean {
    const found = this.#list();
    for (const { pid, parent, isZombie } of found)
      if (isZombie && parent === process.pid && pid !== this.#spawned())
        this.#call("waitpid", pid, 0n, WNOHANG);
    return found.length > 0;
  }

  /** Kills them, and resolves when all are gone, with their locks and ports. */
  async end(): Promise<void> {
    while (this.reap()) {
      this.kill();
      await sleep(POLL_MS);
    }
  }

  #list(): Process[] {
    const all = readdirSync("/proc").flatMap((name) => (/^\d+$/.test(name) && processOf(Number(name))) || []);
    const own = all.find(({ pid }) => pid === process.pid)?.session;
    const found = new Set(all.filter(({ parent, session }) => parent === process.pid && session !== own));
    for (const { pid } of found) for (const other of all) if (other.parent === pid) found.add(other);
    return [...found];
  }
}
