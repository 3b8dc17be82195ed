// Answers the requests of routers with the copies of a host.
import { messageOf } from "../../../base/thrown.js";
import { waitUntil } from "../../../library/api/waiting.js";
import {
  Closed,
  CommandRefused,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../../../library/replica/calls/errors.js";
import { typeIn } from "../../machine/ids.js";
import type { Call } from "../../machine/objects.js";
import { type Packed, pack, packedBytes, refusalRecord, unpack } from "../../machine/outcomes.js";
import type { Question } from "../../machine/reading.js";
import { type Ask, type HubPort, type Request, Verdict } from "../mesh/messages.js";
import type { NodeId, View } from "../mesh/view.js";
import type { Copy } from "./copy.js";
import { snapshotPieces } from "./copy-backups.js";

/** The memory for a node's pending calls. */
const WAITING_BYTES = 64 << 20;
/** With more calls than this in flight, a host is busy. */
const BUSY_CALLS = 4;

interface Stream {
  readonly values: AsyncGenerator<unknown, void, void>;
  readonly stop: AbortController;
}

/** The streams that one router has opened since its link last changed, by number. */
interface Client {
  readonly link: number | undefined;
  readonly streams: Map<number, Stream>;
}

export class Requests {
  readonly #hub: HubPort;
  readonly #clients = new Map<NodeId, Client>();
  #freeBytes: number;
  #calls = 0;

  /** `part`: this host's share of the node, from 0 to 1. */
  constructor(hub: HubPort, part: number) {
    this.#hub = hub;
    this.#freeBytes = part * WAITING_BYTES;
  }

  know({ nodes }: View): void {
    for (const [node, { link, streams }] of this.#clients) {
      if (nodes.get(node)?.link === link) continue;
      for (const number of streams.keys()) this.#end(node, number);
      this.#clients.delete(node);
    }
    for (const [node, { link }] of nodes)
      if (!this.#clients.has(node)) this.#clients.set(node, { link, streams: new Map() });
  }

  async answer(from: NodeId, [, shard, number, request]: Ask, copy: Copy | null): Promise<void> {
    if (request[0] === "end") return this.#end(from, number);
    const bytes = request[0] === "call" ? packedBytes(request[3]) : 0;
    const isOverloaded = bytes > 0 && this.#freeBytes <= 0;
    let verdict: number = Verdict.done;
    let value: Packed;
    this.#freeBytes -= bytes;
    this.#calls += Number(bytes > 0);
    try {
      if (copy === null || !copy.replica.isReadable)
        throw new Unavailable("the node has no running copy of it");
      if (isOverloaded)
        throw new Overloaded(`too many commands are waiting for shard ${shard}: try again later`);
      const result = await this.#run(from, number, request, copy);
      value = request[0] === "call" ? (result as Packed) : pack(result, "the answer to a query");
    } catch (error) {
      this.#end(from, number);
      verdict = error instanceof NoSpace ? await verdictWhenFull(copy!) : verdictOf(error, copy);
      // A refusal by the program is an outcome. This one comes from the sessions, and no retry would change it.
      const told = error instanceof CommandRefused ? new OutcomeUnknown(error.message) : error;
      value = verdict === Verdict.failed ? refusalRecord(told) : messageOf(error);
    }
    this.#freeBytes += bytes;
    this.#calls -= Number(bytes > 0);
    this.#hub.send(from, ["reply", shard, number, verdict, value]);
  }

  #run(from: NodeId, number: number, request: Request, copy: Copy): Promise<unknown> {
    const { group, watches } = copy;
    switch (request[0]) {
      case "call": {
        const [, id, command, argument, once, ticket] = request;
        const call: Call =
          argument === undefined ? [id, command, once] : [id, command, once, unpack(argument)];
        if (!group.isInForce(typeIn(id), command))
          throw new Unavailable(`the command ${command} is not in force there`);
        return copy.batcher.propose([ticket, call], packedBytes(argument), this.#calls > BUSY_CALLS);
      }
      case "query":
        return group.read({ answer: questionIn(request, copy) }, request[4]);
      case "ids":
        return group.read({ ids: [request[1], request[2], request[3]] }, request[4]);
      case "watch": {
        const stop = new AbortController();
        const values = watches.answers(questionIn(request, copy), { ...request[4], signal: stop.signal });
        this.#clients.get(from)?.streams.set(number, { values, stop });
        return this.#next(from, number);
      }
      case "snapshot": {
        const values = snapshotPieces(copy.replica);
        this.#clients.get(from)?.streams.set(number, { values, stop: new AbortController() });
        return this.#next(from, number);
      }
      case "next":
        return this.#next(from, number);
      default:
        throw new Unavailable("the node runs a release of Synod that does not know the request");
    }
  }

  async #next(from: NodeId, number: number): Promise<unknown> {
    const next = await this.#clients.get(from)?.streams.get(number)?.values.next();
    if (next === undefined || next.done === true) throw new Unavailable("the stream has ended");
    return next.value;
  }

  #end(from: NodeId, number: number): void {
    const streams = this.#clients.get(from)?.streams;
    const stream = streams?.get(number);
    streams?.delete(number);
    stream?.stop.abort(new Unavailable("the stream has ended"));
    void stream?.values.return();
  }
}

/** In a rolling upgrade, the caller may have a query that this node does not have yet. */
function questionIn(
  [, id, query, argument]: Extract<Request, { 0: "query" | "watch" }>,
  { group }: Copy,
): Question {
  if (group.objects.types.get(typeIn(id))?.queries.get(query) === undefined)
    throw new Unavailable(`the program there has no query ${query} of ${typeIn(id)}`);
  return [id, query, unpack(argument)];
}

function verdictOf(error: unknown, copy: Copy | null): number {
  if (error instanceof OutcomeUnknown) return Verdict.unknown;
  const hasStopped = error instanceof Closed || (error instanceof Error && error === copy?.replica.failure);
  return hasStopped || error instanceof Unavailable ? Verdict.again : Verdict.failed;
}

/** A full leader drops forwarded calls, so a retry at another copy is useless until it has handed over. */
async function verdictWhenFull({ replica }: Copy): Promise<number> {
  const hasSteppedDown = (): boolean => replica.leadingBallot === 0 || !replica.isOpen;
  const at = replica.clock.now() + replica.options.electionMs;
  await waitUntil(replica, () => replica.isQuorumFull || hasSteppedDown(), { at });
  return hasSteppedDown() && !replica.isQuorumFull ? Verdict.again : Verdict.failed;
}
