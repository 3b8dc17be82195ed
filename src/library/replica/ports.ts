// The driver's ports to the world: time, and the other replicas. `node/` has them for Node.js.

import type { Ballot, ReplicaId } from "../../paxos/terms/ballot.js";
import type { Words } from "../faults/sentence.js";
import type { Wording } from "../faults/wording.js";
import type { Caller, Hello, Run } from "../wire/handshake.js";
import type { Answer, Inquiry } from "../wire/newcomer.js";
import type { BundleMessage, PeerMessage } from "../wire/peer-message.js";

export type { Clock } from "../../base/clock.js";

/** Who a replica is, told in every handshake. */
export interface Identity {
  /** Hash of token, members and the settings that must agree: 16 hex digits. */
  readonly clusterId: string;
  readonly replica: ReplicaId;
  /** Random, made with the data directory: 32 hex digits. */
  readonly diskId: string;
  /** Counts the starts of this directory, durable before the first frame. */
  readonly incarnation: number;
  /** Random number of this run: tells two runs with one counter (a copied directory) apart. */
  readonly run: number;
  /** The last runs of this directory, oldest first. They tell it from a copy that has counted as many starts. */
  readonly earlierRuns?: readonly Run[];
  /** The newest protocol version that the replica's program knows. */
  readonly knownVersion: number;
}

/** Why a link was refused or closed for good, for logs and the `fault` event. */
export interface LinkFault {
  readonly peer: ReplicaId;
  readonly text: Words;
}

/** So many bytes have crossed a link in so many milliseconds, during which it was never idle. */
export interface LinkProgress {
  readonly bytes: number;
  readonly ms: number;
}

export interface NetworkHandlers {
  /** For refusals that are sent. Default: the library's. */
  readonly wording?: Wording | undefined;
  /** What to add to the hello when this replica connects to `to`. */
  caller?(to: ReplicaId): Caller | undefined;
  /** False: `peer` may be of another cluster (G10). Its connection is closed silently, and it may try again. */
  recognizes?(peer: Identity & Pick<Hello, "caller">): boolean;
  /** Gets every hello, before it is accepted or refused. */
  onHello?(hello: Hello): void;
  /** Why `peer` must not connect, for the logs of both sides; null if it may. */
  refusal(peer: Identity): Words | null;
  /**
   * Whether a replica of this cluster may connect although it is not among the peers. Nobody connects to such a guest.
   */
  admits(replica: ReplicaId): boolean;
  /** A peer has shaken hands; its identity was checked for cluster and replica id. False: refuse it. */
  onLinkUp(peer: Identity): boolean;
  /** The connection closed, and one reconnect at once was refused or took over 30 ms; or the first attempt failed. */
  onLinkDown(peer: ReplicaId): void;
  /** The other side has closed the link or refuses connections, as when its process has ended. */
  onHangUp?(peer: ReplicaId): void;
  /** Called again and again while a long message moves to or from `peer`, on whatever waits behind it. */
  onCarrying(peer: ReplicaId, progress?: LinkProgress): void;
  onMessage(from: ReplicaId, message: PeerMessage): void;
  onFault(fault: LinkFault): void;
  /** A new member asks for its place in the cluster. */
  onInquiry(inquiry: Inquiry): Answer;
}

export interface Network {
  /** Listens and dials; resolves when listening, rejects when the address cannot be used. */
  start(identity: Identity, handlers: NetworkHandlers): Promise<void>;
  /** Sends to each of `to` that has a link; never blocks. What does not fit the bounded queue of a peer is dropped. */
  send(to: readonly ReplicaId[], message: PeerMessage): void;
  /**
   * Replaces the other replicas that may connect, with their addresses (`host:port`). One that is not listed any more
   * is disconnected, and refused unless it is admitted as a guest. Before `start`, it replaces those that were given to
   * the constructor. `areSettings`: like those, these addresses are still tried after the cluster has named others.
   */
  setPeers(peers: ReadonlyMap<ReplicaId, string>, areSettings?: boolean): void;
  close(): Promise<void>;
}

/** Shares the connections of a replica. It hears only of the peers that the replica itself listens to (G2). */
export interface Tunnel {
  /** The replica takes part in its cluster. Called before the other methods. */
  open(identity: Identity, network: Pick<Network, "send">): void;
  onLink(peer: ReplicaId, isUp: boolean): void;
  onCarrying(peer: ReplicaId): void;
  onBundle(from: ReplicaId, bundle: BundleMessage): void;
}

export interface FaultEvents {
  onFault(text: Words): void;
  /** A fault that was reported is over, as `text` says. */
  onWell(text: Words): void;
}

export interface EngineEvents extends FaultEvents {
  /** `error` is what was thrown, if anything was. */
  onFault(text: Words, error?: unknown): void;
  onLeader(leader: ReplicaId, ballot: Ballot): void;
  /** A replica is linked, or is no more. */
  onLinks(): void;
  /** See `NetworkHandlers`. */
  onHangUp?(peer: ReplicaId): void;
  /** A failed write, read or assertion, or its removal: the replica must stop. `crashed` waits for `recorded`. */
  onBroken(error: Error, recorded?: Promise<void>): void;
}
