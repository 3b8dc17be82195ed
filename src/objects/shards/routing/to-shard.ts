// The way to one shard: sends each request to the best copy, and again to another until it has an answer.
// Rule: a call fails with anything but `OutcomeUnknown` only if every attempt is known to have had no effect (H6).
import { assert } from "../../../base/assert.js";
import type { CancelSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import { Renewal } from "../../../base/renewal.js";
import { NoSpace, OutcomeUnknown, Unavailable } from "../../../library/replica/calls/errors.js";
import { decodeRefusal, type EncodedValue } from "../../machine/formats/value.js";
import { describeId } from "../../machine/ids.js";
import { revived } from "../../machine/revived.js";
import type { HubPort, ReplyMessage, Request } from "../mesh/messages.js";
import type { CopyReport, NodeId } from "../mesh/reports.js";
import { connectedNode, entryFor, NO_VIEW, type View } from "../mesh/view.js";

/** How often the waiting requests are checked for timeouts. */
const CHECK_MS = 50;
const NEVER = Number.POSITIVE_INFINITY;

export interface RouteOptions {
  readonly hub: Pick<HubPort, "send">;
  readonly clock: Clock;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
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
  readonly signal?: CancelSignal | undefined;
  /** A copy may be able to answer without a leader. */
  readonly mayBeStale?: boolean;
  /** For the next value of a stream, which has no timeout. If that is gone, the request opens a new one. */
  readonly stream?: Stream;
}

interface Pending {
  readonly request: Request;
  readonly options: RequestOptions;
  readonly deadline: number;
  readonly resolve: (value: EncodedValue) => void;
  readonly reject: (error: unknown) => void;
  onAbort: (() => void) | null;
  /** All attempts share it, so that a late answer still counts. Each new stream gets its own. */
  number: number;
  /** Null exactly while it is among the unsent requests, and waits for a copy. */
  attempt: Attempt | null;
  /** When the present attempt times out. */
  retryAt: number;
  /** It doubles with every attempt that gets no answer. */
  attemptTimeoutMs: number;
  /** An earlier attempt has ended without a verdict. */
  isInDoubt: boolean;
  /** Why the last attempt has failed. */
  reason: string;
}

export class Route {
  readonly #shard: number;
  readonly #options: RouteOptions;
  /** By number. Streams are kept separately, because there may be many, and they need no timer. */
  #sent = new Map<number, Pending>();
  readonly #streams = new Map<number, Pending>();
  readonly #renewal = new Renewal();
  readonly #unsent = new Set<Pending>();
  /** Until when a node that has failed a request comes last. */
  readonly #avoided = new Map<NodeId, number>();
  #view = NO_VIEW;
  /** All copies on connected nodes. */
  #copies: readonly CopyReport[] = [];
  /** Those that serve. The leader is first: calls share its batches, and it learns first what is chosen. */
  #serving: readonly CopyReport[] = [];
  /** What matters of these for sending, as text. While it stays the same, so do all attempts. */
  #ranking = "";
  /** A node that has answered a call since the last check; 0 if none has. */
  #answering: NodeId = 0;
  #timer: unknown = null;

  constructor(shard: number, options: RouteOptions) {
    this.#shard = shard;
    this.#options = options;
  }

  onView(view: View): void {
    const formerBest = this.#serving[0]?.node;
    this.#view = view;
    this.#copies = view.stage === "joining" ? [] : entryFor(view.shards, this.#shard).copies;
    this.#serving = bestFirst(this.#copies, view.self);
    const ranking = this.#serving
      .map(
        ({ node, leader, identity, isFull }) =>
          `${node} ${connectedNode(view, node).connection} ${leader} ${identity?.run} ${isFull === true}`,
      )
      .join();
    if (ranking === this.#ranking) return;
    this.#ranking = ranking;
    const best = this.#serving[0];
    const hasMoved = best !== undefined && best.leader !== 0 && best.node !== formerBest;
    if (hasMoved) this.#avoided.clear();
    for (const pending of [...this.#sent.values(), ...this.#streams.values()]) {
      const { attempt } = pending;
      if (attempt === null) continue;
      const hasLostLeader = hasMoved && attempt.node !== best.node && !this.#isForOwnCopy(pending);
      if (!this.#canBeAnswered(attempt) || hasLostLeader || !this.#mayStay(pending, attempt))
        this.#withdraw(pending, true);
    }
    for (const pending of [...this.#unsent]) this.#send(pending);
  }

  /** Whether an attempt can still get an answer, from a copy that is not cut off from the others. */
  #canBeAnswered({ node, connection }: Attempt): boolean {
    const best = this.#serving[0];
    const copy = this.#serving.find((one) => one.node === node);
    if (best === undefined || copy === undefined) return false;
    if (connectedNode(this.#view, node).connection !== connection) return false;
    return best.leader === 0 || (copy.leader !== 0 && copy.ballot === best.ballot);
  }

  request(request: Request, options: RequestOptions): Promise<EncodedValue> {
    const { clock, requestTimeoutMs, electionMs } = this.#options;
    const { signal, stream } = options;
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (this.#renewal.isDue(this.#sent.size)) this.#sent = new Map(this.#sent);
    return new Promise((resolve, reject) => {
      const deadline = stream === undefined ? clock.now() + requestTimeoutMs : NEVER;
      const pending: Pending = {
        request,
        options,
        deadline,
        resolve,
        reject,
        onAbort: null,
        number: 0,
        attempt: null,
        retryAt: NEVER,
        attemptTimeoutMs: 2 * electionMs,
        isInDoubt: false,
        reason: "",
      };
      if (signal) {
        pending.onAbort = () => this.#giveUp(pending, signal.reason, "aborted after the command was sent");
        signal.addEventListener("abort", pending.onAbort);
      }
      const opened = stream?.opened && this.#canBeAnswered(stream.opened) ? stream.opened : null;
      if (opened !== null && this.#mayStay(pending, opened)) this.#post(pending, opened, { kind: "next" });
      else this.#send(pending);
    });
  }

  endStream(stream: Stream): void {
    if (stream.opened === null) return;
    const { node, number } = stream.opened;
    stream.opened = null;
    this.#options.hub.send(node, { kind: "request", shard: this.#shard, number, request: { kind: "end" } });
  }

  #send(pending: Pending): void {
    assert(
      pending.attempt === null,
      "an attempt is withdrawn, and its doubt noted, before the next one is sent",
    );
    const { request, options, isInDoubt } = pending;
    const { stream } = options;
    const node = this.#stuckIn(pending) ? undefined : this.#choose(pending);
    if (stream !== undefined) this.endStream(stream);
    this.#checkLater();
    if (node === undefined) {
      this.#unsent.add(pending);
      return;
    }
    if (pending.number === 0 || stream !== undefined) pending.number = this.#options.nextNumber();
    const attempt = { node, connection: connectedNode(this.#view, node).connection, number: pending.number };
    if (this.#unsent.size > 0) this.#unsent.delete(pending);
    if (stream !== undefined) stream.opened = attempt;
    pending.retryAt = this.#options.clock.now() + pending.attemptTimeoutMs;
    this.#post(
      pending,
      attempt,
      request.kind === "call" && isInDoubt ? { ...request, isRetry: true } : request,
    );
  }

  /** The copy whose thread the same query is blocking. */
  #stuckIn({ request }: Pending): CopyReport | undefined {
    if (request.kind !== "query" && request.kind !== "watch") return undefined;
    return this.#copies.find(({ stuck }) => stuck?.id === request.id && stuck.query === request.query);
  }

  /** A node that has a copy answers its own reads, with its own program, for as long as that copy can. */
  #isForOwnCopy({ request, options }: Pending): boolean {
    const { self } = this.#view;
    const own = this.#serving.find(({ node }) => node === self);
    if (own === undefined || this.#avoided.has(self)) return false;
    if (options.mayBeStale === true) return true;
    const isRead = request.kind === "query" || request.kind === "watch";
    return isRead && own.isFull !== true && own.leader !== 0 && own.ballot === this.#serving[0]?.ballot;
  }

  /** A stream comes to this node's copy as soon as that can take it, and leaves it for the leader if it is full. */
  #mayStay(pending: Pending, { node }: Attempt): boolean {
    const { self } = this.#view;
    if (pending.options.stream === undefined) return true;
    if (node !== self) return !this.#isForOwnCopy(pending);
    return this.#serving.every((copy, rank) => copy.node !== self || copy.isFull !== true || rank === 0);
  }

  /** Without a leader, a call stays here, where it can still fail without any doubt. */
  #choose(pending: Pending): NodeId | undefined {
    const { mayBeStale = false } = pending.options;
    if (this.#isForOwnCopy(pending)) return this.#view.self;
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

  #post(pending: Pending, attempt: Attempt, request: Request): void {
    const { node, number } = attempt;
    pending.attempt = attempt;
    pending.number = number;
    (pending.options.stream === undefined ? this.#sent : this.#streams).set(number, pending);
    this.#options.hub.send(node, { kind: "request", shard: this.#shard, number, request });
  }

  receive(from: NodeId, { number, verdict, value }: ReplyMessage): void {
    const pending = this.#sent.get(number) ?? this.#streams.get(number);
    if (pending === undefined) return;
    if (verdict === "done") {
      if (pending.request.kind === "call") this.#answering = from;
      this.#forget(pending);
      pending.resolve(value);
      return;
    }
    if (pending.attempt?.node !== from) return;
    this.#withdraw(pending, verdict === "unknown");
    if (verdict === "failed") {
      const error = revived(decodeRefusal(value as Uint8Array));
      if (error instanceof NoSpace)
        error.message = `node ${from} refused a call to shard ${this.#shard}: ${error.message}`;
      this.#giveUp(pending, error, `the command may have been executed; its retry failed: ${error.message}`);
    } else this.#avoid(from, pending, String(value));
  }

  #avoid(node: NodeId, pending: Pending, reason: string): void {
    pending.reason = `node ${node}: ${reason}`;
    this.#avoided.set(node, this.#options.clock.now() + 4 * this.#options.electionMs);
  }

  /** Stops waiting for the present attempt. */
  #withdraw(pending: Pending, mayHaveEffect: boolean): void {
    this.#streams.delete(pending.number);
    pending.attempt = null;
    pending.isInDoubt ||= mayHaveEffect;
    this.#unsent.add(pending);
    this.#checkLater();
  }

  #forget(pending: Pending): void {
    const { attempt, number, onAbort, options } = pending;
    if (attempt === null) this.#unsent.delete(pending);
    if (!this.#sent.delete(number)) this.#streams.delete(number);
    if (onAbort !== null) options.signal?.removeEventListener("abort", onAbort);
  }

  /** `doubt` is the message if it is a call that may have been executed. */
  #giveUp(pending: Pending, error: unknown, doubt: string): void {
    const { kind } = pending.request;
    const mayHaveRun =
      (kind === "call" || kind === "task") && (pending.isInDoubt || pending.attempt !== null);
    this.#forget(pending);
    pending.reject(mayHaveRun ? new OutcomeUnknown(doubt) : error);
  }

  #checkLater(): void {
    const { clock } = this.#options;
    this.#timer ??= clock.at(clock.now() + CHECK_MS, this.#check);
  }

  readonly #check = (): void => {
    const now = this.#options.clock.now();
    for (const [node, until] of this.#avoided) if (until <= now) this.#avoided.delete(node);
    for (const pending of this.#sent.values()) this.#withdrawIfLate(pending, now);
    for (const pending of [...this.#unsent]) this.#sendOrGiveUp(pending, now);
    this.#answering = 0;
    this.#timer = null;
    if (this.#sent.size + this.#unsent.size + this.#avoided.size > 0) this.#checkLater();
  };

  #withdrawIfLate(pending: Pending, now: number): void {
    const { attempt } = pending;
    if (attempt === null) return;
    // A copy that executes other calls is only busy, and must not be given the same work again.
    if (attempt.node === this.#answering) pending.retryAt = now + pending.attemptTimeoutMs;
    if (Math.min(pending.retryAt, pending.deadline) > now) return;
    this.#avoid(attempt.node, pending, "no answer");
    this.#withdraw(pending, true);
    pending.attemptTimeoutMs *= 2;
  }

  #sendOrGiveUp(pending: Pending, now: number): void {
    const blocked = this.#stuckIn(pending);
    // An attempt at the last moment would only turn a clear failure into an unknown outcome.
    if (pending.deadline - now > CHECK_MS && blocked?.phase !== "failed") {
      this.#send(pending);
      return;
    }
    const text = blocked?.stuck
      ? `the query ${blocked.stuck.query} of ${describeId(blocked.stuck.id)} has not returned on node ${blocked.node}, so no other copy is asked`
      : `shard ${this.#shard} is unavailable: ${this.problem ?? pending.reason}`;
    this.#giveUp(pending, new Unavailable(text), text);
  }

  /** Why the shard is unreachable; null if it is not. */
  get problem(): string | null {
    return this.#serving.some(({ leader }) => leader !== 0) ? null : whyUnreachable(this.#view, this.#shard);
  }

  close(error: Error): void {
    for (const pending of [...this.#sent.values(), ...this.#streams.values(), ...this.#unsent])
      this.#giveUp(pending, error, `${error.message}, and the outcome is not known`);
    this.#options.clock.cancel(this.#timer ?? undefined);
  }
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
