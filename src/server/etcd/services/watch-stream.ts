// The watches of one client on one stream: what it asks for, and the responses in etcd's form and order. Source: etcd's
// api/v3rpc/watch.go.

import type { Timers } from "../../../base/clock.js";
import { bytesOfLatin1 } from "../../../base/latin1.js";
import type { RandomHex } from "../../../base/random.js";
import { every } from "../../../base/wait.js";
import { Waiters } from "../../../transport/grpc/waiters.js";
import { encodeMessage } from "../../../transport/proto/encode.js";
import {
  WatchCreateRequest_FilterType as FilterType,
  WatchCreateRequest,
  type WatchRequest,
  WatchResponse,
} from "../../../transport/proto/gen/rpc.js";
import type { Access, Need } from "../../kv/requests/authorize.js";
import type { Caller } from "../../kv/state/accounts.js";
import { type Bounds, boundsOf } from "../../kv/state/bounds.js";
import type { Denial } from "../../kv/state/commands.js";
import { type EventBatch, partsOf } from "../../kv/watch/event-batch.js";
import type { Watch, Watcher } from "../../kv/watch/watch.js";
import type { Watches } from "../../kv/watch/watches.js";
import type { FirstCatchUp } from "../auth/first-catch-up.js";
import type { Doorkeeper } from "../calls/doorkeeper.js";
import { notServing, REFUSALS, refused } from "../calls/errors.js";
import type { Headers } from "../calls/header.js";
import type { KvReplica } from "../calls/kv-replica.js";
import type { Exchange, StreamCall } from "../calls/service.js";
import type { UserCounts } from "../calls/user-counts.js";
import { WatchOutbox } from "./watch-outbox.js";
import type { WatchStarts } from "./watch-starts.js";

/** What the streams of a server share. */
export interface WatchHost {
  readonly replica: KvReplica;
  readonly clock: Timers;
  readonly randomHex: RandomHex;
  readonly watches: Watches;
  readonly access: Access;
  readonly catchUp: Pick<FirstCatchUp, "holdsWatches">;
  readonly starts: WatchStarts;
  readonly gate: Pick<Doorkeeper, "ended">;
  readonly ofUsers: UserCounts;
  readonly headers: Headers;
  /** Larger responses are split, if the client allows that. */
  readonly maxResponseBytes: number;
  readonly progressIntervalMs: number;
}

const NO_WATCH = -1n;
const KEY_ZERO = Uint8Array.of(0);
const EMPTY = WatchResponse.create();
const FRAGMENT = encodeMessage(WatchResponse, { ...EMPTY, fragment: true });
/** Requests that a client may send before the first of them is answered. */
const MAX_UNANSWERED = 1000;
const TOO_MANY =
  "rpc error: code = ResourceExhausted desc = etcdserver: user has too many watches; see --max-watches-per-user";
/** Clients compare the reason of a denied watch with what Go prints for the error. */
const CODE_NAMES: Readonly<Record<Denial, string>> = {
  userEmpty: "InvalidArgument",
  invalidToken: "Unauthenticated",
  permissionDenied: "PermissionDenied",
};

function boundsOfWatch({ key, rangeEnd }: WatchCreateRequest): Bounds {
  return boundsOf(key.length === 0 ? KEY_ZERO : key, rangeEnd);
}

function toWatch(bounds: Bounds): Need[] {
  return [{ kind: "keys", right: "read", bounds }];
}

class OpenWatch implements Watcher {
  readonly #stream: WatchStream;
  readonly id: bigint;
  /** The field `watch_id` of its responses. */
  readonly encodedId: Uint8Array;
  readonly isFragmented: boolean;
  readonly wantsProgress: boolean;
  readonly watch: Watch;
  /** It has sent nothing since the last progress interval began. */
  isQuiet = true;

  constructor(
    stream: WatchStream,
    watches: Watches,
    id: bigint,
    bounds: Bounds,
    request: WatchCreateRequest,
  ) {
    const { filters, prevKv: withPrevious, startRevision, fragment, progressNotify } = request;
    this.#stream = stream;
    this.id = id;
    this.encodedId = encodeMessage(WatchResponse, { ...EMPTY, watchId: id });
    this.isFragmented = fragment;
    this.wantsProgress = progressNotify;
    const hidesPuts = filters.includes(FilterType.NOPUT);
    const hidesDeletes = filters.includes(FilterType.NODELETE);
    this.watch = watches.open({ bounds, hidesPuts, hidesDeletes, withPrevious }, startRevision, this);
  }

  take(batch: EventBatch, upTo: number): boolean {
    return this.#stream.take(this, batch, upTo);
  }

  compacted(revision: number): void {
    this.#stream.compacted(this, revision);
  }

  failed(): void {
    this.#stream.fail(notServing());
  }
}

