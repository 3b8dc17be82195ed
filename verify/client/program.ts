// A program with one client. It checks what holds for every call: it ends in time, and only with documented errors.
import type { CallOptions } from "../../src/client/api/call-options.js";
import type { Client } from "../../src/client/api/client.js";
import { ClientError, Closed, ClusterChanged, InvalidArgument } from "../../src/client/api/errors.js";
import { connectOn } from "../../src/client/assemble-client.js";
import { CountingLife, DRIFT } from "../world/process.js";
import type { Connection } from "./connection.js";
import type { Network } from "./network.js";
import type { World } from "./world.js";

/** Deadlines are checked every 8 ms. */
const LATE_MS = 20;
/** `close` does not interrupt an attempt to connect, which takes up to 2 s, or a pause between attempts. */
const CLOSING_MS = 2600;
const CANCELED = new Error("canceled by the program");

export type Outcome<Result> =
  | { readonly kind: "answered"; readonly result: Result }
  | { readonly kind: "failed"; readonly error: Error; readonly maybeExecuted: boolean };

export class Program {
  readonly name: string;
  readonly world: World;
  readonly client: Client;
  isClosed = false;
  readonly #life: CountingLife;
  readonly #connections = new Set<Connection>();
  readonly #timeoutMs: number;
  /** What the program still waits for. */
  readonly #pending = new Set<{ readonly what: string }>();

  constructor(world: World, network: Network, name: string) {
    const { log, dice, site } = world;
    this.name = name;
    this.world = world;
    // A lease is safe only if no member's clock runs faster than its holder's.
    this.#life = new CountingLife(log.queue, null, 1 + DRIFT);
    this.#timeoutMs = dice.pick([1500, 4000, 10_000]);
    this.client = connectOn(network.hostOf(this.#life, this.#connections), {
      endpoints: site.listed,
      timeoutMs: this.#timeoutMs,
      auth: site.settings.hasUsers ? { username: "root", password: "root" } : undefined,
    });
  }

  /** Makes a call with a drawn timeout, and sometimes cancels it. */
  async call<Result>(
    what: string,
    make: (options: CallOptions) => Promise<Result>,
  ): Promise<Outcome<Result>> {
    const { log, dice } = this.world;
    const timeoutMs = dice.chance(0.3) ? dice.pick([5, 300, 2500, 15_000]) : undefined;
    const canceling = dice.chance(0.1) ? new AbortController() : undefined;
    let limitMs = timeoutMs ?? this.#timeoutMs;
    if (canceling !== undefined) {
      const ms = dice.next() * dice.pick([5, 1500]);
      limitMs = Math.min(limitMs, ms);
      log.time.after(ms, () => canceling.abort(CANCELED));
    }
    const late = log.time.after(limitMs + LATE_MS, () =>
      log.violate(`endsInTime: ${this.name}: ${what} has not ended after ${limitMs} ms`),
    );
    const outcome = await this.attempt(what, () => make({ timeoutMs, signal: canceling?.signal }));
    log.time.cancel(late);
    return outcome;
  }

  /** For what has no deadline of its own. */
  async attempt<Result>(what: string, make: () => Promise<Result>): Promise<Outcome<Result>> {
    const { log } = this.world;
    const pending = { what };
    this.#pending.add(pending);
    log.tell(this.name, `begins ${what}`);
    try {
      const result = await make();
      log.tell(this.name, `ends ${what}`);
      return { kind: "answered", result };
    } catch (thrown) {
      const error = thrown as Error;
      log.tell(this.name, `fails ${what}: ${error}`);
      if (!this.#isExpected(error)) log.violate(`rightErrors: ${this.name}: ${what}: ${error.stack}`);
      return { kind: "failed", error, maybeExecuted: error instanceof ClientError && error.maybeExecuted };
    } finally {
      this.#pending.delete(pending);
    }
  }

  #isExpected(error: Error): boolean {
    if (error instanceof Closed) return this.isClosed;
    // No cluster is restored here, and all arguments are valid.
    if (error instanceof ClusterChanged || error instanceof InvalidArgument) return false;
    return error === CANCELED || error instanceof ClientError;
  }

  /** Closes the client, and checks that nothing of it is left. */
  async close(): Promise<void> {
    const { log } = this.world;
    if (this.isClosed) return;
    this.isClosed = true;
    log.tell(this.name, "closes its client");
    this.client.close();
    await log.sleep(CLOSING_MS);
    for (const { what } of this.#pending) log.violate(`leavesNothing: ${this.name} still waits for ${what}`);
    for (const task of this.#life.timers.values())
      log.violate(`leavesNothing: ${this.name} has a timer: ${task}`);
    if (this.#connections.size > 0) log.violate(`leavesNothing: ${this.name} has a connection`);
  }
}
