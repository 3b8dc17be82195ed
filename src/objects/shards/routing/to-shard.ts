// The way of a call with several shards: it goes to the best copy of its shard, and again to another until it has an
// answer. Reads and watches take the same way. `node/calls/open-calls.ts` has the whole path.

import type { CancelSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import { Renewal } from "../../../base/renewal.js";
import { NoSpace, Unavailable } from "../../../library/for-products/errors.js";
import { decodeRefusal, type EncodedValue, memoryFor } from "../../machine/formats/value.js";
import { describeId } from "../../machine/ids.js";
import type { Call } from "../../machine/operations.js";
import { revived } from "../../machine/revived.js";
import {
  CHECK_MS,
  type EncodedCall,
  encodeCall,
  type Failure,
  type OpenCall,
  OpenCalls,
  type OpenCallsOptions,
  type Way,
} from "../../node/calls/open-calls.js";
import type { HubPort, ReplyMessage, Request } from "../mesh/messages.js";
import type { CopyReport, NodeId } from "../mesh/reports.js";
import { connectedNode, entryFor, NO_VIEW, type View } from "../mesh/view.js";

const LARGE_CALL_BYTES = 32 << 10;
const NEVER = Number.POSITIVE_INFINITY;

export interface ToShardOptions extends OpenCallsOptions {
  readonly hub: Pick<HubPort, "send">;
  readonly clock: Clock;
  readonly electionMs: number;
  /** No two requests of a node have the same, even across restarts. */
  nextNumber(): number;
}

/** One attempt of a request. A stream goes on where it was opened. */
export interface Attempt {
  readonly node: NodeId;
  readonly connection: number;
  readonly number: number;
}

export interface Stream {
  opened: Attempt | null;
}

export interface RequestOptions {
  /** The request holds this much of the memory limit while it waits. Default: 0. */
  readonly bytes?: number;
  readonly signal?: CancelSignal | undefined;
  /** A copy may be able to answer without a leader. */
  readonly mayBeStale?: boolean;
  /** For the next value of a stream, which has no timeout. If that is gone, the request opens a new one. */
  readonly stream?: Stream;
}

export type OtherRequest = Exclude<Request, { kind: "call" }>;

interface Details {
  readonly request: EncodedCall | OtherRequest;
  readonly options: RequestOptions;
  /** All attempts share this number, so that a late answer still counts. Each new stream gets its own. */
  number: number;
  /** The present attempt is withdrawn at this time, unless it has been answered. */
  retryAt: number;
  /** It doubles with every attempt that gets no answer. */
  attemptTimeoutMs: number;
}

type ShardCall = OpenCall<Details, Attempt>;

const NO_OPTIONS: RequestOptions = {};

export class ToShard implements Way<Details, Attempt> {
  readonly #shard: number;
  readonly #options: ToShardOptions;
  readonly #calls: OpenCalls<Details, Attempt>;
  /** A call with a deadline is here under its number, from its first attempt until it is closed. */
  #sent = new Map<number, ShardCall>();
  /** A stream is here under its number only while it has an attempt, because a late value must not count. */
  readonly #streams = new Map<number, ShardCall>();
  readonly #renewal = new Renewal();
  /** A node that has failed a request is chosen last, until the time that it has here. */
  readonly #avoided = new Map<NodeId, number>();
  #view = NO_VIEW;
  /** These are the shard's copies on the nodes that are connected in `#view`. */
  #copies: readonly CopyReport[] = [];
  /** These are the copies that serve. The leader is first, because it learns first what is chosen. */
  #serving: readonly CopyReport[] = [];
  /** This text has all that sending depends on in `#serving`. While it stays the same, so do all attempts. */
  #ranking = "";
  /** This node has answered a command since the last check. It is 0 if none has. */
  #answering: NodeId = 0;

  constructor(shard: number, options: ToShardOptions) {
    this.#shard = shard;
    this.#options = options;
    this.#calls = new OpenCalls(this, options);
  }

  onView(view: View): void {
    const formerBest = this.#serving[0]?.node;
    this.#view = view;
    this.#copies = view.stage === "joining" ? [] : entryFor(view.shards, this.#shard).copies;
    this.#serving = bestFirst(this.#copies, view.self);
    const ranking = this.#serving
      .map(
        (copy) =>
          `${copy.node} ${connectedNode(view, copy.node).connection} ${copy.leader} ${copy.identity?.run} ${keepsUp(copy)}`,
      )
      .join();
    if (ranking === this.#ranking) return;
    this.#ranking = ranking;
    const best = this.#serving[0];
    const hasMoved = best !== undefined && best.leader !== 0 && best.node !== formerBest;
    if (hasMoved) this.#avoided.clear();
    for (const call of [...this.#sent.values(), ...this.#streams.values()]) {
      const { attempt } = call;
      if (attempt === null) continue;
      const hasLostLeader = hasMoved && attempt.node !== best.node && !this.#isForOwnCopy(call);
      if (!this.#canBeAnswered(attempt) || hasLostLeader || !this.#mayStay(call, attempt))
        this.#withdraw(call, true);
    }
    for (const call of [...this.#calls.unsent]) this.#attempt(call);
  }

  /** Whether an attempt can still get an answer, from a copy that is not cut off from the others. */
  #canBeAnswered({ node, connection }: Attempt): boolean {
    const best = this.#serving[0];
    const copy = this.#serving.find((one) => one.node === node);
    if (best === undefined || copy === undefined) return false;
    if (connectedNode(this.#view, node).connection !== connection) return false;
    return best.leader === 0 || (copy.leader !== 0 && copy.ballot === best.ballot);
  }

  /** Resolves with the command's result. Like `request`, it throws if the call is not admitted. */
  call(call: Call, signal: CancelSignal | undefined): Promise<unknown> {
    const encoded = encodeCall(call);
    const details = this.#detailsOf(encoded, NO_OPTIONS);
    return this.#calls.open("write", details, memoryFor(encoded.argument), signal);
  }

  request(request: OtherRequest, options: RequestOptions): Promise<EncodedValue> {
    const { bytes = 0, signal, stream } = options;
    const kind = stream !== undefined ? "stream" : request.kind === "task" ? "write" : "read";
    return this.#calls.open(kind, this.#detailsOf(request, options), bytes, signal) as Promise<EncodedValue>;
  }

  #detailsOf(request: Details["request"], options: RequestOptions): Details {
    return { request, options, number: 0, retryAt: NEVER, attemptTimeoutMs: 2 * this.#options.electionMs };
  }

  send(call: ShardCall): void {
    if (this.#renewal.isDue(this.#sent.size)) this.#sent = new Map(this.#sent);
    const opened = call.details.options.stream?.opened;
    if (opened && this.#canBeAnswered(opened) && this.#mayStay(call, opened))
      this.#post(call, opened, { kind: "next" });
    else this.#attempt(call);
  }

  endStream(stream: Stream): void {
    if (stream.opened === null) return;
    const { node, number } = stream.opened;
    stream.opened = null;
    this.#options.hub.send(node, { kind: "request", shard: this.#shard, number, request: { kind: "end" } });
  }

  /** Leaves the call unsent if no copy can take it. */
  #attempt(call: ShardCall): void {
    const { details } = call;
    const { stream } = details.options;
    const node = this.#stuckIn(call) ? undefined : this.#choose(call);
    if (stream !== undefined) this.endStream(stream);
    if (node === undefined) return;
    const number = details.number === 0 || stream !== undefined ? this.#options.nextNumber() : details.number;
    const attempt = { node, connection: connectedNode(this.#view, node).connection, number };
    if (stream !== undefined) stream.opened = attempt;
    details.retryAt = this.#options.clock.now() + details.attemptTimeoutMs;
    this.#post(call, attempt, details.request);
  }

  /** The copy whose thread the same query is blocking. */
  #stuckIn({ details: { request } }: ShardCall): CopyReport | undefined {
    if (request.kind !== "query" && request.kind !== "watch") return undefined;
    return this.#copies.find(({ stuck }) => stuck?.id === request.id && stuck.query === request.query);
  }

  /** A node that has a copy answers its own reads, with its own program, for as long as that copy can. */
  #isForOwnCopy({ details: { request, options } }: ShardCall): boolean {
    const { self } = this.#view;
    const own = this.#serving.find(({ node }) => node === self);
    if (own === undefined || this.#avoided.has(self)) return false;
    if (options.mayBeStale === true) return true;
    const isRead = request.kind === "query" || request.kind === "watch";
    return isRead && keepsUp(own) && own.leader !== 0 && own.ballot === this.#serving[0]?.ballot;
  }

  /** A stream comes to this node's copy as soon as that can take it, and leaves it for the leader if it lags. */
  #mayStay(call: ShardCall, { node }: Attempt): boolean {
    const { self } = this.#view;
    if (call.details.options.stream === undefined) return true;
    if (node !== self) return !this.#isForOwnCopy(call);
    return this.#serving.every((copy, rank) => copy.node !== self || keepsUp(copy) || rank === 0);
  }

  /** Without a leader, a call stays here, where it can still fail without any doubt. */
  #choose(call: ShardCall): NodeId | undefined {
    const { mayBeStale = false } = call.details.options;
    if (this.#isForOwnCopy(call)) return this.#view.self;
    let chosen: NodeId | undefined;
    let earliest = NEVER;
    for (const { node, leader } of this.#serving) {
      if (leader === 0 && !mayBeStale) continue;
      const avoidedUntil = this.#avoided.get(node);
      if (avoidedUntil === undefined) return node;
      if (avoidedUntil >= earliest) continue;
      chosen = node;
      earliest = avoidedUntil;
    }
    return chosen;
  }

  #post(call: ShardCall, attempt: Attempt, wanted: Details["request"]): void {
    const { node, number } = attempt;
    const view = this.#view;
    this.#calls.begin(call, attempt);
    call.details.number = number;
    (call.kind === "stream" ? this.#streams : this.#sent).set(number, call);
    const request =
      wanted.kind === "call" ? this.#calls.taskOf(call, wanted, view.self, view.incarnation, null) : wanted;
    this.#options.hub.send(node, { kind: "request", shard: this.#shard, number, request });
  }

  receive(from: NodeId, { number, verdict, value }: ReplyMessage): void {
    const call = this.#sent.get(number) ?? this.#streams.get(number);
    if (call === undefined) return;
    if (verdict === "done") {
      this.#onDone(from, call, value);
      return;
    }
    if (call.attempt?.node !== from) return;
    this.#withdraw(call, verdict === "unknown");
    if (verdict === "failed") {
      const error = revived(decodeRefusal(value as Uint8Array));
      if (error instanceof NoSpace)
        error.message = `node ${from} refused a call to shard ${this.#shard}: ${error.message}`;
      this.#calls.refuse(call, error);
    } else this.#avoid(from, call, String(value));
  }

  #onDone(from: NodeId, call: ShardCall, value: EncodedValue): void {
    if (call.details.request.kind === "call") {
      this.#answering = from;
      this.#calls.answer(call, value);
    } else {
      this.#calls.close(call);
      call.resolve(value);
    }
  }

  #avoid(node: NodeId, call: ShardCall, reason: string): void {
    call.reason = `node ${node}: ${reason}`;
    this.#avoided.set(node, this.#options.clock.now() + 4 * this.#options.electionMs);
  }

  #withdraw(call: ShardCall, mayHaveEffect: boolean): void {
    this.#streams.delete(call.details.number);
    this.#calls.withdraw(call, mayHaveEffect);
  }

  onClosing({ kind, details }: ShardCall): void {
    (kind === "stream" ? this.#streams : this.#sent).delete(details.number);
  }

  check(now: number): void {
    for (const [node, until] of this.#avoided) if (until <= now) this.#avoided.delete(node);
    for (const call of this.#sent.values()) this.#withdrawIfLate(call, now);
    for (const call of [...this.#calls.unsent]) this.#attemptOrGiveUp(call, now);
    this.#answering = 0;
    if (this.#avoided.size > 0) this.#calls.checkLater();
  }

  /** A large call may be what the link is carrying, so it is not sent again (P7). A small one may try elsewhere. */
  onCarrying(node: NodeId): void {
    const now = this.#options.clock.now();
    for (const { attempt, bytes, details } of this.#sent.values())
      if (attempt?.node === node && bytes >= LARGE_CALL_BYTES)
        details.retryAt = now + details.attemptTimeoutMs;
  }

  #withdrawIfLate(call: ShardCall, now: number): void {
    const { attempt, details } = call;
    if (attempt === null) return;
    // A copy that executes other calls is only busy, and must not be given the same work again.
    if (attempt.node === this.#answering) details.retryAt = now + details.attemptTimeoutMs;
    if (Math.min(details.retryAt, call.deadline) > now) return;
    this.#avoid(attempt.node, call, "no answer");
    this.#withdraw(call, true);
    details.attemptTimeoutMs *= 2;
  }

  #attemptOrGiveUp(call: ShardCall, now: number): void {
    // An attempt at the last moment would only turn a clear failure into an unknown outcome.
    if (call.deadline - now > CHECK_MS && this.#stuckIn(call)?.phase !== "failed") this.#attempt(call);
    else this.#calls.fail(call, this.whyLate(call));
  }

  whyLate(call: ShardCall): Failure {
    const blocked = this.#stuckIn(call);
    const text = blocked?.stuck
      ? `the query ${blocked.stuck.query} of ${describeId(blocked.stuck.id)} has not returned on node ${blocked.node}, so no other copy is asked`
      : `shard ${this.#shard} is unavailable: ${this.problem ?? call.reason}`;
    return { error: new Unavailable(text), doubt: text };
  }

  /** Why the shard is unreachable; null if it is not. */
  get problem(): string | null {
    return this.#serving.some(({ leader }) => leader !== 0) ? null : whyUnreachable(this.#view, this.#shard);
  }

  close(error: Error): void {
    this.#calls.failAll({ error, doubt: `${error.message}, and the outcome is not known` });
  }
}

function keepsUp({ isFull, isFarBehind }: CopyReport): boolean {
  return isFull !== true && isFarBehind !== true;
}

/** Call this for a shard of which no copy that serves knows a leader. */
export function whyUnreachable(view: View, shard: number): string {
  if (view.stage === "joining") return "this node has not joined its cluster yet";
  const { copies, wanted } = entryFor(view.shards, shard);
  const members = bestFirst(copies, view.self)[0]?.members.map(({ node }) => node) ?? wanted;
  const missing = members.filter((node) => !view.nodes.has(node));
  return `it has no leader${missing.length === 0 ? "" : `, and this node has no connection to node ${missing.join(" or ")}`}`;
}

/** The copies that serve: by the newest ballot, and then the leader and this node's own before the others. */
export function bestFirst(copies: readonly CopyReport[], self: NodeId): CopyReport[] {
  const ballotOf = ({ leader, ballot }: CopyReport): number => (leader === 0 ? 0 : ballot);
  const nearness = ({ node, id, leader }: CopyReport): number => (id === leader ? 2 : Number(node === self));
  return copies
    .filter(({ isServing }) => isServing)
    .sort((a, b) => ballotOf(b) - ballotOf(a) || nearness(b) - nearness(a));
}