export class WatchStream {
  readonly #host: WatchHost;
  readonly #exchange: Exchange<WatchRequest, WatchResponse>;
  readonly #call: StreamCall;
  readonly #watches = new Map<bigint, OpenWatch>();
  /** Watches that a compaction has ended. As in etcd, their ids are taken until the client cancels them. */
  readonly #compacted = new Set<bigint>();
  readonly #outbox: WatchOutbox;
  /** They get events again once there is room in the outbox. */
  #blocked: OpenWatch[] = [];
  readonly #sent = new Waiters();
  /** Requests that were still waiting then must not open a watch, which nobody would close. */
  #isOver = false;
  #nextId: bigint;
  #stopProgress: (() => void) | undefined;
  /** Ends the search for a moment at which all watches are up to date. */
  #stopWaiting: (() => void) | null = null;
  /** Ends the call with an error. */
  fail: (error: Error) => void = () => {};

  constructor(host: WatchHost, exchange: Exchange<WatchRequest, WatchResponse>, call: StreamCall) {
    this.#host = host;
    this.#exchange = exchange;
    this.#call = call;
    this.#outbox = new WatchOutbox(exchange, () => this.#resume());
    this.#nextId = 0n;
    call.onRightsChanged = (before) => this.#rightsChanged(before);
  }

  get pendingEvents(): number {
    return this.#outbox.events;
  }

  /** Ends with the call: a client that sends no more may still want events. */
  async run(): Promise<void> {
    try {
      await new Promise<void>((resolve, reject) => {
        this.fail = reject;
        this.#call.signal.addEventListener("abort", resolve);
        this.#receive().catch(reject);
      });
    } finally {
      this.#isOver = true;
      this.#stopProgress?.();
      this.#stopWaiting?.();
      for (const { watch } of this.#watches.values()) this.#host.watches.close(watch);
      this.#host.ofUsers.release(this.#call.caller, this.#watches.size);
      this.#watches.clear();
    }
  }

  /** Requests are answered in their order, although some have to wait for the state. */
  async #receive(): Promise<void> {
    let answered = this.#call.admitted;
    let unanswered = 0;
    for (let received = 1; ; received += 1) {
      const request = await this.#exchange.next();
      if (request === null) return;
      const { createRequest } = request;
      const start = createRequest ? this.#startOf(createRequest) : null;
      unanswered += 1;
      answered = Promise.all([start, answered]).then(([after]) => {
        unanswered -= 1;
        this.#answer(request, after);
      });
      answered.catch((error) => this.fail(error));
      if (unanswered >= MAX_UNANSWERED) await answered;
      // The answers to a client that does not read would pile up.
      if (received % MAX_UNANSWERED === 0 && !this.#outbox.hasRoom(this.#watches.size))
        await this.#sent.wait();
    }
  }

  /** Resolves when the watch can be judged, with the revision after which it begins; null if it names its own start. */
  async #startOf(request: WatchCreateRequest): Promise<number | null> {
    const { signal, admitted } = this.#call;
    const { access, replica, catchUp, starts } = this.#host;
    const bounds = boundsOfWatch(request);
    if (request.startRevision === 0) return starts.find(bounds, signal);
    await admitted;
    // Also before a denial, because the right may be new.
    if (catchUp.holdsWatches || access.judge(this.#call.caller, toWatch(bounds)) !== null)
      await starts.catchUp(signal);
    else await replica.read({ kind: "revision" }, { signal, local: true });
    return null;
  }

  /** Ends the watches that the caller may no longer have, before any later change is delivered. */
  #rightsChanged(before: Caller | undefined): void {
    const { watches, ofUsers } = this.#host;
    ofUsers.move(before, this.#call.caller, this.#watches.size);
    for (const { id, watch } of this.#watches.values()) {
      const cancelReason = this.#denialOf(watch.interest.bounds);
      if (cancelReason === null) continue;
      watches.close(watch);
      this.#forget(id);
      this.#send({ watchId: id, canceled: true, cancelReason }, watches.revision);
    }
  }

  #denialOf(bounds: Bounds, isInTime = true): string | null {
    const { caller, address } = this.#call;
    const denial = isInTime ? this.#host.access.judge(caller, toWatch(bounds)) : "invalidToken";
    if (denial === null) return null;
    const key = bytesOfLatin1(bounds.start);
    const rangeEnd = bytesOfLatin1(bounds.isSingle ? "" : (bounds.end ?? "\0"));
    const request = encodeMessage(WatchCreateRequest, WatchCreateRequest.fromPartial({ key, rangeEnd }));
    this.#host.gate.ended("/etcdserverpb.Watch/Watch", { request, caller, address }, refused(denial));
    return `rpc error: code = ${CODE_NAMES[denial]} desc = ${REFUSALS[denial].text}`;
  }

  #answer({ createRequest, cancelRequest, progressRequest }: WatchRequest, after: number | null): void {
    if (this.#isOver || this.#call.signal.aborted) return;
    if (createRequest !== undefined) this.#create(createRequest, after);
    else if (cancelRequest !== undefined) this.#cancel(cancelRequest.watchId);
    else if (progressRequest !== undefined) this.#reportProgress();
  }

  #create(request: WatchCreateRequest, after: number | null): void {
    const { watches, ofUsers } = this.#host;
    const bounds = boundsOfWatch(request);
    const refusal =
      (request.startRevision < 0 ? REFUSALS.compacted.text : null) ??
      this.#denialOf(bounds, this.#call.useToken()) ??
      this.#refusalOf(request, bounds) ??
      (ofUsers.take(this.#call.caller) ? null : TOO_MANY);
    if (refusal !== null) {
      const answer = { watchId: NO_WATCH, created: true, canceled: true, cancelReason: refusal };
      this.#send(answer, watches.revision);
      return;
    }
    const id = this.#idFor(request.watchId);
    const isPast = after !== null && after < watches.revision;
    // Clients resume a watch that has had no event at the revision of this response.
    this.#send({ watchId: id, created: true }, isPast ? after : watches.revision);
    const startRevision = isPast ? after + 1 : request.startRevision;
    this.#watches.set(id, new OpenWatch(this, watches, id, bounds, { ...request, startRevision }));
    if (request.progressNotify) this.#startTimer();
  }

  #refusalOf({ watchId }: WatchCreateRequest, { start, end }: Bounds): string | null {
    if (end !== null && end <= start) return "mvcc: watcher range is empty";
    if (this.#isTaken(watchId) && watchId !== 0n)
      return "mvcc: duplicate watch ID provided on the WatchStream";
    return null;
  }

  /** 0: the client leaves the choice to the server. */
  #idFor(asked: bigint): bigint {
    if (asked !== 0n) return asked;
    while (this.#isTaken(this.#nextId)) this.#nextId += 1n;
    this.#nextId += 1n;
    return this.#nextId - 1n;
  }

  #isTaken(id: bigint): boolean {
    return this.#watches.has(id) || this.#compacted.has(id);
  }

  #forget(id: bigint): void {
    if (this.#watches.delete(id)) this.#host.ofUsers.release(this.#call.caller);
  }

  #cancel(id: bigint): void {
    const open = this.#watches.get(id);
    if (open !== undefined) {
      this.#host.watches.close(open.watch);
      this.#forget(id);
    } else if (!this.#compacted.delete(id)) return;
    this.#send({ watchId: id, canceled: true }, this.#host.watches.revision);
  }

  /** Answers once all watches are up to date. */
  #reportProgress(): void {
    if (this.#stopWaiting !== null || this.#watches.size === 0) return;
    const tell = (): boolean => {
      const revision = this.#progressOf(this.#watches.values());
      if (revision === null) return false;
      this.#stopWaiting = null;
      this.#send({ watchId: NO_WATCH }, revision);
      return true;
    };
    if (!tell()) this.#stopWaiting = this.#host.watches.whenSettled(tell);
  }

  #progressOf(opens: Iterable<OpenWatch>): number | null {
    return this.#host.watches.progressOf(Array.from(opens, ({ watch }) => watch));
  }

