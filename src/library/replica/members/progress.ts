// Tells which learners keep up with the leader: those that have everything that was chosen a second ago. Time is a
// better measure than slots, because a busy cluster chooses many slots while an acknowledgement is on its way.
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";

const CLOSE_MS = 1000;

interface Round {
  readonly target: Slot;
  readonly since: number;
}

export class Progress {
  /** What each learner is on its way to. */
  readonly #rounds = new Map<ReplicaId, Round>();
  readonly #close = new Set<ReplicaId>();

  /** Call this again and again: `replica` has everything up to `synced`, and the leader up to `chosen`. */
  note(replica: ReplicaId, synced: Slot, chosen: Slot, now: number): void {
    const round = this.#rounds.get(replica);
    if (synced >= chosen) this.#close.add(replica);
    else if (round === undefined) this.#close.delete(replica);
    else if (now - round.since > CLOSE_MS) this.#close.delete(replica);
    else if (synced >= round.target) this.#close.add(replica);
    if (round === undefined || synced >= round.target) {
      this.#rounds.set(replica, { target: chosen, since: now });
    }
  }

  hasCaughtUp(replica: ReplicaId): boolean {
    return this.#close.has(replica);
  }

  forget(): void {
    this.#rounds.clear();
    this.#close.clear();
  }
}
