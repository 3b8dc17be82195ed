// The ghost: what an all-knowing observer remembers of a run, which is every vote, promise, proposal and read of all
// lives. Rule: it learns only from what replicas append, make durable, send and execute, never from their own state.
import { EMPTY_DIGEST, mixByte, mixNumber } from "../../../src/base/digest.js";
import { latin1OfBytes } from "../../../src/base/latin1.js";
import type { Ballot, ReplicaId, Slot } from "../../../src/paxos/terms/ballot.js";
import type { Memberships } from "../../../src/paxos/terms/membership.js";
import type { PromiseMessage } from "../../../src/paxos/terms/message.js";
import type { Value } from "../../../src/paxos/terms/value.js";
import { ByBallot } from "./by-ballot.js";
import { BySlot } from "./by-slot.js";
import { GhostMemberships } from "./ghost-memberships.js";
import { GhostRoster } from "./ghost-roster.js";

export class InvariantBroken extends Error {
  override readonly name = "InvariantBroken";
}

export type VotesBySlot = BySlot<ByBallot<Value>>;

export interface GhostReplica {
  /** Votes appended in this life, and those of earlier lives that are on disk. */
  votes: VotesBySlot;
  readonly durableVotes: VotesBySlot;
  /** Chosen values that the replica learned above the first gap, by slot. */
  learned: Map<Slot, Value>;
  durableLearned: Map<Slot, Value>;
  /** The highest promise: appended in this life, on disk, and mentioned in any message. */
  promised: Ballot;
  durablePromise: Ballot;
  spokenPromise: Ballot;
  /** The promise with which this life began, and the votes on disk that damage hides from the replica, by slot (A4). */
  foundPromise: Ballot;
  hidden: VotesBySlot;
  /** By slot: hidden votes up to this ballot are void, and a durable record says so (A8). */
  readonly voided: Map<Slot, Ballot>;
  chosenUpTo: Slot;
  /** The highest watermark in its log that is on disk. */
  durableUpTo: Slot;
  /** When this life began, it knew every slot up to this one to be chosen. What a start reads is synced first (D2). */
  foundUpTo: Slot;
  /** The log was told to drop every slot up to this one. */
  compactedUpTo: Slot;
  incarnation: number;
  /** The highest slot with a vote, in any life. */
  topVote: Slot;
  /** Votes appended since the last life began, whether durable or not. */
  appended: { readonly slot: Slot; readonly ballot: Ballot }[];
}

export interface GhostRead {
  readonly replica: ReplicaId;
  /** Everything that was acknowledged or read before this read began is at or below this slot. */
  readonly atLeast: Slot;
}

export class Ghost {
  readonly memberships: GhostMemberships;
  readonly roster: GhostRoster;
  /** The first slot of the newest voters of whom a leader has said that they have everything (V3). */
  settledFrom: Slot = 1;
  readonly replicas = new Map<ReplicaId, GhostReplica>();
  /** Promises that were sent, by ballot and sender. */
  readonly promises = new Map<Ballot, Map<ReplicaId, PromiseMessage[]>>();
  /** Proposed values by slot and ballot. */
  readonly proposed: VotesBySlot = new BySlot();
  /** The replicas with a durable vote, by slot and ballot. */
  readonly voters = new BySlot<ByBallot<ReplicaId[]>>();
  readonly chosen = new BySlot<Value>();
  /** Every slot up to this one is chosen. */
  chosenPrefix: Slot = 0;
  /** The highest watermark announced at each ballot; `watermarksTrue` has checked everything up to it. */
  readonly toldUpTo = new Map<Ballot, Slot>();
  /** The incarnation of its owner in which each ballot was used. */
  readonly ballotLife = new Map<Ballot, number>();
  readonly lastBallot = new Map<ReplicaId, Ballot>();
  /**
   * The last durable vote in a slot where its replica had already voted at another ballot, without knowing the chosen
   * value.
   */
  castAgain: { readonly id: ReplicaId; readonly slot: Slot; readonly value: Value } | null = null;
  /** How often a replica has declared votes void that damage may hide (A8). */
  voids = 0;
  /** The replica that installed a snapshot last; null: it has been dealt with. */
  installed: ReplicaId | null = null;
  /** What callers have proposed, by `payloadKey`. */
  readonly submitted = new Set<string>();
  readonly reads = new Map<string, GhostRead>();
  /** By slot: the digests that each replica announced, in order; its last one counts. */
  readonly digests = new Map<Slot, Map<ReplicaId, number[]>>();
  /**
   * Replicas whose state is to be replaced by the majority's, over all lives; and the majority, as far as this life
   * knows it.
   */
  readonly fenced = new Set<ReplicaId>();
  readonly sources = new Map<ReplicaId, readonly ReplicaId[]>();
  /** The highest slot of a snapshot of which the replica received pieces. */
  readonly brought = new Map<ReplicaId, Slot>();
  /** The snapshots that were offered, with the replica that offered them. */
  readonly offered = new Set<string>();
  /** From this slot on, a fault may have made states differ. */
  rotsFrom: Slot = Number.POSITIVE_INFINITY;
  /** Every replica that has ever joined, and the genesis they joined with; empty: none has joined. */
  readonly joined = new Set<ReplicaId>();
  genesis: Uint8Array = new Uint8Array(0);
  /** The highest slot executed anywhere or used to answer a read: no later read may go below it. */
  visibleUpTo: Slot = 0;

