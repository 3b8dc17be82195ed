// A commit whose outcome is unknown may rest in the log of a minority, where a later leader finds it. But once a later
// command of the same replica has been executed, it has had its effect, or never will (X1).
// Rule 9: a read that follows such a commit on its replica gives the final answer, so it first proposes such a command.
import { OutcomeUnknown, Unavailable } from "../../../../library/for-products/errors.js";
import { FIRST_ID } from "../../../blocks/blocks.js";
import type { PageReplica } from "../machine.js";
import { propose } from "./commit.js";

export class UnknownCommits {
  readonly #replica: PageReplica;
  /** How many commits of this process have ended as unknown. */
  #count = 0;
  /** So many of those are fenced. It is -1 until those of earlier processes are. */
  #fenced = -1;
  /** The fence that is in flight, which all reads share unless a later commit needs another. */
  #fence: { readonly count: number; readonly done: Promise<void> } | null = null;
  #running: Promise<unknown> | undefined;

  constructor(replica: PageReplica) {
    this.#replica = replica;
  }

  /** Call this before a client is told. If the commit is still `running`, the fence comes after it. */
  add(running?: Promise<unknown>): void {
    if (running !== undefined) this.#running = Promise.allSettled([this.#running, running]);
    this.#count += 1;
    this.#replica.waiters.wake();
  }

  /** It is false until the replica has opened its directory, and so knows whether it has run before. */
  get areSettled(): boolean {
    if (this.#fenced === this.#count) return true;
    const { incarnation, roster } = this.#replica;
    // A lone replica chooses all that its log has before it answers a read.
    return this.#count === 0 && (incarnation === 1 || roster?.members.length === 1);
  }

  /** Rejects like a read. */
  fence(): Promise<void> {
    const count = this.#count;
    if (this.#fence?.count !== count) this.#fence = { count, done: this.#propose(count) };
    return this.#fence.done;
  }

  async #propose(count: number): Promise<void> {
    try {
      if (this.#running !== undefined) await this.#running;
      // No transaction has this id, so the entry changes nothing.
      await propose(
        this.#replica,
        { kind: "abort", id: FIRST_ID },
        undefined,
        this.#replica.options.requestTimeoutMs,
      );
      this.#fenced = Math.max(this.#fenced, count);
    } catch (error) {
      if (!(error instanceof OutcomeUnknown)) throw error;
      throw new Unavailable(
        `this replica does not yet know the outcome of its earlier writes: ${error.message}`,
      );
    } finally {
      if (this.#fence?.count === count) this.#fence = null;
    }
  }
}
