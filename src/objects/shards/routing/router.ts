// Takes a program's calls, reads and watches to the shards of their keys. It never asks the placement group.
import { type CancelSignal, checkSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import { PREVIOUS_VERSION, SINCE } from "../../../base/protocol-versions.js";
import { waitUntil } from "../../../library/api/waiting.js";
import type { WatchOptions } from "../../../library/api/watch.js";
import { differingPaths } from "../../../library/machine/differing-paths.js";
import type { ReadOptions } from "../../../library/replica/calls/call-options.js";
import { Closed, Overloaded, Unavailable } from "../../../library/replica/calls/errors.js";
import { Waiters } from "../../../library/replica/calls/waiters.js";
import { isInForce } from "../../machine/catalog.js";
import { decodeValue, type EncodedValue, encodeValue, memoryFor } from "../../machine/formats/value.js";
import { shardOf } from "../../machine/ids.js";
import type { Call } from "../../machine/operations.js";
import type { Page, Query } from "../../machine/reading.js";
import type { ForgetType, RemoteTask } from "../../machine/tasks.js";
import type { Backend, Inspection } from "../../node/backend.js";
import { notInForce, releasesUnknown } from "../../node/group.js";
import { paged } from "../../node/handles.js";
import type { Freshness, ReplyMessage, Request, RouterPort } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import { entryFor, type FormedView, NO_VIEW, type View } from "../mesh/view.js";
import { type Admission, CallPath } from "./call-path.js";
import { merged } from "./merged.js";
import { Route, type RouteOptions, type Stream } from "./to-shard.js";

/** The memory for the pending calls and reads of all shards. */
const WAITING_BYTES = 24 << 20;
/** How long an orderly stop waits for the calls in flight. */
const CLOSE_MS = 1000;
const ARGUMENT = "the argument of a query";

export interface RouterOptions extends Omit<RouteOptions, "nextNumber"> {
  readonly shards: number;
  randomHex(bytes: number): string;
}

export class Router implements RouterPort, Backend, Admission {
  readonly clock: Clock;
  readonly routes: readonly Route[];
  /** Woken when the view changes, and when the node closes. */
  readonly waiters: Waiters;
  readonly #calls: CallPath;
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
    this.#calls = new CallPath(this.routes, this);
    this.#timeoutMs = options.requestTimeoutMs;
  }

  onView(view: View): void {
    this.view = view;
    for (const route of this.routes) route.onView(view);
    this.waiters.wake();
  }

  receive(from: NodeId, reply: ReplyMessage): void {
    this.routes[reply.shard]?.receive(from, reply);
  }

  call(type: string, call: Call, signal: CancelSignal | undefined): Promise<unknown> {
    const view = this.#viewWith(type, call.command);
    if (view !== null) return this.#calls.call(view, call, signal);
    return this.#untilInForce(type, call.command, signal).then((later) =>
      this.#calls.call(later, call, signal),
    );
  }

  /** The view, if the command is in force in it. */
  #viewWith(type: string, command: string): FormedView | null {
    const { view } = this;
    return view.stage === "formed" && isInForce(view.plan.catalog, type, command) ? view : null;
  }

  async #untilInForce(type: string, command: string, signal: CancelSignal | undefined): Promise<FormedView> {
    await this.#untilFormed(signal);
    await waitUntil(this, () => this.#viewWith(type, command) !== null, {
      at: this.clock.now() + this.#timeoutMs,
      signal,
    });
    this.checkOpen();
    const view = this.#viewWith(type, command);
    if (view === null) throw notInForce(type, command, signal?.reason);
    return view;
  }

  get #isFormed(): boolean {
    return this.view.stage === "formed";
  }

  async #untilFormed(signal: CancelSignal | undefined): Promise<void> {
    await waitUntil(this, () => this.#isFormed, { at: this.clock.now() + this.#timeoutMs, signal });
    if (this.isOpen && !this.#isFormed)
      throw new Unavailable(
        this.view.refusal ??
          "this node is not ready yet: it has not joined its cluster, or the shards are not formed",
        { cause: signal?.reason },
      );
  }

  admit(bytes: number): void {
    this.checkOpen();
    if (this.view.refusal !== undefined) throw new Unavailable(this.view.refusal);
    if (this.#waitingBytes > 0 && this.#waitingBytes + bytes > WAITING_BYTES)
      throw new Overloaded("too many commands and queries are waiting on this node: try again later");
    this.#waitingBytes += bytes;
  }

  release(bytes: number): void {
    this.#waitingBytes -= bytes;
    if (!this.isOpen) this.waiters.wake();
  }

  async read({ id, query, argument: given }: Query, options?: ReadOptions): Promise<unknown> {
    const argument = encodeValue(given, ARGUMENT);
    const requestWith = (freshness: Freshness): Request => ({
      kind: "query",
      id,
      query,
      argument,
      freshness,
    });
    return this.#read(this.#routeTo(id), requestWith, argument, options);
  }

  ids(first: Page, options: ReadOptions): AsyncIterable<string> {
    const readPage = (route: Route, page: Page): Promise<string[]> =>
      this.#read(route, (freshness) => ({ kind: "ids", page, freshness }), "", options) as Promise<string[]>;
    return merged(this.routes.map((route) => paged(first, (page) => readPage(route, page))));
  }

  get shards(): number {
    return this.routes.length;
  }

  inspect(shard: number, inspection: Inspection, options?: ReadOptions): Promise<unknown> {
    const query = encodeValue(inspection, ARGUMENT);
    const requestWith = (freshness: Freshness): Request => ({ kind: "inspect", query, freshness });
    return this.#read(entryFor(this.routes, shard), requestWith, query, options);
  }

  /** It is not subject to the limit on memory, because a leader has few in flight. */
  async perform(shard: number, task: RemoteTask | ForgetType): Promise<unknown> {
    await this.#untilFormed(undefined);
    this.checkOpen();
    return decodeValue(
      await entryFor(this.routes, shard).request({ kind: "task", task: encodeValue(task, "a task") }, {}),
    );
  }

  async knowsSafeDeploys({ signal }: ReadOptions = {}): Promise<boolean> {
    const knows = (version: number): boolean =>
      this.view.stage === "formed" && this.view.plan.version >= version;
    await this.#untilFormed(signal);
    await waitUntil(this, () => knows(PREVIOUS_VERSION), { at: this.clock.now() + this.#timeoutMs, signal });
    this.checkOpen();
    if (!knows(PREVIOUS_VERSION)) throw releasesUnknown();
    return knows(SINCE.safeDeploys);
  }

  #routeTo(id: string): Route {
    return entryFor(this.routes, shardOf(id, this.routes.length));
  }

  async #read(
    route: Route,
    requestWith: (freshness: Freshness) => Request,
    argument: EncodedValue,
    { signal, local, maxAgeMs }: ReadOptions = {},
  ): Promise<unknown> {
    checkSignal(signal);
    if (maxAgeMs !== undefined && typeof maxAgeMs !== "number")
      throw new TypeError("maxAgeMs must be a number of milliseconds");
    if (!this.#isFormed) await this.#untilFormed(signal);
    const freshness = { ...(local === true && { local }), ...(maxAgeMs !== undefined && { maxAgeMs }) };
    const bytes = memoryFor(argument);
    this.admit(bytes);
    try {
      return decodeValue(
        await route.request(requestWith(freshness), {
          signal,
          mayBeStale: local === true || maxAgeMs !== undefined,
        }),
      );
    } finally {
      this.release(bytes);
    }
  }

  /** Wherever a watch is opened, its first answer is linearizable. So it never goes back in time when it moves. */
  async *answers(
    { id, query, argument }: Query,
    { signal, ...options }: WatchOptions,
  ): AsyncGenerator<unknown> {
    const request: Request = { kind: "watch", id, query, argument: encodeValue(argument, ARGUMENT), options };
    const route = this.#routeTo(id);
    const stream: Stream = { opened: null };
    let last: { readonly answer: unknown } | null = null;
    try {
      await waitUntil(this, () => this.#isFormed, { signal });
      while (this.isOpen) {
        if (this.view.refusal !== undefined)
          await waitUntil(this, () => this.view.refusal === undefined, { signal });
        const answer = await route.request(request, { signal, stream });
        if (options.distinct === true) {
          if (last !== null && differingPaths(last.answer, decodeValue(answer), 1).length === 0) continue;
          last = { answer: decodeValue(answer) };
        }
        yield decodeValue(answer);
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
