// The members according to the chosen values. An id belongs to one disk for ever, and the voters change only as
// somebody has asked for.

import { type Member, rosterAfter, type SavedRoster } from "../../../src/paxos/cluster/roster.js";
import type { ReplicaId, Slot } from "../../../src/paxos/terms/ballot.js";
import type { Membership, Period } from "../../../src/paxos/terms/membership.js";
import type { Value } from "../../../src/paxos/terms/value.js";

export class GhostRoster {
  #saved: SavedRoster | null;
  readonly #disks: Map<ReplicaId, string>;
  /** For each former voter: the first slot on which it did not vote. */
  readonly #former: Map<ReplicaId, Slot>;

  constructor() {
    this.#saved = null;
    this.#disks = new Map();
    this.#former = new Map();
  }

  /**
   * To be called for each chosen value, in slot order. Returns what is wrong with it, or null. `settledFrom`: the
   * voters before this slot are not needed any more.
   */
  chosen(slot: Slot, value: Value, settledFrom: Slot): string | null {
    const before = this.#saved;
    this.#saved = rosterAfter(before, slot, value);
    if (this.#saved === before) return null;
    const { members, nextId, version } = this.#saved!.roster;
    for (const [id, from] of this.#former) {
      if (from > settledFrom && !members.some((member) => member.id === id))
        return `dropsNobodyNeeded: ${id} is dropped before the others have everything`;
    }
    if (version < (before?.roster.version ?? 0)) return `versionRises: it falls to ${version}`;
    for (const { id, diskId = "" } of members) {
      const known = before?.roster.members.some((member) => member.id === id) ?? true;
      if (!known && id < before!.roster.nextId) return `idsEnd: ${id} is a member again`;
      if (id >= nextId) return `idsEnd: ${id} is not below the next id, ${nextId}`;
      const disk = this.#disks.get(id) ?? diskId;
      if (disk !== diskId) return `idsEnd: ${id} belonged to disk ${disk}, and now to "${diskId}"`;
      if (diskId !== "") this.#disks.set(id, diskId);
    }
    return null;
  }

  /** To be called when others become the voters. Returns what is wrong with that, or null. */
  changed(before: Membership, { from, membership: after }: Period): string | null {
    for (const id of before.voters) if (!after.voters.includes(id)) this.#former.set(id, from);
    const members = this.#saved?.roster.members;
    if (members === undefined) return null;
    const find = (id: ReplicaId): Member | undefined => members.find((member) => member.id === id);
    const witnesses = after.voters.filter((id) => find(id)?.isWitness === true);
    if (witnesses.length > 1 || witnesses[0] !== after.witness)
      return `oneWitness: ${after.witness} votes as a witness, and these are witnesses: ${witnesses}`;
    for (const id of before.voters) {
      if (after.voters.includes(id) || find(id)?.goal === "gone") continue;
      if (after.voters.some((other) => find(other)?.replaces === id)) continue;
      return `onlyAsAsked: ${id} loses its vote, although nobody removes or replaces it`;
    }
    for (const id of after.voters) {
      if (before.voters.includes(id)) continue;
      const { goal, replaces } = find(id) ?? {};
      if (goal !== "voter") return `onlyAsAsked: ${id} gets a vote, but its goal is ${goal}`;
      if (replaces === undefined) continue;
      if (after.voters.includes(replaces))
        return `onlyAsAsked: ${id} gets a vote, and ${replaces}, which it replaces, keeps its own`;
      const other = after.voters.find((voter) => voter !== id && find(voter)?.replaces === replaces);
      if (other !== undefined) return `onlyAsAsked: ${id} and ${other} both replace ${replaces}`;
    }
    return null;
  }
}
