// The Election service: the leader is whoever is at the front of the queue. Like a lock, a campaign waits without a
// time limit.
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import {
  CampaignRequest,
  CampaignResponse,
  type LeaderKey,
  LeaderRequest,
  LeaderResponse,
  ProclaimRequest,
  ProclaimResponse,
  ResignRequest,
  ResignResponse,
} from "../../../transport/proto/gen/election.js";
import { Event_EventType as EventType } from "../../../transport/proto/gen/kv.js";
import { boundsOf } from "../../kv/state/bounds.js";
import type { Watches } from "../../kv/watch/watches.js";
import { rangeOf } from "../calls/rules.js";
import { type Call, type Method, type StreamCall, serverStream, unary } from "../calls/service.js";
import { eventsOf } from "./key-events.js";
import type { KeyQueue, Ticket } from "./key-queue.js";
import type { StoreCalls } from "./store-calls.js";

export class ElectionService {
  readonly #store: StoreCalls;
  readonly #queue: KeyQueue;
  readonly #watches: Watches;

  constructor(store: StoreCalls, queue: KeyQueue, watches: Watches) {
    this.#store = store;
    this.#queue = queue;
    this.#watches = watches;
  }

  methods(): Method[] {
    const path = <Name extends string>(name: Name) => `/v3electionpb.Election/${name}` as const;
    const campaign = (request: CampaignRequest, call: StreamCall) => this.#campaign(request, call);
    return [
      serverStream(path("Campaign"), CampaignRequest, CampaignResponse, async function* (request, call) {
        yield await campaign(request, call);
      }),
      unary(path("Proclaim"), ProclaimRequest, ProclaimResponse, async ({ leader, value }, call) => {
        const header = await this.#queue.update(placeOf(leader), value, call);
        if (header === null) throw notLeader();
        return { header };
      }),
      unary(path("Resign"), ResignRequest, ResignResponse, async ({ leader }, call) => ({
        header: await this.#queue.leave(placeOf(leader), call),
      })),
      unary(path("Leader"), LeaderRequest, LeaderResponse, async ({ name }, call) => {
        const [kv, revision] = await this.#queue.first(name, call);
        if (kv === undefined) throw new GrpcError(GrpcCode.unknown, "election: no leader");
        return { header: this.#store.header(revision), kv };
      }),
      serverStream(path("Observe"), LeaderRequest, LeaderResponse, ({ name }, call) =>
        this.#observe(name, call),
      ),
    ];
  }

  async #campaign(request: CampaignRequest, call: StreamCall): Promise<CampaignResponse> {
    const turn = await this.#queue.waitForTurn(request, call);
    if (turn === null) throw notLeader();
    const { name, key, revision, lease } = turn.place;
    return { header: turn.header, leader: { name, key, rev: revision, lease } };
  }

  /** The present leader, and whatever changes: its value, or who leads. */
  async *#observe(name: Uint8Array, call: Call): AsyncGenerator<LeaderResponse> {
    for (;;) {
      const [kv, revision] = await this.#queue.first(name, call);
      if (kv === undefined) {
        // Anyone who comes is the next leader.
        for await (const _ of eventsOf(this.#watches, boundsOf(...rangeOf(name)), revision + 1, call.signal))
          break;
        continue;
      }
      yield { header: this.#store.header(revision), kv };
      const bounds = boundsOf(kv.key, new Uint8Array(0));
      for await (const event of eventsOf(this.#watches, bounds, revision + 1, call.signal)) {
        if (event.type === EventType.DELETE || event.kv === undefined) break;
        yield { header: this.#store.header(event.kv.modRevision), kv: event.kv };
      }
    }
  }
}

function placeOf(leader: LeaderKey | undefined): Pick<Ticket, "key" | "revision" | "lease"> {
  if (leader === undefined) throw new GrpcError(GrpcCode.unknown, '"leader" field must be provided');
  return { key: leader.key, revision: leader.rev, lease: leader.lease };
}

function notLeader(): GrpcError {
  return new GrpcError(GrpcCode.unknown, "election: not leader");
}
