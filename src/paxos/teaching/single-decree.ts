// Single-decree Paxos: choosing one value, once. The three roles are plain state, for teaching and for the races of S4.
// What a step returns as `durable` must be on disk before its `reply` or `send` leaves (S13); otherwise a crash can
// lead to two chosen values. Source: Lamport, "Paxos Made Simple", section 2.
import { assert } from "../../base/assert.js";
import { EMPTY_DIGEST, mixBytes, mixNumber } from "../../base/digest.js";
import type { Vote } from "../roles/acceptor-rules.js";
import { highestVote, mayAccept, mayPromise } from "../roles/acceptor-rules.js";
import type { Ballot, ReplicaId } from "../terms/ballot.js";
import { ballotAbove, describeBallot, NO_BALLOT } from "../terms/ballot.js";
import type { Membership } from "../terms/membership.js";
import { isPhase1Quorum, isPhase2Quorum } from "../terms/membership.js";
import type { Value } from "../terms/value.js";
import { sameValue } from "../terms/value.js";

/** Phase 1a: asks acceptors to promise that they will accept nothing below `ballot`. */
export interface DecreePrepare {
  readonly kind: "prepare";
  readonly ballot: Ballot;
}

/** Phase 1b: the promise. `vote` is the acceptor's vote with the highest ballot so far, or null. */
export interface DecreePromise {
  readonly kind: "promise";
  readonly ballot: Ballot;
  readonly vote: Vote | null;
}

/** Phase 2a: asks acceptors to vote for `value`. */
export interface DecreeAccept {
  readonly kind: "accept";
  readonly ballot: Ballot;
  readonly value: Value;
}

/** Phase 2b: a vote. `value` is chosen once a quorum has voted for it at the same ballot. */
export interface DecreeAccepted {
  readonly kind: "accepted";
  readonly ballot: Ballot;
  readonly value: Value;
}

/** The request failed because the acceptor has promised a higher ballot. */
export interface DecreeReject {
  readonly kind: "reject";
  readonly ballot: Ballot;
  readonly promised: Ballot;
}

/** A learner that missed the `accepted` messages asks for the votes again (S3). */
export interface DecreeAsk {
  readonly kind: "ask";
}

/** Messages to an acceptor. */
export type DecreeRequest = DecreePrepare | DecreeAccept | DecreeAsk;
/** Messages from an acceptor. */
export type DecreeReply = DecreePromise | DecreeAccepted | DecreeReject;

/** What an acceptor keeps on disk. */
export interface AcceptorState {
  readonly promised: Ballot;
  readonly vote: Vote | null;
}

/** What the caller must do after a request: first write, then reply. */
export interface AcceptorStep {
  /** Must be on disk before `reply` is sent; null if nothing changed. */
  readonly durable: AcceptorState | null;
  /** Null if there is no reply. */
  readonly reply: DecreeReply | null;
}

/**
 * The acceptor: it promises and votes. After a crash, restore it from its last durable state. Nothing is lost that a
 * reply has mentioned.
 */
export class Acceptor {
  /** Never decreases, not even across restarts. */
  promised: Ballot;
  /** The vote with the highest ballot. Always `vote.ballot <= promised`. */
  vote: Vote | null;

  constructor(recovered: AcceptorState = { promised: NO_BALLOT, vote: null }) {
    this.promised = recovered.promised;
    this.vote = recovered.vote;
  }

  receive(request: DecreeRequest): AcceptorStep {
    switch (request.kind) {
      case "prepare":
        return this.#prepare(request.ballot);
      case "accept":
        return this.#accept(request.ballot, request.value);
      default:
        return { durable: null, reply: this.vote === null ? null : { kind: "accepted", ...this.vote } };
    }
  }

