// Answers the requests of routers with the copies of a host.

import { unreachable } from "../../../base/assert.js";
import { messageOf } from "../../../base/thrown.js";
import {
  Closed,
  NoSpace,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../../../library/for-products/errors.js";
import { waitUntil } from "../../../library/for-products/replicas.js";
import { decodeValue, type EncodedValue, encodeRefusal, memoryFor } from "../../machine/formats/value.js";
import { typeIn } from "../../machine/ids.js";
import { mayPass } from "../../machine/missing-command.js";
import type { Query } from "../../machine/reading.js";
import { encodeAnswer } from "../../machine/run/classes.js";
import type { CallTask, ForgetType, RemoteTask } from "../../machine/tasks.js";
import type { Inspection } from "../../node/backend.js";
import { checkQuery } from "../../node/deploys/forwarded-queries.js";
import { releasesUnknown } from "../../node/group.js";
import type { Asker } from "../../node/leader/batch-maker.js";
import type {
  HubPort,
  QueryRequest,
  Request,
  RequestMessage,
  Verdict,
  WatchRequest,
} from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import type { View } from "../mesh/view.js";
import { backupValues } from "./backup-values.js";
import type { Copy } from "./copy.js";

/** The memory for a node's pending calls. */
const WAITING_BYTES = 64 << 20;

interface Stream {
  readonly values: AsyncGenerator<unknown, void, void>;
  readonly stop: AbortController;
}

/** The streams that one router has opened since its connection last changed, by number. */
interface Client {
  readonly connection: number;
  readonly streams: Map<number, Stream>;
}

export class Requests {
  readonly #hub: HubPort;
  /** Every node that is connected in the last view has an entry. Its streams end with its connection. */
  readonly #clients = new Map<NodeId, Client>();
  /** Each call takes from this until its one reply is sent. At 0 or below, new calls are refused. */
  #freeBytes: number;

  /** `part`: this host's share of the node, from 0 to 1. */
  constructor(hub: HubPort, part: number) {
    this.#hub = hub;
    this.#freeBytes = part * WAITING_BYTES;
  }

  onView({ nodes }: View): void {
    for (const [node, { connection, streams }] of this.#clients) {
      if (nodes.get(node)?.connection === connection) continue;
      for (const number of streams.keys()) this.#end(node, number);
      this.#clients.delete(node);
    }
    for (const [node, { connection }] of nodes)
      if (!this.#clients.has(node)) this.#clients.set(node, { connection, streams: new Map() });
  }

  answer(from: NodeId, message: RequestMessage, copy: Copy | null): void {
    const { shard, number, request } = message;
    if (request.kind === "end") {
      this.#end(from, number);
      return;
    }
    const bytes = request.kind === "call" ? memoryFor(request.argument) : 0;
    const isOverloaded = bytes > 0 && this.#freeBytes <= 0;
    const reply = (verdict: Verdict, value: EncodedValue): void => {
      this.#freeBytes += bytes;
      this.#hub.send(from, { kind: "reply", shard, number, verdict, value });
    };
    const asker: Asker = {
      resolve: (value) => reply("done", value as EncodedValue),
      reject: (error) => {
        this.#end(from, number);
        void replyWithError(error, copy, reply);
      },
    };
    this.#freeBytes -= bytes;
    try {
      if (copy === null || !copy.replica.isReadable)
        throw new Unavailable("the node has no running copy of it");
      if (isOverloaded)
        throw new Overloaded(`too many commands are waiting for shard ${shard}: try again later`);
      if (request.kind === "call") call(request, copy, asker);
      else this.#run(from, number, request, copy).then(encodeAnswer).then(asker.resolve, asker.reject);
    } catch (error) {
      asker.reject(error);
    }
  }

  #run(
    from: NodeId,
    number: number,
    request: Exclude<Request, { kind: "end" | "call" }>,
    copy: Copy,
  ): Promise<unknown> {
    switch (request.kind) {
      case "task":
        return copy.group.attempt(decodeValue(request.task) as RemoteTask | ForgetType);
      case "inspect":
        return copy.group.read(decodeValue(request.query) as Inspection, request.freshness);
      case "query":
        return copy.group.read({ answer: decodeQuery(request, copy) }, request.freshness);
      case "ids":
        return copy.group.read({ ids: request.page }, request.freshness);
      case "watch": {
        const stop = new AbortController();
        const values = copy.watches.answers(decodeQuery(request, copy), {
          ...request.options,
          signal: stop.signal,
        });
        return this.#open(from, number, { values, stop });
      }
      case "snapshot":
      case "instant":
      case "salvage":
        return this.#open(from, number, {
          values: backupValues(copy.group, request),
          stop: new AbortController(),
        });
      case "next":
        return this.#next(from, number);
      case "unsupported":
        throw new Unavailable("the node runs a release of Synod that does not know the request");
      default:
        return unreachable(request);
    }
  }

  /** Resolves with the first value. */
  #open(from: NodeId, number: number, stream: Stream): Promise<unknown> {
    this.#clients.get(from)?.streams.set(number, stream);
    return this.#next(from, number);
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

function call(task: CallTask, { group }: Copy, asker: Asker): void {
  const { id, command } = task;
  if (!group.isInForce(typeIn(id), command))
    throw new Unavailable(`the command ${command} is not in force there`);
  if (!group.replica.takesCommands) throw releasesUnknown();
  group.forwarder.attempt(task, asker);
}

async function replyWithError(
  error: unknown,
  copy: Copy | null,
  reply: (verdict: Verdict, value: EncodedValue) => void,
): Promise<void> {
  const isFull = error instanceof NoSpace && copy !== null;
  const verdict = await (isFull ? verdictWhenFull(copy) : verdictOf(error, copy));
  reply(verdict, verdict === "failed" ? encodeRefusal(error) : messageOf(error));
}

function decodeQuery({ id, query, argument }: QueryRequest | WatchRequest, { group }: Copy): Query {
  checkQuery(group.objects, { id, query });
  return { id, query, argument: decodeValue(argument) };
}

function verdictOf(error: unknown, copy: Copy | null): Verdict {
  if (error instanceof OutcomeUnknown) return "unknown";
  const hasStopped = error instanceof Closed || (error instanceof Error && error === copy?.replica.failure);
  return hasStopped || mayPass(error) ? "retry" : "failed";
}

/** A full leader drops forwarded calls, so a retry at another copy is useless until it has handed over. */
async function verdictWhenFull({ replica }: Copy): Promise<Verdict> {
  const hasSteppedDown = (): boolean => replica.leadingBallot === 0 || !replica.isOpen;
  const at = replica.clock.now() + replica.options.electionMs;
  await waitUntil(replica, () => replica.isQuorumFull || hasSteppedDown(), { at });
  return hasSteppedDown() && !replica.isQuorumFull ? "retry" : "failed";
}
