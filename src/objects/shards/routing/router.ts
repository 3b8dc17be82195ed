// Takes a program's calls, reads and watches to the shards of their keys. It never asks the directory.
import { type CancelSignal, checkSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import { waitUntil } from "../../../library/api/waiting.js";
import type { WatchOptions } from "../../../library/api/watch.js";
import { differingPaths } from "../../../library/machine/differing-paths.js";
import type { ReadOptions } from "../../../library/replica/calls/call-options.js";
import { checkCommandSize } from "../../../library/replica/calls/command-limit.js";
import { Closed, CommandRefused, Overloaded, Unavailable } from "../../../library/replica/calls/errors.js";
import { Waiters } from "../../../library/replica/calls/waiters.js";
import type { Ticket } from "../../machine/call-sessions.js";
import { shardOf } from "../../machine/ids.js";
import type { Call } from "../../machine/objects.js";
import { type Packed, pack, packedBytes, unpack } from "../../machine/outcomes.js";
import type { Question } from "../../machine/reading.js";
import { notInForce } from "../../node/group.js";
import { type Backend, type Page, paged } from "../../node/handles.js";
import type { Freshness, Reply, Request, RouterPort } from "../mesh/messages.js";
import { isFormed, NO_VIEW, type NodeId, type View } from "../mesh/view.js";
import { merged } from "./merged.js";
import { revived } from "./revived.js";
import { Route, type RouteOptions } from "./route.js";

/** The memory for the pending calls and reads of all shards. */
const WAITING_BYTES = 24 << 20;
/** How long an orderly stop waits for the calls in flight. */
const CLOSE_MS = 1000;
const ARGUMENT = "the argument of a query";

/** The numbers of this node's calls to one shard. */
class Numbers {
  readonly #open = new Set<number>();
  #last = 0;
  #settled = 0;

  open({ self, incarnation }: View): Ticket {
    this.#open.add(++this.#last);
    return [self, incarnation, this.#last, this.#settled];
  }

  close([, , number]: Ticket): void {
    this.#open.delete(number);
    while (this.#settled < this.#last && !this.#open.has(this.#settled + 1)) this.#settled += 1;
  }
}

export interface RouterOptions extends Omit<RouteOptions, "nextNumber"> {
  readonly shards: number;
  randomHex(bytes: number): string;
}

export class Router implements RouterPort, Backend {
  readonly clock: Clock;
  readonly routes: readonly Route[];
  /** Woken when the view changes, and when the node closes. */
  readonly waiters: Waiters;
  readonly #numbers: readonly Numbers[];
  readonly #timeoutMs: number;
  view = NO_VIEW;
  isOpen = true;
  /** Why the node had to stop; null if it did not. */
  failure: Error | null = null;
  #waitingBytes = 0;

  constructor(options: RouterOptions) {
    let number = Number.parseInt(options.randomHex(6), 16);
    const shared = { ...options, nextNumber: () => ++number };
    this.clock = options.clock;
    this.routes = Array.from({ length: options.shards }, (_, shard) => new Route(shard, shared));
    this.waiters = new Waiters(options.clock);
    this.#numbers = this.routes.map(() => new Numbers());
    this.#timeoutMs = options.requestTimeoutMs;
  }

  know(view: View): void {
    this.view = view;
    for (const route of this.routes) route.know(view);
    this.waiters.wake();
  }

  receive(from: NodeId, reply: Reply): void {
    this.routes[reply[1]]?.receive(from, reply);
  }

  async call(
    type: string,
    [id, command, once, given]: Call,
    signal: CancelSignal | undefined,
  ): Promise<unknown> {
    if (!this.#isInForce(type, command)) await this.#untilInForce(type, command, signal);
    const argument = pack(given, "the argument of a command");
    const bytes = packedBytes(argument);
    checkCommandSize(bytes, 2);
    this.#admit(bytes);
    const shard = shardOf(id, this.routes.length);
    const ticket = this.#numbers[shard]!.open(this.view);
    try {
      const outcome = await this.routes[shard]!.ask(["call", id, command, argument, once, ticket], {
        signal,
      });
      return unpack(outcome, refused);
    } finally {
      this.#numbers[shard]!.close(ticket);
      this.#release(bytes);
    }
  }

  #isInForce(type: string, command: string): boolean {
    return this.view.plan?.catalog.entries.get(type)?.commands.includes(command) === true;
  }

  async #untilInForce(type: string, command: string, signal: CancelSignal | undefined): Promise<void> {
    await this.#untilFormed(signal);
    await waitUntil(this, () => this.#isInForce(type, command), {
      at: this.clock.now() + this.#timeoutMs,
      signal,
    });
    if (this.isOpen && !this.#isInForce(type, command)) throw notInForce(type, command, signal?.reason);
  }

  async #untilFormed(signal: CancelSignal | undefined): Promise<void> {
    await waitUntil(this, () => isFormed(this.view.plan), { at: this.clock.now() + this.#timeoutMs, signal });
    if (this.isOpen && !isFormed(this.view.plan))
      throw new Unavailable(
        "this node is not ready yet: it has not joined its cluster, or the shards are not formed",
        { cause: signal?.reason },
      );
  }

  #admit(bytes: number): void {
    this.checkOpen();
    if (this.#waitingBytes > 0 && this.#waitingBytes + bytes > WAITING_BYTES)
      throw new Overloaded("too many commands and queries are waiting on this node: try again later");
    this.#waitingBytes += bytes;
  }

  #release(bytes: number): void {
    this.#waitingBytes -= bytes;
    if (!this.isOpen) this.waiters.wake();
  }

  async read([id, query, given]: Question, options?: ReadOptions): Promise<unknown> {
    const argument = pack(given, ARGUMENT);
    return this.#read(
      shardOf(id, this.routes.length),
      (freshness) => ["query", id, query, argument, freshness],
      argument,
      options,
    );
  }

  ids(first: Page, options: ReadOptions): AsyncIterable<string> {
    const listingOf = (shard: number): AsyncGenerator<string> =>
      paged(
        first,
        (page) =>
          this.#read(shard, (freshness) => ["ids", ...page, freshness], "", options) as Promise<string[]>,
      );
    return merged(this.routes.map((_, shard) => listingOf(shard)));
  }

  async #read(
    shard: number,
    requestWith: (freshness: Freshness) => Request,
    argument: Packed,
    { signal, local, maxAgeMs }: ReadOptions = {},
  ): Promise<unknown> {
    checkSignal(signal);
    if (maxAgeMs !== undefined && typeof maxAgeMs !== "number")
      throw new TypeError("maxAgeMs must be a number of milliseconds");
    if (!isFormed(this.view.plan)) await this.#untilFormed(signal);
    const freshness = { ...(local === true && { local }), ...(maxAgeMs !== undefined && { maxAgeMs }) };
    const bytes = packedBytes(argument);
    this.#admit(bytes);
    try {
      return unpack(
        await this.routes[shard]!.ask(requestWith(freshness), {
          signal,
          mayBeStale: local === true || maxAgeMs !== undefined,
        }),
      );
    } finally {
      this.#release(bytes);
    }
  }

  /** Wherever a watch is opened, its first answer is linearizable. So it never goes back in time when it moves. */
  async *answers(
    [id, query, argument]: Question,
    { signal, ...options }: WatchOptions,
  ): AsyncGenerator<unknown> {
    const request: Request = ["watch", id, query, pack(argument, ARGUMENT), options];
    const route = this.routes[shardOf(id, this.routes.length)]!;
    const stream = { opened: null };
    let last: { readonly answer: unknown } | null = null;
    try {
      await waitUntil(this, () => isFormed(this.view.plan), { signal });
      while (this.isOpen) {
        const answer = await route.ask(request, { signal, stream });
        if (options.distinct === true) {
          if (last !== null && differingPaths(last.answer, unpack(answer), 1).length === 0) continue;
          last = { answer: unpack(answer) };
        }
        yield unpack(answer);
      }
    } catch (error) {
      if (this.isOpen) throw error;
    } finally {
      route.endStream(stream);
    }
    if (this.failure !== null) throw this.failure;
  }

  checkOpen(): void {
    if (!this.isOpen) throw this.#closed();
  }

  #closed(): Closed {
    return new Closed(
      `this node ${this.failure === null ? "is closed" : `has stopped: ${this.failure.message}`}`,
    );
  }

  async close(failure: Error | null): Promise<void> {
    this.isOpen = false;
    this.failure = failure;
    this.waiters.wake();
    if (failure === null)
      await this.waiters.until(() => this.#waitingBytes === 0, { at: this.clock.now() + CLOSE_MS });
    for (const route of this.routes) route.close(this.#closed());
  }
}

function refused(refusal: Error): CommandRefused {
  return new CommandRefused(refusal.message, { cause: revived(refusal) });
}
