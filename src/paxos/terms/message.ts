// All messages of the protocol: plain objects with a `kind`. Fields that later releases have added are optional.
// docs/internals/protocol.md lists who sends each one, when it may be sent, and which rules it serves.
import type { Ballot, ReplicaId, Slot } from "./ballot.js";
import type { HealthReport, HealthSurvey } from "./health.js";
import type { Command, Value } from "./value.js";

/** An acceptor's vote in a slot: the value it accepted at the highest ballot. */
export interface Accepted {
  readonly slot: Slot;
  readonly ballot: Ballot;
  readonly value: Value;
}

/** Slots whose records are unreadable, with the highest ballot that a lost vote there can have (0: unknown). */
export interface Faulty {
  readonly from: Slot;
  readonly to: Slot;
  readonly ballot: Ballot;
}

/** A slot and the value chosen in it. This is a fact, not a vote, so there is no ballot. */
export interface ChosenEntry {
  readonly slot: Slot;
  readonly value: Value;
}

export interface PrepareMessage {
  readonly kind: "prepare";
  readonly ballot: Ballot;
  readonly fromSlot: Slot;
  /** The leader of this ballot has given up its lease and handed over to the sender (R5). */
  readonly released?: Ballot;
}

/**
 * Covers the slots `from` to `to` (`LAST_SLOT`: all that follow). The acceptor has accepted nothing in the slots of
 * this range that are not listed.
 */
export interface PromiseMessage {
  readonly kind: "promise";
  readonly ballot: Ballot;
  readonly from: Slot;
  readonly to: Slot;
  readonly accepted: readonly Accepted[];
  readonly faulty: readonly Faulty[];
  readonly chosenUpTo: Slot;
  readonly compactedUpTo: Slot;
}

/** Values for the slots `firstSlot`, `firstSlot + 1`, and so on. `chosenUpTo` is the leader's watermark. */
export interface AcceptMessage {
  readonly kind: "accept";
  readonly ballot: Ballot;
  readonly firstSlot: Slot;
  readonly values: readonly Value[];
  readonly chosenUpTo: Slot;
}

/**
 * The sender has synced its votes at `ballot`. In every slot up to `upTo` it either voted or knows the chosen value.
 * `slots` lists its votes above the first gap.
 */
export interface AcceptedMessage {
  readonly kind: "accepted";
  readonly ballot: Ballot;
  readonly upTo: Slot;
  readonly slots: readonly Slot[];
}

export interface RejectMessage {
  readonly kind: "reject";
  readonly ballot: Ballot;
  readonly promised: Ballot;
}

/** A digest of the state of `replica` after `slot`. Equal states have equal digests. */
export interface StateDigest {
  readonly replica: ReplicaId;
  readonly slot: Slot;
  readonly digest: number;
}

export interface HeartbeatMessage {
  readonly kind: "heartbeat";
  readonly ballot: Ballot;
  readonly chosenUpTo: Slot;
  /** Increases with every heartbeat. An acknowledgement names the round that it answers. */
  readonly round: number;
  readonly quorumConnected: boolean;
  /** In all slots above this one, no value was or ever will be chosen at a ballot lower than `ballot` (A8). */
  readonly emptyAbove: Slot;
  /**
   * The replicas with free disk space are too few for a quorum, so commands that grow the state must be rejected (F29).
   */
  readonly full: boolean;
  /** The latest digests that the leader knows: its own and those of the other replicas. */
  readonly digests: readonly StateDigest[];
  /** Asks for a lease of `ms` on the receiver's clock. The leader would rely on it `until` then on its own (R2). */
  readonly lease?: { readonly ms: number; readonly until: number };
  /** The health of the cluster. It also asks the receiver for its own (E9). Only from protocol version 12 on. */
  readonly survey?: HealthSurvey;
}

export interface HeartbeatAckMessage {
  readonly kind: "heartbeatAck";
  readonly ballot: Ballot;
  readonly round: number;
  /** The sender's disk shows that everything up to here is chosen. Votes alone are not enough (V3, W3). */
  readonly syncedUpTo: Slot;
  /** The slot of `digest`; 0 if there is none. If possible it is one for which the leader has sent its own digest. */
  readonly digestSlot: Slot;
  readonly digest: number;
  /**
   * Damage may hide votes at this very ballot in unused slots. Only a leader with a new ballot can rule that out (A8).
   */
  readonly damaged: boolean;
  /** The sender's disk is full (F29). */
  readonly full: boolean;
  /** Grants the lease that the heartbeat asked for, and repeats its `until` (R2), or names a time long past (R6). */
  readonly leaseUntil?: number;
  /** The sender's health, if the heartbeat had a `survey` (E9). */
  readonly health?: HealthReport;
}

/** Asks "would you follow me as your leader?". Changes nothing durable. */
export interface CanvassMessage {
  readonly kind: "canvass";
  readonly round: number;
  readonly chosenUpTo: Slot;
}

export interface CanvassReplyMessage {
  readonly kind: "canvassReply";
  readonly round: number;
  readonly willing: boolean;
  readonly promised: Ballot;
  readonly chosenUpTo: Slot;
  /** The leader that the sender hears; 0 if none. */
  readonly leader: ReplicaId;
}

export interface LearnMessage {
  readonly kind: "learn";
  readonly fromSlot: Slot;
}

export interface LearnedMessage {
  readonly kind: "learned";
  readonly entries: readonly ChosenEntry[];
}

/** Commands on their way to the leader. `hops` counts the replicas that they have passed through. */
export interface ForwardMessage {
  readonly kind: "forward";
  readonly commands: readonly Command[];
  readonly hops: number;
}

/**
 * Brings the leader's watermark to `origin` earlier than the next heartbeat: commands that it forwarded are chosen, or
 * nothing else is sent that could bring it.
 */
export interface ForwardedMessage {
  readonly kind: "forwarded";
  readonly origin: ReplicaId;
  readonly ballot: Ballot;
  readonly chosenUpTo: Slot;
}

/** Asks for a slot at which a read is linearizable. `origin` uses each `id` only once. */
export interface ReadIndexMessage {
  readonly kind: "readIndex";
  readonly origin: ReplicaId;
  readonly id: number;
  readonly hops: number;
  /** What `origin` had promised after its reads began (R8). Only from protocol version 8 on. */
  readonly promised?: Ballot;
}

export interface ReadIndexReplyMessage {
  readonly kind: "readIndexReply";
  readonly origin: ReplicaId;
  readonly id: number;
  readonly slot: Slot;
  readonly ballot: Ballot;
  readonly chosenUpTo: Slot;
}

/** The leader of `ballot` has stopped leading and asks `to` to take over. */
export interface TransferMessage {
  readonly kind: "transfer";
  readonly ballot: Ballot;
  readonly to: ReplicaId;
  /** It has asked for leases, so the successor must tell the acceptors that their grants are over (R5). */
  readonly hadLease?: true;
}

/** These messages vouch for what is on disk, so they may be sent only after a sync (S13). */
export type DurableMessage = PrepareMessage | PromiseMessage | AcceptedMessage;

/** These messages need no sync: each is a request, a refusal, a hint, or a fact that is already safe on a quorum. */
export type ImmediateMessage =
  | AcceptMessage
  | RejectMessage
  | HeartbeatMessage
  | HeartbeatAckMessage
  | CanvassMessage
  | CanvassReplyMessage
  | LearnMessage
  | LearnedMessage
  | ForwardMessage
  | ForwardedMessage
  | ReadIndexMessage
  | ReadIndexReplyMessage
  | TransferMessage;

export type Message = DurableMessage | ImmediateMessage;
export type MessageKind = Message["kind"];
