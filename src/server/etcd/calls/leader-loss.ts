// Decides when clients who need a leader (`hasleader`) should try another member. An election is no reason: on the
// error `no leader`, etcd's Go client ends its watches for good. Source: etcd's api/v3rpc/interceptor.go, which waits
// for three election timeouts, and serves no streams before it has had its first leader.
import type { Timers } from "../../../base/clock.js";
import type { GrpcError } from "../../../transport/grpc/codes.js";
import { noLeader, notServing } from "./errors.js";
import type { KvReplica } from "./kv-replica.js";

const ELECTION_TIMEOUTS = 3;

export class LeaderLoss {
  readonly #replica: Pick<KvReplica, "on" | "status">;
  readonly #clock: Timers;
  readonly #waitMs: number;
  readonly #onLost: (failure: GrpcError) => void;
  #hasHadLeader = false;
  #timer: unknown;
  #isLost = false;
  #isOver = false;

  /** `onLost` is called with the error for streams when the member has known no leader for too long. */
  constructor(
    replica: Pick<KvReplica, "on" | "status">,
    clock: Timers,
    electionMs: number,
    onLost: (failure: GrpcError) => void,
  ) {
    this.#replica = replica;
    this.#clock = clock;
    this.#waitMs = ELECTION_TIMEOUTS * electionMs;
    this.#onLost = onLost;
    this.#follow(replica.status().leader);
    replica.on("leader", ({ leader }) => this.#follow(leader));
  }

  /** Why a call that needs a leader is refused; null: it is not. */
  refusal(isStream: boolean): GrpcError | null {
    if (this.#isStarting) return notServing();
    if (!this.#isLost) return null;
    return isStream ? this.#streamFailure() : noLeader();
  }

  /** After a restart of the cluster, the first member that is back must leave its clients trying. */
  #streamFailure(): GrpcError {
    return this.#hasHadLeader ? noLeader() : notServing();
  }

  stop(): void {
    this.#isOver = true;
    this.#clock.cancel(this.#timer);
  }

  get #isStarting(): boolean {
    return this.#replica.status().role === "starting";
  }

  #follow(leader: number): void {
    this.#clock.cancel(this.#timer);
    this.#hasHadLeader ||= leader !== 0;
    if (leader !== 0) this.#isLost = false;
    else if (!this.#isOver)
      this.#timer = this.#clock.at(this.#clock.now() + this.#waitMs, () => this.#lose());
  }

  #lose(): void {
    if (this.#isStarting) {
      // It has not looked for a leader yet.
      this.#follow(0);
      return;
    }
    this.#isLost = true;
    this.#onLost(this.#streamFailure());
  }
}