  /** Not for all streams at the same time. */
  #startTimer(): void {
    if (this.#stopProgress !== undefined) return;
    const tick = (): void => {
      for (const open of this.#watches.values()) {
        if (open.wantsProgress && open.isQuiet) {
          const revision = this.#progressOf([open]);
          if (revision !== null) this.#send({ watchId: open.id }, revision);
        }
        open.isQuiet = true;
      }
    };
    const { clock, randomHex, progressIntervalMs } = this.#host;
    const chance = Number.parseInt(randomHex(2), 16) / 2 ** 16;
    this.#stopProgress = every(clock, progressIntervalMs * (1 + chance / 10), tick);
  }

  #resume(): void {
    this.#sent.wake();
    const blocked = this.#blocked;
    this.#blocked = [];
    for (const { watch } of blocked) this.#host.watches.resume(watch);
  }

  take(open: OpenWatch, batch: EventBatch, upTo: number): boolean {
    if (!this.#outbox.hasRoom(this.#watches.size)) {
      this.#blocked.push(open);
      return false;
    }
    open.isQuiet = false;
    const head = [this.#host.headers.encodedAt(upTo), open.encodedId];
    const { events, bytes } = batch;
    if (open.isFragmented && events.length > 1 && bytes > this.#host.maxResponseBytes) {
      this.#sendFragments(head, events);
    } else this.#outbox.add(head, batch.parts, events.length);
    return true;
  }

  /** Every response but the last says that more follows. */
  #sendFragments(head: readonly Uint8Array[], events: readonly Uint8Array[]): void {
    let some: Uint8Array[] = [];
    let bytes = 0;
    for (const event of events) {
      if (some.length > 0 && bytes + event.length > this.#host.maxResponseBytes) {
        this.#outbox.add([...head, FRAGMENT], partsOf(some, bytes), some.length);
        some = [];
        bytes = 0;
      }
      some.push(event);
      bytes += event.length;
    }
    this.#outbox.add(head, partsOf(some, bytes), some.length);
  }

  compacted({ id }: OpenWatch, compactRevision: number): void {
    this.#forget(id);
    this.#compacted.add(id);
    this.#send({ watchId: id, canceled: true, compactRevision }, 0);
  }

  #send(answer: Partial<WatchResponse>, revision: number): void {
    const header = this.#host.headers.at(revision);
    this.#outbox.add([encodeMessage(WatchResponse, { ...EMPTY, ...answer, header })]);
  }
}
