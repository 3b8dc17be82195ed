// The Lease service. Grants and revocations are proposed; for what depends on time, the leader is asked.
import type { RandomHex } from "../../../base/random.js";
import {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesRequest,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
} from "../../../transport/proto/gen/rpc.js";
import type { LeaseTimes } from "../../kv/expiry/lease-times.js";
import { encodeLeases, encodeTimeToLive } from "../../kv/requests/response-steps.js";
import { refused } from "../calls/errors.js";
import { encodeLong } from "../calls/long-response.js";
import {
  type Asker,
  type Call,
  type Exchange,
  exchange,
  type Method,
  type StreamCall,
  unary,
  unaryEncoded,
} from "../calls/service.js";
import type { StoreCalls } from "./store-calls.js";

/** In seconds, as with etcd's default settings. */
const LEAST_TTL = 2;
/** Renewals of one stream that are in flight at a time. Go's client sends those of all its leases on one stream. */
const RENEWALS_AT_ONCE = 64;
/** What `TimeToLive` says about a lease that does not exist. */
const NO_LEASE = { left: -1, ttl: 0, keys: [] };

export class LeaseService {
  readonly #store: StoreCalls;
  readonly #times: LeaseTimes;
  readonly #randomHex: RandomHex;
  /** In seconds. A lease must outlive an election. */
  readonly #leastTtl: number;

  constructor(store: StoreCalls, times: LeaseTimes, electionMs: number, randomHex: RandomHex) {
    this.#randomHex = randomHex;
    this.#store = store;
    this.#times = times;
    this.#leastTtl = Math.max(LEAST_TTL, Math.ceil((1.5 * electionMs) / 1000));
  }

  methods(): Method[] {
    const path = <Name extends string>(name: Name) => `/etcdserverpb.Lease/Lease${name}` as const;
    return [
      unary(path("Grant"), LeaseGrantRequest, LeaseGrantResponse, (request, call) =>
        this.grant(request, call),
      ),
      unary(path("Revoke"), LeaseRevokeRequest, LeaseRevokeResponse, (request, call) =>
        this.#store.forward({ kind: "leaseRevoke", request }, call),
      ),
      exchange(path("KeepAlive"), LeaseKeepAliveRequest, LeaseKeepAliveResponse, (messages, call) =>
        this.#keepAlive(messages, call),
      ),
      unaryEncoded(path("TimeToLive"), LeaseTimeToLiveRequest, (request, call) =>
        this.#timeToLive(request, call),
      ),
      unaryEncoded(path("Leases"), LeaseLeasesRequest, async (_request, call) => {
        const { revision, ids } = await this.#store.read({ kind: "leases" }, call);
        return encodeLong(
          this.#store,
          (budget) => encodeLeases(this.#store.header(revision), ids, budget),
          call.signal,
        );
      }),
    ];
  }

  /** Chooses an id if the request has none, and raises a TTL that is too short. */
  grant({ ID, TTL }: LeaseGrantRequest, call: Asker): Promise<LeaseGrantResponse> {
    const request = { ID: ID === 0n ? randomId(this.#randomHex) : ID, TTL: Math.max(TTL, this.#leastTtl) };
    return this.#store.change({ kind: "leaseGrant", request }, call);
  }

  async #timeToLive({ ID, keys }: LeaseTimeToLiveRequest, call: Call): Promise<Uint8Array> {
    const left = await this.#times.remaining(ID, call.signal);
    const { revision, lease } = await this.#store.read({ kind: "lease", id: ID, keys }, call);
    const header = this.#store.header(revision);
    const found = left === null || lease === null ? NO_LEASE : { ...lease, left };
    const start = { header, ID, TTL: found.left, grantedTTL: found.ttl, keys: [] };
    return encodeLong(this.#store, (budget) => encodeTimeToLive(start, found.keys, budget), call.signal);
  }

  /** Answers in the order of the requests. */
  async #keepAlive(
    { next, send }: Exchange<LeaseKeepAliveRequest, LeaseKeepAliveResponse>,
    call: StreamCall,
  ): Promise<void> {
    let sent: Promise<void> = Promise.resolve();
    let inFlight = 0;
    let fail: (error: unknown) => void = () => {};
    for (;;) {
      // A renewal that fails ends the call, although the client may send nothing more.
      const request = await new Promise<LeaseKeepAliveRequest | null>((resolve, reject) => {
        fail = reject;
        next().then(resolve, reject);
      });
      if (request === null) break;
      const answer = this.#renew(request.ID, call);
      const before = sent;
      inFlight += 1;
      sent = Promise.all([answer, before]).then(async ([response]) => {
        await send(response);
        inFlight -= 1;
      });
      sent.catch((error: unknown) => fail(error));
      if (inFlight >= RENEWALS_AT_ONCE) await sent;
    }
    await sent;
  }

  async #renew(ID: bigint, call: StreamCall): Promise<LeaseKeepAliveResponse> {
    if (!call.useToken()) throw refused("invalidToken");
    // As in etcd, the revision is one from before the renewal. A member that lags must not renew by old rights.
    const query = { kind: "lease", id: ID, keys: false, toRenew: true } as const;
    const { revision } = await this.#store.read(query, call, call.caller === undefined);
    const TTL = await this.#times.renew(ID, call.signal);
    return { header: this.#store.header(revision), ID, TTL };
  }
}

/** A positive int64. */
function randomId(randomHex: RandomHex): bigint {
  return BigInt.asUintN(63, BigInt(`0x${randomHex(8)}`)) || 1n;
}
