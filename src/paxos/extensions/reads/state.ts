// Linearizable reads. A replica cannot simply answer a read from its own state: a follower may be behind, and a leader
// may have been replaced without knowing it. Without this extension, every read would need a slot in the log.
//
// Instead, the leader notes its `chosenUpTo` and starts a round of heartbeats. If a phase-2 quorum acknowledges that
// round, no later leader had got anything chosen when the read began. So any replica may answer the read once it has
// executed that slot (R1). Source: Ongaro, "Consensus", section 6.4 (read index), with Paxos quorums.
import { assert } from "../../../base/assert.js";
import type { Ballot, ReplicaId, Slot } from "../../terms/ballot.js";
import type { Membership } from "../../terms/membership.js";

/**
 * A request for reads of `origin` that arrived through `via`. For this replica's own clients, both are this replica.
 */
export interface ReadRequest {
  readonly via: ReplicaId;
  readonly origin: ReplicaId;
  readonly id: number;
}

/** The number of the read that a replica makes if its log has lost its tail (A8). Clients' reads count from 1. */
export const OWN_READ = 0;

/** This is added to the id of a request for `OWN_READ`. Votes depend on its answer, so no lease may answer it. */
const NEEDS_QUORUM = 2 ** 52;

/** Whether only a heartbeat round may confirm the request with this id. */
export function needsRound(id: number): boolean {
  return id >= NEEDS_QUORUM;
}

/** The requests that a heartbeat round will confirm; `slot` was the last knowable one when it started (R9). */
export interface ReadRound {
  readonly round: number;
  readonly slot: Slot;
  /** Votes on the slot after `slot`, so its phase-2 quorums confirm the round. */
  readonly membership: Membership;
  readonly requests: readonly ReadRequest[];
}

/** A request that is confirmed, but whose slot the leader does not know to be chosen yet (R9). */
interface HeldRequest {
  readonly request: ReadRequest;
  readonly slot: Slot;
}

/** One request to the leader, for several reads of this replica's clients. */
interface Attempt {
  readonly id: number;
  readonly reads: readonly number[];
  /** When it was made. */
  readonly at: number;
  /** Its reads were requested again under another id. An answer to this attempt still counts. */
  readonly isRepeated: boolean;
}

/**
 * Beyond this, the oldest attempt that was repeated is dropped. Any other is kept, since it is the only request for its
 * reads.
 */
const MAX_ATTEMPTS = 256;

/** How many requests may wait at a leader. Further ones are dropped, and the replicas that sent them ask again. */
const MAX_WAITING_REQUESTS = 65536;

export class ReadIndexes {
  /** The id of the next request. It includes the incarnation, so a late answer never fits a later request. */
  nextId: number;
  /** The reads of this replica's clients that the next request will be for. All of them are in `open`. */
  fresh: number[] = [];
  /** The ballot of the leader that was last asked; 0 if none was. */
  askedOf: Ballot = 0;
  /** The replica to which that request was sent: the leader, or a relay. */
  askedVia: ReplicaId = 0;
  /** Reads of this replica's clients that have not been answered yet. */
  open = new Set<number>();
  /** Requests with at least one unanswered read, oldest first. */
  attempts: Attempt[] = [];
  /** At the leader: requests waiting for the next heartbeat round. */
  waiting: ReadRequest[] = [];
  /** At the leader: rounds in progress, oldest first. */
  rounds: ReadRound[] = [];
  /** At the leader: requests that wait for their slots. */
  held: HeldRequest[] = [];
  /**
   * Whether requests carry this replica's promise. They do once no replica has a release that would misread it (R8).
   */
  sendsPromise = false;

  constructor(incarnation: number) {
    assert(incarnation < 2 ** 20, "an incarnation fits 20 bits");
    this.nextId = incarnation * 2 ** 32 + 1;
  }

  add(read: number): void {
    this.open.add(read);
    this.fresh.push(read);
  }

  abandon(read: number): void {
    this.open.delete(read);
    this.#prune();
  }

