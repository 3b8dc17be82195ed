// Which links of a replica are congested: they have been carrying without a break, so new messages have to wait.

import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { LinkProgress } from "../ports.js";

const CONGESTED_AFTER_MS = 200;
/** A link has had a break if a report is missing, and the next one is this late. */
const LATE_MS = 50;
/** A report counts for no more, since one of the two processes may have paused in the middle of a message. */
const MAX_REPORT_MS = 400;

export interface CongestionPorts {
  now(): number;
  linked(): readonly ReplicaId[];
  /** Whether this replica and these peers can elect a leader and choose values. */
  isQuorumWith(peers: readonly ReplicaId[]): boolean;
}

/** A time in which a link has been carrying, with the sums of its reports. */
interface Period {
  bytes: number;
  ms: number;
  /** The part of `ms` since a whole message has last arrived. */
  blockedMs: number;
  /** It ends then, unless there is another report. */
  endsAt: number;
}

export class Congestion {
  readonly #ports: CongestionPorts;
  /** The latest of each peer. */
  readonly #periods = new Map<ReplicaId, Period>();
  readonly #carriedAt = new Map<ReplicaId, number>();

  constructor(ports: CongestionPorts) {
    this.#ports = ports;
  }

  onCarrying(peer: ReplicaId, progress: LinkProgress | undefined): void {
    const now = this.#ports.now();
    this.#carriedAt.set(peer, now);
    if (progress === undefined) return;
    const ms = Math.min(progress.ms, MAX_REPORT_MS);
    const last = this.#periods.get(peer);
    const period =
      last !== undefined && now - progress.ms < last.endsAt
        ? last
        : { bytes: 0, ms: 0, blockedMs: 0, endsAt: 0 };
    period.bytes += progress.bytes;
    period.ms += ms;
    period.blockedMs += ms;
    period.endsAt = now + ms + LATE_MS;
    this.#periods.set(peer, period);
  }

  carriedAt(peer: ReplicaId): number {
    return this.#carriedAt.get(peer) ?? Number.NEGATIVE_INFINITY;
  }

  onMessage(from: ReplicaId): void {
    const period = this.#periods.get(from);
    if (period !== undefined) period.blockedMs = 0;
  }

  /** Null unless the link to `peer` is congested. */
  of(peer: ReplicaId): Readonly<Period> | null {
    const period = this.#periods.get(peer);
    if (period === undefined || period.ms < CONGESTED_AFTER_MS) return null;
    return this.#ports.now() < period.endsAt + LATE_MS ? period : null;
  }

  /** Whether the link to `peer` cannot keep up with a quorum that does without it. */
  isStraggler(peer: ReplicaId): boolean {
    const ports = this.#ports;
    return (
      this.of(peer) !== null && ports.isQuorumWith(ports.linked().filter((each) => this.of(each) === null))
    );
  }
}
