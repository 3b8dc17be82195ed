// Hashes and checks passwords with bcrypt, in threads that exist only while they are needed. The caller limits how many
// tasks run at a time.
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import type { BcryptTask } from "./bcrypt-thread.js";

/** bcrypt ignores the rest. */
export const MAX_PASSWORD_BYTES = 72;

const IDLE_MS = 60_000;
/** Otherwise one imported hash could make every wrong password take hours. */
const MAX_PADDED_COST = 14;

/** 0 for an empty hash. */
export function costOf(hash: string): number {
  return Number(hash.slice(4, 6));
}

/** No password matches it. */
function decoyOf(cost: number): string {
  return `$2b$${String(cost).padStart(2, "0")}$${".".repeat(53)}`;
}

/** What a wrong password is compared with after `hash`, so that all together take as long as one hash of this cost. */
export function paddingOf(hash: string, cost: number): string[] {
  if (hash === "") return [decoyOf(cost)];
  return Array.from({ length: cost - costOf(hash) }, (_, i) => decoyOf(costOf(hash) + i));
}

export type PasswordHasher = Pick<Passwords, "atOnce" | "hash" | "matches">;

export class Passwords {
  /** How many tasks may run at a time. Half of the cores are left for everything else. */
  readonly atOnce = Math.min(4, Math.ceil(availableParallelism() / 2));
  readonly #cost: number;
  /** With the timers that end them. */
  readonly #idle: [Worker, NodeJS.Timeout][] = [];

  constructor(cost: number) {
    this.#cost = cost;
  }

  hash(password: string): Promise<string> {
    return this.#run([password, this.#cost]) as Promise<string>;
  }

  /**
   * A wrong password takes as long as for a hash of `highestCost`, so that the time does not tell which users exist.
   * Nothing matches an empty hash.
   */
  async matches(password: string, hash: string, highestCost: number): Promise<boolean> {
    const cost = Math.min(highestCost || this.#cost, Math.max(this.#cost, MAX_PADDED_COST));
    const hashes = [...(hash === "" ? [] : [hash]), ...paddingOf(hash, cost)];
    return (await this.#run([password.slice(0, MAX_PASSWORD_BYTES + 1), hashes])) === hash;
  }

  async #run(task: BcryptTask): Promise<unknown> {
    const [thread = new Worker(new URL("./bcrypt-thread.js", import.meta.url), { execArgv: [] }), timer] =
      this.#idle.pop() ?? [];
    clearTimeout(timer);
    thread.ref();
    thread.postMessage(task);
    const [answer] = await once(thread, "message");
    thread.unref();
    const end = (): void => {
      this.#idle.splice(this.#idle.indexOf(entry), 1);
      void thread.terminate();
    };
    const entry: [Worker, NodeJS.Timeout] = [thread, setTimeout(end, IDLE_MS).unref()];
    this.#idle.push(entry);
    return answer;
  }
}
