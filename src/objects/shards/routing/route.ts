// The way to one shard: sends each request to the best copy, and again to another until it has an answer.
// Rule: a call fails with anything but `OutcomeUnknown` only if every attempt is known to have had no effect.
import type { CancelSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import { NoSpace, OutcomeUnknown, Unavailable } from "../../../library/replica/calls/errors.js";
import { describeId } from "../../machine/ids.js";
import { type Packed, refusalIn } from "../../machine/outcomes.js";
import { type HubPort, type Reply, type Request, Verdict } from "../mesh/messages.js";
import { type CopyReport, NO_VIEW, type NodeId, type View } from "../mesh/view.js";
import { revived } from "./revived.js";

const LOOK_MS = 50;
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
  readonly link: number;
  readonly number: number;
}

export interface AskOptions {
  readonly signal?: CancelSignal | undefined;
  /** A copy may be able to answer without a leader. */
  readonly mayBeStale?: boolean;
  /** For the next value of a stream, which has no timeout. If that is gone, the request opens a new one. */
  readonly stream?: { opened: Attempt | null };
}

interface Pending {
  readonly request: Request;
  readonly options: AskOptions;
  readonly deadline: number;
  readonly resolve: (value: Packed) => void;
  readonly reject: (error: unknown) => void;
  onAbort: (() => void) | null;
  /** All attempts share it, so that a late answer still counts. Each new stream gets its own. */
  number: number;
  /** Null while it waits for a copy. */
  attempt: Attempt | null;
  retryAt: number;
  patienceMs: number;
  /** An earlier attempt has ended without a verdict. */
  isInDoubt: boolean;
  /** Why the last attempt has failed. */
  reason: string;
}

export class Route {
  readonly #shard: number;
  readonly #options: RouteOptions;
  /** By number. Streams are kept separately, because there may be many, and they need no timer. */
  readonly #sent = new Map<number, Pending>();
  readonly #streams = new Map<number, Pending>();
  readonly #unsent = new Set<Pending>();
  /** Until when a node that has failed a request comes last. */
  readonly #avoided = new Map<NodeId, number>();
  #view = NO_VIEW;
  /** The copies that serve. The leader is first: calls share its batches, and it learns first what is chosen. */
  #copies: readonly CopyReport[] = [];
  #ranking = "";
  /** A node that has answered a call since the last look; 0 if none has. */
  #answering: NodeId = 0;
  #timer: unknown = null;

  constructor(shard: number, options: RouteOptions) {
    this.#shard = shard;
    this.#options = options;
  }