  #prepare(ballot: Ballot): AcceptorStep {
    const answer = mayPromise(this.promised, ballot);
    if (answer === "reject") return this.#reject(ballot);
    // We have already voted at `ballot`, so its proposer has finished phase 1 and needs no more promises.
    if (this.vote !== null && this.vote.ballot === ballot) return { durable: null, reply: null };
    this.promised = ballot;
    const durable = answer === "promise" ? this.#state() : null;
    return { durable, reply: { kind: "promise", ballot, vote: this.vote } };
  }

  #accept(ballot: Ballot, value: Value): AcceptorStep {
    if (!mayAccept(this.promised, ballot)) return this.#reject(ballot);
    const again = this.vote !== null && this.vote.ballot === ballot;
    if (again) assert(sameValue(this.vote!.value, value), "a ballot proposes one value");
    this.promised = ballot;
    this.vote = { ballot, value };
    return { durable: again ? null : this.#state(), reply: { kind: "accepted", ballot, value } };
  }

  #reject(ballot: Ballot): AcceptorStep {
    return { durable: null, reply: { kind: "reject", ballot, promised: this.promised } };
  }

  #state(): AcceptorState {
    return { promised: this.promised, vote: this.vote };
  }

  copy(): Acceptor {
    return new Acceptor(this);
  }

  digest(): number {
    return mixVote(mixNumber(EMPTY_DIGEST, this.promised), this.vote);
  }

  /** For example `promised b2.1, voted b1.1 0a`, with values in hexadecimal. */
  describe(): string {
    return `promised ${describeBallot(this.promised)}, voted ${describeVote(this.vote)}`;
  }
}

/** What the caller must do for a proposer: first write, then send. */
export interface ProposerStep {
  /**
   * The ballot in use; 0 if there is nothing to write. It must be on disk before `send` leaves, so that the ballot is
   * never used again after a restart.
   */
  readonly durable: Ballot;
  /** A message to all acceptors; null if there is none. */
  readonly send: DecreePrepare | DecreeAccept | null;
}

const NOTHING: ProposerStep = { durable: NO_BALLOT, send: null };

/**
 * The proposer: it tries to get its own value chosen. But if the promises report a value that may already be chosen, it
 * proposes that one instead (S1, S2).
 */
export class Proposer {
  readonly self: ReplicaId;
  readonly membership: Membership;
  /** The highest ballot that this proposer has ever used or seen, including before restarts. */
  highest: Ballot;
  /** The ballot of the current attempt; 0 if there is none. */
  ballot: Ballot;
  /** The value that it would like to have chosen. */
  wish: Value | null;
  /** The value it proposed at `ballot`; null during phase 1. */
  proposal: Value | null;
  /** The promises for `ballot`, each with the vote it reported. */
  readonly promises: Map<ReplicaId, Vote | null>;

  constructor(self: ReplicaId, membership: Membership, highest: Ballot = NO_BALLOT) {
    this.self = self;
    this.membership = membership;
    this.highest = highest;
    this.ballot = NO_BALLOT;
    this.wish = null;
    this.proposal = null;
    this.promises = new Map();
  }

  /** Starts phase 1 with a ballot higher than all it has used or seen. */
  propose(wish: Value): ProposerStep {
    this.ballot = ballotAbove(this.highest, this.self);
    this.highest = this.ballot;
    this.wish = wish;
    this.proposal = null;
    this.promises.clear();
    return { durable: this.ballot, send: { kind: "prepare", ballot: this.ballot } };
  }

  receive(from: ReplicaId, reply: DecreeReply): ProposerStep {
    if (reply.kind === "reject") return this.#reject(reply);
    if (reply.kind === "promise") return this.#promise(from, reply);
    return NOTHING;
  }

