// Everything that can happen to the protocol core. `step` takes one event and the current time, in milliseconds.
import type { ReplicaId, Slot } from "./ballot.js";
import type { OwnHealth } from "./health.js";
import type { LeaseTerms } from "./lease-terms.js";
import type { Membership, Memberships } from "./membership.js";
import type { ChosenEntry, Message } from "./message.js";
import type { Value } from "./value.js";

export type Event =
  | { readonly kind: "message"; readonly from: ReplicaId; readonly message: Message }
  /** Everything produced in turns up to `turn` is on disk. */
  | { readonly kind: "synced"; readonly turn: number }
  /** A client of this replica sends a command. Numbers count up from 1 in each incarnation. */
  | {
      readonly kind: "propose";
      readonly number: number;
      readonly settled: number;
      readonly payload: Uint8Array;
    }
  /** The client has stopped waiting. The outcome of its command is unknown, and the command is not sent again. */
  | { readonly kind: "abandon"; readonly number: number }
  /** A client of this replica wants a linearizable read; answered by a `readReady` notice. */
  | { readonly kind: "read"; readonly id: number }
  | { readonly kind: "abandonRead"; readonly id: number }
  /** A client of another replica waits for the commands that this one proposes next (L7). */
  | { readonly kind: "awaited"; readonly by: ReplicaId }
  /** Another replica waits for a value that this one has proposed, so the watermark is not to wait for an `accept`. */
  | { readonly kind: "announce"; readonly to: ReplicaId }
  /** The handshake with `peer` is complete. */
  | { readonly kind: "linkUp"; readonly peer: ReplicaId }
  /** The connection closed, and reconnecting was refused or took more than 30 ms; or the first attempt failed. */
  | { readonly kind: "linkDown"; readonly peer: ReplicaId }
  /** A long message is in transit on the connection to `peer`. Later messages in either direction wait behind it. */
  | {
      readonly kind: "carrying";
      readonly peer: ReplicaId;
      /** A quorum has much faster links, so this does not count as a sign of life (E8). */
      readonly isSlowPeer?: boolean;
    }
  /** Hand over leadership to `to`, or to the most suitable replica if `to` is 0. */
  | { readonly kind: "transfer"; readonly to: ReplicaId }
  /** This replica is about to stop: it hands over leadership and no longer runs for leader. */
  | { readonly kind: "leave" }
  /** The state after slot `upTo` is durable, so the log may drop everything up to there (A5). */
  | { readonly kind: "compact"; readonly upTo: Slot }
  /** `from` has executed every slot up to `upTo`, which is more than this replica knows to be chosen (G12). */
  | { readonly kind: "behind"; readonly from: ReplicaId; readonly upTo: Slot }
  /** `from` offers a snapshot of the state after slot `upTo`: its log no longer has the values missing here. */
  | { readonly kind: "offered"; readonly from: ReplicaId; readonly upTo: Slot }
  /**
   * The state after `upTo` was installed from a snapshot. It is durable, and so is the removal of these slots from the
   * log. `memberships` are those of the state; if missing, they have not changed.
   */
  | { readonly kind: "installed"; readonly upTo: Slot; readonly memberships?: Memberships }
  /**
   * Replace the membership by this one. Has an effect only if this replica leads and no other change is in progress; a
   * `memberships` notice tells when it is chosen.
   */
  | { readonly kind: "changeMembers"; readonly membership: Membership }
  /** Propose a value made by `encodeRoster`. Has an effect only if this replica leads. */
  | { readonly kind: "saveRoster"; readonly value: Value }
  /** From now on this replica asks for such leases whenever it leads; null, as at the start: for none (R2). */
  | { readonly kind: "leaseTerms"; readonly terms: LeaseTerms | null }
  /** All members know this version of the protocol, so its messages may be sent from now on (V7). */
  | { readonly kind: "protocolVersion"; readonly version: number }
  /** A digest of this replica's state after `slot`. Sent for every slot at which digests are compared. */
  | { readonly kind: "digest"; readonly slot: Slot; readonly digest: number }
  /** This replica's state is wrong, and that of `members` is right (C1 to C3). */
  | { readonly kind: "fenced"; readonly members: readonly ReplicaId[] }
  /** Its state has been replaced by a right one, or the operator has chosen to keep it. */
  | { readonly kind: "resynced" }
  /** Chosen values from this replica's own log, whose slots the start has reported as faulty since it left them out. */
  | { readonly kind: "recalled"; readonly entries: readonly ChosenEntry[] }
  /** The `learn` messages were held back until now, as by a witness (W3), so nobody has failed to answer them. */
  | { readonly kind: "mayLearn" }
  /** Whether this replica's disk is full. Until the first such event, it counts as not full. */
  | { readonly kind: "room"; readonly isFull: boolean }
  /** This replica's health has changed, as far as the program can tell. Until the first such event, it is sound. */
  | { readonly kind: "health"; readonly health: OwnHealth }
  /** Commands are slow to execute: as a leader, this replica puts at most so many into one slot. At least 1. */
  | { readonly kind: "slotLimit"; readonly commands: number }
  /** This process was suspended for `ms` milliseconds: the event loop woke up that much after its deadline. */
  | { readonly kind: "stalled"; readonly ms: number }
  /** The time of day has advanced more than `now`, so the machine may have slept while that clock stood still (R7). */
  | { readonly kind: "slept" }
  /** The deadline has come, and nothing else has happened. */
  | { readonly kind: "tick" };
