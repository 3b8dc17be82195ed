// Takes a program's calls, reads and watches to the shards of their keys. It never asks the placement group.

import { CallTimes } from "../../../base/call-times.js";
import { type CancelSignal, checkSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import { PREVIOUS_VERSION, SINCE } from "../../../base/protocol-versions.js";
import { Closed, Unavailable } from "../../../library/for-products/errors.js";
import { differingPaths } from "../../../library/for-products/machines.js";
import {
  type ReadOptions,
  Waiters,
  type WatchOptions,
  waitUntil,
} from "../../../library/for-products/replicas.js";
import { isInForce } from "../../machine/catalog.js";
import { decodeValue, type EncodedValue, encodeValue, memoryFor } from "../../machine/formats/value.js";
import { shardOf } from "../../machine/ids.js";
import type { Call } from "../../machine/operations.js";
import type { Page, Query } from "../../machine/reading.js";
import type { ForgetType, RemoteTask } from "../../machine/tasks.js";
import type { Backend, Inspection } from "../../node/backend.js";
import { MemoryLimit } from "../../node/calls/memory-limit.js";
import { CLOSE_MS } from "../../node/calls/open-calls.js";
import { notInForce, releasesUnknown } from "../../node/group.js";
import { paged } from "../../node/handles.js";
import type { Freshness, ReplyMessage, RouterPort } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import { entryFor, NO_VIEW, type View } from "../mesh/view.js";
import { merged } from "./merged.js";
import { type OtherRequest, type Stream, ToShard, type ToShardOptions } from "./to-shard.js";

/** The memory for the pending calls and reads of all shards. */
const WAITING_BYTES = 24 << 20;
const ARGUMENT = "the argument of a query";

export interface RouterOptions extends Omit<ToShardOptions, "nextNumber" | "memory"> {
  readonly shards: number;
  randomHex(bytes: number): string;
}

export class Router implements RouterPort, Backend {
  readonly clock: Clock;
  /** There is one for each shard, in their order, and all have the present `view`. */
  readonly ways: readonly ToShard[];
  readonly writes = new CallTimes();
  /** These are woken when the view changes, when the node closes, and then when its last call has ended. */
  readonly waiters: Waiters;
  readonly #memory: MemoryLimit;
  readonly #timeoutMs: number;
  view = NO_VIEW;
  /** It turns false for good at the start of `close`. Open calls may still finish after that. */
  isOpen = true;
  /** This says why the node had to stop. It is null while the node is open, and after an orderly stop. */
  failure: Error | null = null;

  constructor(options: RouterOptions) {
    let number = Number.parseInt(options.randomHex(6), 16);
    this.#memory = new MemoryLimit(WAITING_BYTES, () => {
      if (!this.isOpen) this.waiters.wake();
    });
    const shared = { ...options, memory: this.#memory, writes: this.writes, nextNumber: () => ++number };
    this.clock = options.clock;
    this.ways = Array.from({ length: options.shards }, (_, shard) => new ToShard(shard, shared));
    this.waiters = new Waiters(options.clock);
    this.#timeoutMs = options.requestTimeoutMs;
  }

  onView(view: View): void {
    this.view = view;
    for (const way of this.ways) way.onView(view);
    this.waiters.wake();
  }

  onCarrying(node: NodeId): void {
    for (const way of this.ways) way.onCarrying(node);
  }

  receive(from: NodeId, reply: ReplyMessage): void {
    this.ways[reply.shard]?.receive(from, reply);
  }

  call(type: string, call: Call, signal: CancelSignal | undefined): Promise<unknown> {
    if (this.#isInForce(type, call.command)) return this.#send(call, signal);
    return this.#untilInForce(type, call.command, signal).then(() => this.#send(call, signal));
  }

  #send(call: Call, signal: CancelSignal | undefined): Promise<unknown> {
    this.#checkServing();
    return this.#wayTo(call.id).call(call, signal);
  }

  #isInForce(type: string, command: string): boolean {
    const { view } = this;
    return view.stage === "formed" && isInForce(view.plan.catalog, type, command);
  }

  async #untilInForce(type: string, command: string, signal: CancelSignal | undefined): Promise<void> {
    await this.#untilFormed(signal);
    await waitUntil(this, () => this.#isInForce(type, command), {
      at: this.clock.now() + this.#timeoutMs,
      signal,
    });
    this.checkOpen();
    if (!this.#isInForce(type, command)) throw notInForce(type, command, signal?.reason);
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

  #checkServing(): void {
    this.checkOpen();
    if (this.view.refusal !== undefined) throw new Unavailable(this.view.refusal);
  }

  async read({ id, query, argument: given }: Query, options?: ReadOptions): Promise<unknown> {
    const argument = encodeValue(given, ARGUMENT);
    const requestWith = (freshness: Freshness): OtherRequest => ({
      kind: "query",
      id,
      query,
      argument,
      freshness,
    });
    return this.#read(this.#wayTo(id), requestWith, argument, options);
  }

  ids(first: Page, options: ReadOptions): AsyncIterable<string> {
    const readPage = (way: ToShard, page: Page): Promise<string[]> =>
      this.#read(way, (freshness) => ({ kind: "ids", page, freshness }), "", options) as Promise<string[]>;
    return merged(this.ways.map((way) => paged(first, (page) => readPage(way, page))));
  }

  get shards(): number {
    return this.ways.length;
  }

  inspect(shard: number, inspection: Inspection, options?: ReadOptions): Promise<unknown> {
    const query = encodeValue(inspection, ARGUMENT);
    const requestWith = (freshness: Freshness): OtherRequest => ({ kind: "inspect", query, freshness });
    return this.#read(entryFor(this.ways, shard), requestWith, query, options);
  }

  /** It is not subject to the limit on memory, because a leader has few in flight. */
  async perform(shard: number, task: RemoteTask | ForgetType): Promise<unknown> {
    await this.#untilFormed(undefined);
    this.checkOpen();
    return decodeValue(
      await entryFor(this.ways, shard).request({ kind: "task", task: encodeValue(task, "a task") }, {}),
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

  #wayTo(id: string): ToShard {
    return entryFor(this.ways, shardOf(id, this.ways.length));
  }

  async #read(
    way: ToShard,
    requestWith: (freshness: Freshness) => OtherRequest,
    argument: EncodedValue,
    { signal, local, maxAgeMs }: ReadOptions = {},
  ): Promise<unknown> {
    checkSignal(signal);
    if (maxAgeMs !== undefined && typeof maxAgeMs !== "number")
      throw new TypeError("maxAgeMs must be a number of milliseconds");
    if (!this.#isFormed) await this.#untilFormed(signal);
    const freshness = { ...(local === true && { local }), ...(maxAgeMs !== undefined && { maxAgeMs }) };
    const mayBeStale = local === true || maxAgeMs !== undefined;
    const bytes = memoryFor(argument);
    this.#checkServing();
    return decodeValue(await way.request(requestWith(freshness), { bytes, signal, mayBeStale }));
  }

  /** Wherever a watch is opened, its first answer is linearizable. So it never goes back in time when it moves. */
  async *answers(
    { id, query, argument }: Query,
    { signal, ...options }: WatchOptions,
  ): AsyncGenerator<unknown> {
    const request: OtherRequest = {
      kind: "watch",
      id,
      query,
      argument: encodeValue(argument, ARGUMENT),
      options,
    };
    const way = this.#wayTo(id);
    const stream: Stream = { opened: null };
    let last: { readonly answer: unknown } | null = null;
    try {
      await waitUntil(this, () => this.#isFormed, { signal });
      while (this.isOpen) {
        if (this.view.refusal !== undefined)
          await waitUntil(this, () => this.view.refusal === undefined, { signal });
        const answer = await way.request(request, { signal, stream });
        if (options.distinct === true) {
          if (last !== null && differingPaths(last.answer, decodeValue(answer), 1).length === 0) continue;
          last = { answer: decodeValue(answer) };
        }
        yield decodeValue(answer);
      }
    } catch (error) {
      if (this.isOpen) throw error;
    } finally {
      way.endStream(stream);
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
      await this.waiters.until(() => this.#memory.isIdle, { at: this.clock.now() + CLOSE_MS });
    for (const way of this.ways) way.close(this.#closed());
  }
}
