// The options and counters of the network between replicas. They name no type of Node.js, so users need none.
import type { HostPort } from "../../../base/host-port.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { PeerTls } from "../../../transport/tls/peer-tls.js";
import type { SeveralAddresses } from "./several-addresses.js";

/** Updated by the network, read by its owner. */
export interface NetworkCounters {
  /** Frames with an invalid checksum, length, kind or content. */
  badFrames: number;
  /** Messages dropped because the peer's queue was full. */
  droppedMessages: number;
  /** Hellos that this replica refused. */
  refusedHellos: number;
}

export function networkCounters(): NetworkCounters {
  return { badFrames: 0, droppedMessages: 0, refusedHellos: 0 };
}

export interface TcpNetworkOptions {
  readonly listen: HostPort;
  readonly several?: SeveralAddresses | undefined;
  /** Peer addresses of all members. This replica does not connect to its own. */
  readonly members: ReadonlyMap<ReplicaId, HostPort>;
  readonly counters: NetworkCounters;
  /** If at least this much is waiting for a peer, nothing more is queued. Default: 32 MiB. */
  readonly queueBytes?: number;
  /** How long reconnecting may take before `onLinkDown` is called. Default: 30 ms (F31). */
  readonly reconnectMs?: number;
  /** Default: 5 s. A process that may be slow gets longer. */
  readonly handshakeMs?: number;
  /** A link is closed if nothing could be written for this long. Default: 10 s. */
  readonly stallMs?: number;
  /** A link is also closed if nothing was received for this long, not even answers to pings. Default: 5 s. */
  readonly silenceMs?: number;
  /** Without it, links do not use TLS. */
  readonly tls?: PeerTls | Promise<PeerTls> | undefined;
}
