// Which links of a replica are congested: they have been carrying without a break, so new messages have to wait.

import type { ReplicaId } from "../../../paxos/terms/ballot.js";

const CONGESTED_AFTER_MS = 200;
/** A link that reports no progress for this long has had a break. */
const BREAK_MS = 150;

export interface CongestionPorts {
  now(): number;
  linked(): readonly ReplicaId[];
  /** Whether this replica and these peers can elect a leader and choose values. */
  isQuorumWith(peers: readonly ReplicaId[]): boolean;
}

export class Congestion {
  readonly #ports: CongestionPorts;
  /** For each peer, the latest period in which its link was carrying. */
  readonly #periods = new Map<ReplicaId, { readonly from: number; readonly to: number }>();

  constructor(ports: CongestionPorts) {
    this.#ports = ports;
  }

  onCarrying(peer: ReplicaId): void {
    const now = this.#ports.now();
    const from = this.#hasCarried(peer, BREAK_MS) ? this.#periods.get(peer)!.from : now;
    this.#periods.set(peer, { from, to: now });
  }

  isCongested(peer: ReplicaId): boolean {
    if (!this.#hasCarried(peer, BREAK_MS)) return false;
    const { from, to } = this.#periods.get(peer)!;
    return to - from >= CONGESTED_AFTER_MS;
  }

  /** Whether the link to `peer` cannot keep up with a quorum that does without it. */
  isStraggler(peer: ReplicaId): boolean {
    return this.isCongested(peer) && this.hasFreeQuorum(BREAK_MS);
  }

  /** Whether there is a quorum on links that have delayed no message in the last `ms`. */
  hasFreeQuorum(ms: number): boolean {
    return this.#ports.isQuorumWith(this.#ports.linked().filter((peer) => !this.#hasCarried(peer, ms)));
  }

  #hasCarried(peer: ReplicaId, ms: number): boolean {
    const period = this.#periods.get(peer);
    return period !== undefined && this.#ports.now() < period.to + ms;
  }
}
