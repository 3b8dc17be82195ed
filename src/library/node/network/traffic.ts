// Counts the traffic with each other replica since the start, for metrics.
import { doublingBounds, Histogram } from "../../../base/histogram.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { PeerMeasurements } from "../../replica/status.js";
import type { Link } from "./link.js";

interface Counts {
  sentBytes: number;
  receivedBytes: number;
  failedSends: number;
  readonly roundTrips: Histogram;
}

/** In seconds, from 0.1 ms to 3.3 s. */
const ROUND_TRIP_BOUNDS = doublingBounds(0.0001, 16);

export class Traffic {
  readonly #peers = new Map<ReplicaId, Counts>();
  /** Links count their own bytes. */
  readonly #links: ReadonlySet<Link>;

  constructor(links: ReadonlySet<Link>) {
    this.#links = links;
  }

  /** Counts for `peer` from now on, if it is new. */
  add(peer: ReplicaId): void {
    if (this.#peers.has(peer)) return;
    const roundTrips = new Histogram(ROUND_TRIP_BOUNDS);
    this.#peers.set(peer, { sentBytes: 0, receivedBytes: 0, failedSends: 0, roundTrips });
  }

  /** A message to `peer` was dropped, because there was no link or its queue was full. */
  notSent(peer: ReplicaId): void {
    const counts = this.#peers.get(peer);
    if (counts !== undefined) counts.failedSends += 1;
  }

  roundTrip(link: Link, ms: number): void {
    this.#peers.get(link.peer)?.roundTrips.observe(ms / 1000);
  }

  /** `link` will carry no more traffic. */
  ended(link: Link): void {
    const counts = this.#peers.get(link.peer);
    if (counts === undefined) return;
    counts.sentBytes += link.bytesSent;
    counts.receivedBytes += link.bytesReceived;
  }

  measured(): PeerMeasurements[] {
    return [...this.#peers].map(([id, counts]) => {
      const links = [...this.#links].filter((link) => link.peer === id);
      return {
        id,
        sentBytes: links.reduce((sum, link) => sum + link.bytesSent, counts.sentBytes),
        receivedBytes: links.reduce((sum, link) => sum + link.bytesReceived, counts.receivedBytes),
        failedSends: counts.failedSends,
        roundTrips: counts.roundTrips.copy(),
      };
    });
  }
}