  /** Starts phase 2 as soon as a phase-1 quorum has promised. */
  #promise(from: ReplicaId, promise: DecreePromise): ProposerStep {
    if (promise.ballot !== this.ballot || this.proposal !== null || this.wish === null) return NOTHING;
    this.promises.set(from, promise.vote);
    if (!isPhase1Quorum(this.membership, [...this.promises.keys()])) return NOTHING;
    const votes = [...this.promises.values()].filter((vote) => vote !== null);
    this.proposal = highestVote(votes)?.value ?? this.wish;
    return { durable: NO_BALLOT, send: { kind: "accept", ballot: this.ballot, value: this.proposal } };
  }

  #reject(reject: DecreeReject): ProposerStep {
    if (reject.promised > this.highest) this.highest = reject.promised;
    if (reject.ballot === this.ballot && reject.promised > this.ballot) this.ballot = NO_BALLOT;
    return NOTHING;
  }

  copy(): Proposer {
    const copy = new Proposer(this.self, this.membership, this.highest);
    copy.ballot = this.ballot;
    copy.wish = this.wish;
    copy.proposal = this.proposal;
    for (const [from, vote] of this.promises) copy.promises.set(from, vote);
    return copy;
  }

  digest(): number {
    let digest = mixNumber(mixNumber(EMPTY_DIGEST, this.highest), this.ballot);
    digest = mixValue(mixValue(digest, this.wish), this.proposal);
    for (const voter of this.membership.voters) {
      if (this.promises.has(voter)) digest = mixVote(mixNumber(digest, voter), this.promises.get(voter)!);
    }
    return digest;
  }

  /** For example `b2.1, wish 0a, proposed 0b, promises 1 2`. */
  describe(): string {
    const promises = [...this.promises.keys()].sort((a, b) => a - b).join(" ");
    const wish = describeValue(this.wish);
    const proposal = describeValue(this.proposal);
    return `${describeBallot(this.ballot)}, wish ${wish}, proposed ${proposal}, promises ${promises || "none"}`;
  }
}

interface Tally {
  readonly value: Value;
  readonly voters: ReplicaId[];
}

/**
 * The learner: it counts the votes for each ballot. A value is chosen once a phase-2 quorum has voted for it at the
 * same ballot.
 */
export class Learner {
  readonly membership: Membership;
  readonly tallies: Map<Ballot, Tally>;
  /** Never changes once set (S3). */
  chosen: Value | null;

  constructor(membership: Membership) {
    this.membership = membership;
    this.tallies = new Map();
    this.chosen = null;
  }

  /** Counts a vote. Returns the chosen value as soon as it is known. */
  receive(from: ReplicaId, vote: DecreeAccepted): Value | null {
    let tally = this.tallies.get(vote.ballot);
    if (tally === undefined) {
      tally = { value: vote.value, voters: [] };
      this.tallies.set(vote.ballot, tally);
    }
    assert(sameValue(tally.value, vote.value), "a ballot proposes one value");
    if (!tally.voters.includes(from)) tally.voters.push(from);
    if (isPhase2Quorum(this.membership, tally.voters)) {
      assert(this.chosen === null || sameValue(this.chosen, tally.value), "one value is chosen");
      this.chosen = tally.value;
    }
    return this.chosen;
  }

  copy(): Learner {
    const copy = new Learner(this.membership);
    for (const [ballot, tally] of this.tallies) {
      copy.tallies.set(ballot, { value: tally.value, voters: [...tally.voters] });
    }
    copy.chosen = this.chosen;
    return copy;
  }

  digest(): number {
    let digest = mixValue(EMPTY_DIGEST, this.chosen);
    for (const ballot of [...this.tallies.keys()].sort((a, b) => a - b)) {
      const tally = this.tallies.get(ballot)!;
      digest = mixValue(mixNumber(digest, ballot), tally.value);
      for (const voter of [...tally.voters].sort((a, b) => a - b)) digest = mixNumber(digest, voter);
    }
    return digest;
  }

  /** For example `chosen 0a`. */
  describe(): string {
    return `chosen ${describeValue(this.chosen)}`;
  }
}

function mixValue(digest: number, value: Value | null): number {
  return value === null ? mixNumber(digest, 0) : mixBytes(mixNumber(digest, 1), value);
}

function mixVote(digest: number, vote: Vote | null): number {
  return vote === null ? mixNumber(digest, 0) : mixBytes(mixNumber(digest, vote.ballot), vote.value);
}

function describeVote(vote: Vote | null): string {
  return vote === null ? "none" : `${describeBallot(vote.ballot)} ${describeValue(vote.value)}`;
}

function describeValue(value: Value | null): string {
  if (value === null) return "none";
  let text = "";
  for (const byte of value) text += byte.toString(16).padStart(2, "0");
  return text;
}