  know(view: View): void {
    const { self, nodes, copies } = view;
    const ballotOf = ({ leader, ballot }: CopyReport): number => (leader === 0 ? 0 : ballot);
    const nearness = ({ node, id, leader }: CopyReport): number =>
      id === leader ? 2 : Number(node === self);
    const formerBest = this.#copies[0]?.node;
    this.#view = view;
    this.#copies = (copies[this.#shard] ?? [])
      .filter(({ isServing }) => isServing)
      .sort((a, b) => ballotOf(b) - ballotOf(a) || nearness(b) - nearness(a));
    const ranking = String(
      this.#copies.map(({ node, leader, identity }) => [node, nodes.get(node)!.link, leader, identity!.run]),
    );
    if (ranking === this.#ranking) return;
    this.#ranking = ranking;
    const best = this.#copies[0];
    const hasMoved = best !== undefined && best.leader !== 0 && best.node !== formerBest;
    if (hasMoved) this.#avoided.clear();
    for (const pending of [...this.#sent.values(), ...this.#streams.values()])
      if (
        pending.attempt !== null &&
        (!this.#holds(pending.attempt) || (hasMoved && pending.attempt.node !== best.node))
      )
        this.#withdraw(pending, true);
    for (const pending of [...this.#unsent]) this.#send(pending);
  }

  /** Whether an attempt can still get an answer, from a copy that is not cut off from the others. */
  #holds({ node, link }: Attempt): boolean {
    const [best, copy] = [this.#copies[0], this.#copies.find((one) => one.node === node)];
    if (copy === undefined || this.#view.nodes.get(node)!.link !== link) return false;
    return best!.leader === 0 || (copy.leader !== 0 && copy.ballot === best!.ballot);
  }

  ask(request: Request, options: AskOptions): Promise<Packed> {
    const { clock, requestTimeoutMs, electionMs } = this.#options;
    const { signal, stream } = options;
    if (signal?.aborted) return Promise.reject(signal.reason);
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
        patienceMs: 2 * electionMs,
        isInDoubt: false,
        reason: "",
      };
      if (signal) {
        pending.onAbort = () => this.#giveUp(pending, signal.reason, "aborted after the command was sent");
        signal.addEventListener("abort", pending.onAbort);
      }
      if (stream?.opened && this.#holds(stream.opened)) this.#post(pending, stream.opened, ["next"]);
      else this.#send(pending);
    });
  }

  endStream(stream: AskOptions["stream"]): void {
    if (!stream?.opened) return;
    const { node, number } = stream.opened;
    stream.opened = null;
    this.#options.hub.send(node, ["ask", this.#shard, number, ["end"]]);
  }

  #send(pending: Pending): void {
    const { stream, mayBeStale = false } = pending.options;
    const node = this.#stuckIn(pending) ? undefined : this.#choose(mayBeStale);
    this.endStream(stream);
    this.#lookLater();
    if (node === undefined) {
      this.#unsent.add(pending);
      return;
    }
    if (pending.number === 0 || stream !== undefined) pending.number = this.#options.nextNumber();
    const attempt = { node, link: this.#view.nodes.get(node)!.link, number: pending.number };
    if (this.#unsent.size > 0) this.#unsent.delete(pending);
    if (stream !== undefined) stream.opened = attempt;
    pending.retryAt = this.#options.clock.now() + pending.patienceMs;
    this.#post(pending, attempt, pending.request);
  }

  /** The copy whose thread the same query is blocking. */
  #stuckIn({ request }: Pending): CopyReport | undefined {
    if (request[0] !== "query" && request[0] !== "watch") return undefined;
    return this.#view.copies[this.#shard]?.find(
      ({ stuck }) => stuck?.id === request[1] && stuck.query === request[2],
    );
  }

  /** Without a leader, a call stays here, where it can still fail without any doubt. */
  #choose(mayBeStale: boolean): NodeId | undefined {
    const { self } = this.#view;
    if (mayBeStale && !this.#avoided.has(self) && this.#copies.some(({ node }) => node === self)) return self;
    let [chosen, earliest]: [NodeId | undefined, number] = [undefined, NEVER];
    for (const { node, leader } of this.#copies) {
      const until = this.#avoided.get(node) ?? 0;
      if (until < earliest && (leader !== 0 || mayBeStale)) [chosen, earliest] = [node, until];
      if (earliest === 0) break;
    }
    return chosen;
  }

  #post(pending: Pending, attempt: Attempt, request: Request): void {
    pending.attempt = attempt;
    pending.number = attempt.number;
    (pending.options.stream === undefined ? this.#sent : this.#streams).set(attempt.number, pending);
    this.#options.hub.send(attempt.node, ["ask", this.#shard, attempt.number, request]);
  }

  receive(from: NodeId, [, , number, verdict, value]: Reply): void {
    const pending = this.#sent.get(number) ?? this.#streams.get(number);
    if (pending === undefined) return;
    if (verdict === Verdict.done) {
      if (pending.request[0] === "call") this.#answering = from;
      this.#forget(pending);
      pending.resolve(value);
      return;
    }
    if (pending.attempt?.node !== from) return;
    this.#withdraw(pending, verdict === Verdict.unknown);
    if (verdict === Verdict.failed) {
      const error = revived(refusalIn(value as Uint8Array));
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
    this.#lookLater();
  }

  #forget(pending: Pending): void {
    const { attempt, number, onAbort, options } = pending;
    if (attempt === null) this.#unsent.delete(pending);
    if (!this.#sent.delete(number)) this.#streams.delete(number);
    if (onAbort !== null) options.signal!.removeEventListener("abort", onAbort);
  }

  /** `doubt` is the message if it is a call that may have been executed. */
  #giveUp(pending: Pending, error: unknown, doubt: string): void {
    const mayHaveRun = pending.request[0] === "call" && (pending.isInDoubt || pending.attempt !== null);
    this.#forget(pending);
    pending.reject(mayHaveRun ? new OutcomeUnknown(doubt) : error);
  }

  #lookLater(): void {
    const { clock } = this.#options;
    this.#timer ??= clock.at(clock.now() + LOOK_MS, this.#look);
  }

  readonly #look = (): void => {
    const now = this.#options.clock.now();
    for (const [node, until] of this.#avoided) if (until <= now) this.#avoided.delete(node);
    for (const pending of this.#sent.values()) {
      // A copy that executes other calls is only busy, and must not be given the same work again.
      if (pending.attempt?.node === this.#answering) pending.retryAt = now + pending.patienceMs;
      if (pending.attempt === null || Math.min(pending.retryAt, pending.deadline) > now) continue;
      this.#avoid(pending.attempt.node, pending, "no answer");
      this.#withdraw(pending, true);
      pending.patienceMs *= 2;
    }
    for (const pending of [...this.#unsent]) {
      const blocked = this.#stuckIn(pending);
      // An attempt at the last moment would only turn a clear failure into an unknown outcome.
      if (pending.deadline - now > LOOK_MS && blocked?.phase !== "failed") this.#send(pending);
      else {
        const text = blocked
          ? stuckText(blocked)
          : `shard ${this.#shard} is unavailable: ${this.problem ?? pending.reason}`;
        this.#giveUp(pending, new Unavailable(text), text);
      }
    }
    this.#answering = 0;
    this.#timer = null;
    if (this.#sent.size + this.#unsent.size + this.#avoided.size > 0) this.#lookLater();
  };

  /** Why the shard is unreachable; null if it is not. */
  get problem(): string | null {
    const { plan, nodes } = this.#view;
    if (this.#copies.some(({ leader }) => leader !== 0)) return null;
    if (plan === null) return "this node has not joined its cluster yet";
    const members = this.#copies[0]?.members.map(({ node }) => node) ?? plan.wanted[this.#shard]!;
    const missing = members.filter((node) => !nodes.has(node));
    return `it has no leader${missing.length === 0 ? "" : `, and this node has no connection to node ${missing.join(" or ")}`}`;
  }

  close(error: Error): void {
    for (const pending of [...this.#sent.values(), ...this.#streams.values(), ...this.#unsent])
      this.#giveUp(pending, error, `${error.message}, and the outcome is not known`);
    this.#options.clock.cancel(this.#timer ?? undefined);
  }
}

function stuckText({ stuck, node }: CopyReport): string {
  return `the query ${stuck!.query} of ${describeId(stuck!.id)} has not returned on node ${node}, so no other copy is asked`;
}
