// What a replica wants done at the end of a turn, as data: records to write, messages to send, values to execute.
// `prepare`, `promise` and `accepted` can only enter the after-sync queue, which opens only with a proof that the log
// alone can provide (S13).
import { assert } from "../../base/assert.js";
import { empty } from "../../base/empty.js";
import type { Ballot, ReplicaId, Slot } from "./ballot.js";
import type { LostSlots } from "./lost-slots.js";
import type { Memberships } from "./membership.js";
import type { ChosenEntry, DurableMessage, ImmediateMessage } from "./message.js";
import type { Value } from "./value.js";

declare const syncedBrand: unique symbol;
/** Proof that everything written up to `turn` is synced. Only a log creates it; a test forbids casts elsewhere. */
export interface Synced {
  readonly turn: number;
  readonly [syncedBrand]: true;
}

/** A message and its recipients. */
export interface Envelope<M> {
  readonly to: readonly ReplicaId[];
  readonly message: M;
}

/** A vote. It must be durable before `accepted` is sent. */
export interface AcceptedRecord {
  readonly kind: "accepted";
  readonly slot: Slot;
  readonly ballot: Ballot;
  readonly value: Value;
}

/** The chosen value of a slot, as learned from another replica. It replaces any vote in that slot. */
export interface LearnedRecord {
  readonly kind: "learned";
  readonly slot: Slot;
  readonly value: Value;
}

/**
 * All slots up to `upTo` are chosen, with the values that the log has for them at this point. There is no hurry to sync
 * it.
 */
export interface ChosenRecord {
  readonly kind: "chosen";
  readonly upTo: Slot;
}

/**
 * A8: votes that damage may hide in slots from `from` on can be ignored, unless they were cast after this start. Their
 * ballots are lower than `ballot`, and at those ballots nothing can be chosen there.
 */
export interface VoidRecord {
  readonly kind: "void";
  readonly from: Slot;
  readonly ballot: Ballot;
}

export type LogRecord = AcceptedRecord | LearnedRecord | ChosenRecord | VoidRecord;

/** Information for the program that runs the core. Safety does not depend on it. */
export type Notice =
  /** This replica sees another leader or ballot; `leader` 0: there is no leader. */
  | { readonly kind: "leader"; readonly leader: ReplicaId; readonly ballot: Ballot }
  /** The read `id` may be answered once everything up to `slot` has been executed. */
  | { readonly kind: "readReady"; readonly id: number; readonly slot: Slot }
  /** Send `to` a `learned` message from the log on disk: the values it needs are no longer in memory. */
  | { readonly kind: "serveLog"; readonly to: ReplicaId; readonly fromSlot: Slot; readonly maxBytes?: number }
  /** Offer `to` a snapshot: the values it needs are no longer in the log either. */
  | { readonly kind: "serveSnapshot"; readonly to: ReplicaId }
  /** The log may drop everything up to `upTo`: the core no longer needs it. */
  | { readonly kind: "compact"; readonly upTo: Slot }
  /**
   * After `slot`, the state here differs from that of the majority, `members`. It must not be used to answer anyone.
   */
  | { readonly kind: "diverged"; readonly slot: Slot; readonly members: readonly ReplicaId[] }
  /**
   * States after `slot` differ, and no majority agrees. `isOpen`: missing digests may still decide. Slot 0: all is well
   * again.
   */
  | { readonly kind: "divided"; readonly slot: Slot; readonly isOpen: boolean }
  /**
   * Whether too few replicas for a quorum have free disk space. If so, commands that grow the state are rejected (F29).
   */
  | { readonly kind: "full"; readonly isFull: boolean }
  /** The membership has changed: a change was chosen, or came with a snapshot. */
  | { readonly kind: "memberships"; readonly memberships: Memberships }
  /**
   * A quorum of the newest membership has synced every slot before `from`, its first. This replica leads. From now on
   * the replicas that were removed are no longer needed.
   */
  | { readonly kind: "settled"; readonly from: Slot }
  /** The slots that cannot be recovered because of damage; an empty list means that the problem is over. */
  | ({ readonly kind: "lost" } & LostSlots)
  /** Something that operators should know, as a sentence. `votes`: who has acknowledged the slot that it names. */
  | { readonly kind: "alarm"; readonly text: string; readonly votes?: readonly ReplicaId[] };

/**
 * The results of one turn. The caller writes `promise`, `leaseMs` and `records` to the log, sends `sendNow`
 * immediately, sends the messages from `releaseAfterSync` after the sync, and executes `chosen`.
 */
export class Outbox {
  /** Counts the turns since the start, from 1. A proof for one turn also covers all earlier ones. */
  turn: number;
  /** The promise to make durable in this turn; 0 if it has not changed. */
  promise: Ballot = 0;
  /** To be saved with the promise: the longest lease that this replica grants (R4); null if it has not changed. */
  leaseMs: number | null = null;
  /** In the order in which they must appear in the log. */
  readonly records: LogRecord[] = [];
  readonly sendNow: Envelope<ImmediateMessage>[] = [];
  /** Chosen values to execute, in slot order and without gaps. */
  readonly chosen: ChosenEntry[] = [];
  readonly notices: Notice[] = [];
  readonly #afterSync: Envelope<DurableMessage>[] = [];
  /** Called just before the after-sync messages are released, if set. */
  onRelease: ((proof: Synced) => void) | null = null;
  #isHastened = false;

  constructor(turn: number) {
    this.turn = turn;
  }

  /**
   * Reuses the outbox for another turn. Only allowed if nothing in it waits for the disk, because that must not be
   * lost.
   */
  begin(turn: number): void {
    assert(
      !this.isUrgent && this.records.length === 0,
      "an outbox that waits for the disk is not used again",
    );
    this.turn = turn;
    empty(this.sendNow);
    empty(this.chosen);
    empty(this.notices);
  }

  send(to: readonly ReplicaId[], message: ImmediateMessage): void {
    this.sendNow.push({ to, message });
  }

  sendAfterSync(to: readonly ReplicaId[], message: DurableMessage): void {
    this.#afterSync.push({ to, message });
  }

  /** The watermark in this turn's records is awaited, although no message waits for it. */
  hasten(): void {
    this.#isHastened = true;
  }

  /** Whether something waits for the disk, so that the log must sync without delay. */
  get isUrgent(): boolean {
    if (this.#isHastened || this.promise !== 0 || this.#afterSync.length > 0) return true;
    if (this.leaseMs !== null) return true;
    for (const record of this.records) if (record.kind !== "chosen") return true;
    return false;
  }

  releaseAfterSync(proof: Synced): readonly Envelope<DurableMessage>[] {
    assert(proof.turn >= this.turn, "messages released before their turn was synced");
    this.onRelease?.(proof);
    return this.#afterSync;
  }
}
