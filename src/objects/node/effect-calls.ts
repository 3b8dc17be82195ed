// Follows the commands of each attempt of an effect, through `node.objects` as well as through its context.
// Rule: a command that follows a refusal may make up for it, so it is sent only once that refusal is final (O11).
import { AsyncLocalStorage } from "node:async_hooks";
import { messageOf } from "../../base/thrown.js";
import { CommandRefused, Unavailable } from "../../library/for-products/errors.js";
import type { Call } from "../machine/operations.js";
import type { Cluster } from "./backend.js";

export type RefusedCall = Omit<Call, "argument">;

/** Makes a refusal final. Resolves with false if another attempt has had it forgotten. */
type KeepRefusal = (call: RefusedCall) => Promise<boolean>;

const current = new AsyncLocalStorage<EffectCalls>();
/** By node. A queue or a pool of the program can lose `current`, but not the id in a call's `once`. */
const running = new WeakMap<Cluster, Set<EffectCalls>>();

export class EffectCalls {
  readonly #cluster: Cluster;
  readonly #id: string;
  readonly #keep: KeepRefusal;
  /** The calls with the effect's id whose refusals are not final, by the error that the effect has received. */
  readonly #refused = new Map<CommandRefused, RefusedCall>();
  /** The last command has waited for this. Later ones wait too, to keep their order. */
  #lastWait: Promise<void> | null = null;
  #hasReturned = false;

  constructor(cluster: Cluster, id: string, keep: KeepRefusal) {
    this.#cluster = cluster;
    this.#id = id;
    this.#keep = keep;
  }

  /** The attempt that is making a call, if any. `owner` is the one whose context has the handle. */
  static of(cluster: Cluster, { once }: Call, owner?: EffectCalls): EffectCalls | null {
    const attempts = running.get(cluster);
    if (attempts === undefined) return null;
    const found = owner !== undefined && !owner.#hasReturned ? owner : current.getStore();
    const own = found !== undefined && found.#cluster === cluster ? found : null;
    if (own !== null && once.includes(own.#id)) return own;
    if (once !== "") for (const attempt of attempts) if (once.includes(attempt.#id)) return attempt;
    // A socket or a timer that an effect has left behind keeps its context for good.
    return own === null || own.#hasReturned ? null : own;
  }

  /** Calls the program's function. */
  async follow(effect: () => unknown): Promise<void> {
    running.set(this.#cluster, (running.get(this.#cluster) ?? new Set<EffectCalls>()).add(this));
    try {
      await current.run(this, effect);
    } finally {
      this.#hasReturned = true;
    }
  }

  /** Returns the calls whose refusals have caused the attempt's `error`, and are not known to be final. */
  end(error: unknown): RefusedCall[] {
    running.get(this.#cluster)?.delete(this);
    const causes = new Set<unknown>();
    for (let cause = error; cause && !causes.has(cause); cause = (cause as Error).cause) causes.add(cause);
    // An effect may also unwrap the refusal, and throw the command's own error.
    return [...this.#refused].flatMap(([refusal, call]) =>
      causes.has(refusal) || causes.has(refusal.cause) ? call : [],
    );
  }

  /** Settles like `send`. */
  async call({ id, command, once }: Call, send: () => Promise<unknown>): Promise<unknown> {
    // Repeating a refused call makes up for nothing.
    const earlier = [...this.#refused].filter(
      ([, other]) => other.id !== id || other.command !== command || other.once !== once,
    );
    if (earlier.length > 0 || this.#lastWait !== null) {
      this.#lastWait = this.#makeFinal(earlier);
      await this.#lastWait;
    }
    try {
      return await send();
    } catch (error) {
      if (error instanceof CommandRefused && once.includes(this.#id))
        this.#refused.set(error, { id, command, once });
      throw error;
    }
  }

  async #makeFinal(refusals: readonly [CommandRefused, RefusedCall][]): Promise<void> {
    await Promise.allSettled([this.#lastWait]);
    const open = refusals.filter(([error]) => this.#refused.has(error));
    const kept = await Promise.all(open.map(([, call]) => this.#keep(call))).catch((cause: unknown) => {
      throw new Unavailable(
        `the command was not sent, because the refusal before it is not final yet: ${messageOf(cause)}`,
        { cause },
      );
    });
    if (kept.includes(false))
      throw new Unavailable(
        "the command was not sent, because the refused call before it is being tried again",
      );
    for (const [error] of open) this.#refused.delete(error);
  }
}
