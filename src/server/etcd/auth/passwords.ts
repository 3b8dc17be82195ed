// Hashes and checks passwords with bcrypt, in threads that exist only while they are needed. The caller limits how many
// tasks run at a time.
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import type { BcryptTask } from "./bcrypt-thread.js";

/** bcrypt ignores the rest. */
export const MAX_PASSWORD_BYTES = 72;

const IDLE_MS = 60_000;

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

  /** Takes as long for an empty hash, which nothing matches, so that the time does not tell which users exist. */
  async matches(password: string, hash: string): Promise<boolean> {
    const decoy = `$2b$${String(this.#cost).padStart(2, "0")}$${".".repeat(53)}`;
    return (
      (await this.#run([password.slice(0, MAX_PASSWORD_BYTES + 1), hash || decoy])) === true && hash !== ""
    );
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