  constructor(memberships: Memberships) {
    this.memberships = new GhostMemberships(memberships);
    this.roster = new GhostRoster();
  }

  replica(id: ReplicaId): GhostReplica {
    let replica = this.replicas.get(id);
    if (replica === undefined) {
      replica = {
        votes: new BySlot(),
        durableVotes: new BySlot(),
        learned: new Map(),
        durableLearned: new Map(),
        promised: 0,
        durablePromise: 0,
        spokenPromise: 0,
        foundPromise: 0,
        foundUpTo: 0,
        hidden: new BySlot(),
        voided: new Map(),
        chosenUpTo: 0,
        durableUpTo: 0,
        compactedUpTo: 0,
        incarnation: 0,
        topVote: 0,
        appended: [],
      };
      this.replicas.set(id, replica);
    }
    return replica;
  }

  /** Counts a vote. Returns the value if it has a quorum with this vote, otherwise null. */
  countVote(id: ReplicaId, slot: Slot, ballot: Ballot, value: Value): Value | null {
    const ballots = this.voters.get(slot);
    const voters = ballots?.get(ballot) ?? [];
    if (ballots === undefined) this.voters.set(slot, new ByBallot(ballot, voters));
    else if (voters.length === 0) ballots.set(ballot, voters);
    if (!voters.includes(id)) voters.push(id);
    // Counted here instead of by the core: an observer that shares code with what it observes would share its bugs.
    const { voters: members, phase2 } = this.memberships.of(slot);
    let count = 0;
    for (const voter of voters) if (members.includes(voter)) count += 1;
    return count >= phase2 ? value : null;
  }

  /** `value` is known to be chosen in `slot`. */
  choose(slot: Slot, value: Value): void {
    this.chosen.set(slot, value);
    for (let next = this.chosen.get(this.chosenPrefix + 1); next !== undefined;) {
      this.chosenPrefix += 1;
      const before = this.memberships.newest.membership;
      const hasChanged = this.memberships.chosen(this.chosenPrefix, next);
      const fault = hasChanged
        ? this.roster.changed(before, this.memberships.newest)
        : this.roster.chosen(this.chosenPrefix, next, this.settledFrom);
      if (fault !== null) throw new InvariantBroken(fault);
      next = this.chosen.get(this.chosenPrefix + 1);
    }
  }

  /** The replica has lost everything that was not on disk. */
  forget(id: ReplicaId): void {
    const replica = this.replica(id);
    for (const { slot, ballot } of replica.appended) {
      const votes = replica.votes.get(slot);
      if (votes === undefined || replica.durableVotes.get(slot)?.has(ballot) === true) continue;
      votes.delete(ballot);
      if (votes.size === 0) replica.votes.delete(slot);
    }
    replica.appended = [];
    // These were found to be void in the life that ends, but the record may not be on disk.
    for (const [slot, votes] of replica.hidden) {
      for (const [ballot, value] of votes) putVote(replica.votes, slot, ballot, value);
    }
    replica.hidden = new BySlot();
    replica.learned = new Map(replica.durableLearned);
    replica.promised = replica.durablePromise;
  }
}

export function copyGhostReplica(replica: GhostReplica): GhostReplica {
  return {
    ...replica,
    appended: [...replica.appended],
    votes: copyVotes(replica.votes),
    durableVotes: copyVotes(replica.durableVotes),
    hidden: copyVotes(replica.hidden),
    voided: new Map(replica.voided),
    learned: new Map(replica.learned),
    durableLearned: new Map(replica.durableLearned),
  };
}

/**
 * Shorter payloads serve as their own key; longer ones are replaced by a digest, because long strings are slow to look
 * up.
 */
const WHOLE_BYTES = 64;

/**
 * A short key for the bytes of a command: equal for equal bytes and, apart from hash collisions, different for others.
 */
export function payloadKey(payload: Uint8Array): string {
  const key = latin1OfBytes(payload, 0, Math.min(payload.length, WHOLE_BYTES));
  const { length } = payload;
  if (length <= WHOLE_BYTES) return key;
  let one = mixNumber(EMPTY_DIGEST, length);
  let other = mixNumber(length, length);
  for (let i = WHOLE_BYTES; i < length; i += 1) {
    one = mixByte(one, payload[i]!);
    other = mixByte(other, payload[i]!);
  }
  return `${key} ${length} ${one} ${other}`;
}

/** Records a vote when it is appended. */
export function castVote(replica: GhostReplica, slot: Slot, ballot: Ballot, value: Value): void {
  putVote(replica.votes, slot, ballot, value);
  replica.appended.push({ slot, ballot });
  if (slot > replica.topVote) replica.topVote = slot;
}

export function putVote(votes: VotesBySlot, slot: Slot, ballot: Ballot, value: Value): void {
  const ballots = votes.get(slot);
  if (ballots === undefined) votes.set(slot, new ByBallot(ballot, value));
  else ballots.set(ballot, value);
}

function copyVotes(votes: VotesBySlot): VotesBySlot {
  const copy: VotesBySlot = new BySlot();
  for (const [slot, ballots] of votes) copy.set(slot, ballots.copy());
  return copy;
}