  /** Drops reads that are no longer open, and attempts without open reads. */
  #prune(): void {
    this.fresh = this.fresh.filter((read) => this.open.has(read));
    this.attempts = this.attempts.filter(({ reads }) => reads.some((read) => this.open.has(read)));
  }

  /**
   * Starts an attempt for all new reads, at the leader of `ballot`, through `via`. Returns its id, or 0 if there are no
   * reads. If the leader has changed, reads that the previous leader has not answered are included.
   */
  begin(ballot: Ballot, via: ReplicaId, now: number): number {
    if (ballot !== this.askedOf || via !== this.askedVia) this.retry(Number.POSITIVE_INFINITY);
    this.askedOf = ballot;
    this.askedVia = via;
    if (this.fresh.length === 0) return 0;
    const id = this.nextId + (this.fresh.includes(OWN_READ) ? NEEDS_QUORUM : 0);
    this.nextId += 1;
    this.attempts.push({ id, reads: this.fresh, at: now, isRepeated: false });
    if (this.attempts.length > MAX_ATTEMPTS) {
      const oldest = this.attempts.findIndex(({ isRepeated }) => isRepeated);
      if (oldest >= 0) this.attempts.splice(oldest, 1);
    }
    this.fresh = [];
    return id;
  }

  /** The attempt `id` was answered. Returns its open reads; none if it was dropped or answered before. */
  finish(id: number): readonly number[] {
    const attempt = this.attempts.find((candidate) => candidate.id === id);
    if (attempt === undefined) return [];
    const answered = attempt.reads.filter((read) => this.open.delete(read));
    this.#prune();
    return answered;
  }

  /**
   * The reads of attempts started before `before` will be requested again, with a new id. This happens once for each
   * attempt.
   */
  retry(before: number): void {
    if (!this.attempts.some(({ at, isRepeated }) => at < before && !isRepeated)) return;
    const again = new Set(this.fresh);
    this.attempts = this.attempts.map((attempt) => {
      if (attempt.isRepeated || attempt.at >= before) return attempt;
      for (const read of attempt.reads) if (this.open.has(read)) again.add(read);
      return { ...attempt, isRepeated: true };
    });
    this.fresh = [...again];
  }

  /** At the leader: adds a request for the next heartbeat round. */
  enqueue(request: ReadRequest): void {
    if (this.waiting.length < MAX_WAITING_REQUESTS) this.waiting.push(request);
  }

  /** At the leader: removes and returns the waiting requests that a lease may answer. */
  takeForLease(): ReadRequest[] {
    const { waiting } = this;
    this.waiting = waiting.filter(({ id }) => needsRound(id));
    return waiting.filter(({ id }) => !needsRound(id));
  }

  /** At the leader: the heartbeat round `round` starts now and will confirm all waiting requests. */
  ride(round: number, slot: Slot, membership: Membership): void {
    this.rounds.push({ round, slot, membership, requests: this.waiting });
    this.waiting = [];
  }

  hold(request: ReadRequest, slot: Slot): void {
    if (this.held.length < MAX_WAITING_REQUESTS) this.held.push({ request, slot });
  }

  /** At the leader: removes and returns the held requests whose slots are chosen. */
  takeHeld(chosenUpTo: Slot): HeldRequest[] {
    const { held } = this;
    this.held = held.filter(({ slot }) => slot > chosenUpTo);
    return held.filter(({ slot }) => slot <= chosenUpTo);
  }

  /** This replica no longer leads, so requests waiting here are dropped. The replicas that sent them ask again. */
  stop(): void {
    this.waiting = [];
    this.rounds = [];
    this.held = [];
    this.retry(Number.POSITIVE_INFINITY);
  }

  copy(): ReadIndexes {
    const copy = Object.assign(new ReadIndexes(0), this);
    copy.fresh = [...this.fresh];
    copy.open = new Set(this.open);
    copy.attempts = [...this.attempts];
    copy.waiting = [...this.waiting];
    copy.rounds = [...this.rounds];
    copy.held = [...this.held];
    return copy;
  }
}
