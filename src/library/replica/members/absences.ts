// For how long members have been away. The owner's timer adds the time, so that a pause of this process does not look
// like an absence of the others.
import type { ReplicaId } from "../../../paxos/terms/ballot.js";

export class Absences {
  #awayMs = new Map<ReplicaId, number>();

  /** Exactly these members are away now. Those that were not before begin at 0. */
  setAway(members: readonly ReplicaId[]): void {
    this.#awayMs = new Map(members.map((id) => [id, this.awayMs(id)]));
  }

  onReturned(member: ReplicaId): void {
    this.#awayMs.delete(member);
  }

  /** `leader` is 0 if none is known. That time does not count, because it may be this member that is away. */
  pass(ms: number, leader: ReplicaId): void {
    if (leader === 0) return;
    for (const [id, before] of this.#awayMs) this.#awayMs.set(id, before + ms);
  }

  /** 0 for a member that is not away. */
  awayMs(member: ReplicaId): number {
    return this.#awayMs.get(member) ?? 0;
  }

  awayForAtLeast(ms: number): ReplicaId[] {
    return [...this.#awayMs.keys()].filter((id) => this.awayMs(id) >= ms);
  }
}
