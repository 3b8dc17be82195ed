// Finds and kills all that a command has started, even what has left its session, as the children of PostgreSQL do.
// The keeper becomes the parent of their orphans, so none gets out of sight, and none is mistaken for another's (M14).
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { codeOf } from "../../../base/thrown.js";
import type { CallC } from "../../daemon/c-library.js";
import { isHelper } from "./own-children.js";

const PR_SET_CHILD_SUBREAPER = 36;
const WNOHANG = 1;
const FIRST_POLL_MS = 2;
const MAX_POLL_MS = 100;
const GRACEFUL_POLL_MS = 25;
/** The process has ended, or is another user's. */
const OUT_OF_REACH: readonly unknown[] = ["ENOENT", "ESRCH", "EPERM", "EACCES"];

interface Process {
  readonly pid: number;
  readonly parent: number;
  readonly session: number;
  /** Whether all its threads have ended. */
  readonly isZombie: boolean;
}

/** Null if it is gone. Reading `stat` instead could wait for an `exec`, and that for the volume. */
function processOf(pid: number): Process | null {
  const status = orNullIfOutOfReach(() => readFileSync(`/proc/${pid}/status`, "latin1"));
  if (status === null) return null;
  // The first line has the name that the process has chosen, in which only a newline is escaped.
  const field = (name: string): string | undefined => new RegExp(`\\n${name}:\\s*(\\S+)`).exec(status)?.[1];
  return {
    pid,
    parent: Number(field("PPid")),
    session: Number(field("NSsid")),
    // The state is that of the first thread. Another one may still hang, and keep the ports and files of the process.
    isZombie: field("State") === "Z" && Number(field("Threads")) <= 1,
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

/** Says at which processes a tree begins. */
export type Roots = (process: Process) => boolean;

/** Those processes, and all their descendants. */
function treesOf(isRoot: Roots): Process[] {
  const all = readdirSync("/proc").flatMap((name) => (/^\d+$/.test(name) && processOf(Number(name))) || []);
  const found = new Set(all.filter(isRoot));
  for (const { pid } of found) for (const other of all) if (other.parent === pid) found.add(other);
  return [...found];
}

export function isAlive(pid: number): boolean {
  return processOf(pid)?.isZombie === false;
}

export function adoptOrphans(call: CallC): void {
  call("prctl", PR_SET_CHILD_SUBREAPER, 1n, 0n, 0n, 0n);
}

/** A keeper leads a session. Its own helpers stay in that, and no process of the command can join it. */
export function commandOf(keeper: number): Roots {
  return ({ parent, session }) => parent === keeper && session !== keeper;
}

/**
 * The children that this process gets from now on, apart from those in a session that it or a descendant has now. So it
 * leaves out what a start script has started before it replaced itself with this program.
 */
export function laterChildren(): Roots {
  const sessions = new Set(treesOf(({ pid }) => pid === process.pid).map(({ session }) => session));
  return ({ pid, parent, session }) => parent === process.pid && !sessions.has(session) && !isHelper(pid);
}

/** When it returns, none of them can begin another system call. */
export function killTrees(isRoot: Roots): void {
  const killed = new Set<number>();
  for (
    let found = treesOf(isRoot);
    found.length > 0;
    found = treesOf(isRoot).filter(({ pid }) => !killed.has(pid))
  ) {
    for (const { pid } of found) {
      killed.add(pid);
      orNullIfOutOfReach(() => process.kill(pid, "SIGKILL"));
    }
  }
}

/** Collects the adopted children that have ended. No keeper may be running. */
export function reapOrphans(call: CallC): void {
  const own = processOf(process.pid)!.session;
  new Descendants(
    call,
    ({ pid, parent, session }) => parent === process.pid && session !== own && !isHelper(pid),
  ).reap();
}

/** Trees whose roots are children of this process. */
export class Descendants {
  readonly #call: CallC;
  readonly #isRoot: Roots;
  readonly #spawned: () => number | undefined;

  /** `spawned` gives the child whose end Node.js is waiting for. */
  constructor(call: CallC, isRoot: Roots, spawned: () => number | undefined = () => undefined) {
    this.#call = call;
    this.#isRoot = isRoot;
    this.#spawned = spawned;
  }

  kill(): void {
    killTrees(this.#isRoot);
  }

  get pids(): number[] {
    return treesOf(this.#isRoot).flatMap(({ pid, isZombie }) => (isZombie ? [] : [pid]));
  }

  /** Asks them to end, and resolves when all are gone, which may take a `kill`. */
  async terminate(signal: NodeJS.Signals): Promise<void> {
    for (const { pid } of treesOf(this.#isRoot)) orNullIfOutOfReach(() => process.kill(pid, signal));
    while (this.reap()) await sleep(GRACEFUL_POLL_MS);
  }

  /** Collects the orphans that have ended. Returns whether any descendant was there. */
  reap(): boolean {
    const found = treesOf(this.#isRoot);
    for (const { pid, parent, isZombie } of found)
      if (isZombie && parent === process.pid && pid !== this.#spawned())
        this.#call("waitpid", pid, 0n, WNOHANG);
    return found.length > 0;
  }

  /** Kills them, and resolves when all are gone, with their locks and ports, or after `timeoutMs`. */
  async end(timeoutMs = Number.POSITIVE_INFINITY): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    for (let pauseMs = FIRST_POLL_MS; this.reap() && performance.now() < deadline; pauseMs *= 2) {
      this.kill();
      await sleep(Math.min(pauseMs, MAX_POLL_MS));
    }
  }
}
