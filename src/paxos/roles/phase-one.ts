// The promises that a candidate or leader has collected for one ballot, and the value that they force it to propose in
// each slot (P3). Source: Lamport, "Paxos Made Simple", section 3 (phase 1 for infinitely many instances).
//
// A promise *covers* a slot if it gives the acceptor's vote there, or says that there is no vote. It does not cover the
// slots that it reports as chosen, because the acceptor has dropped its votes there. Nor does it cover the slots of a
// part that has not arrived.

import { type Ballot, LAST_SLOT, type ReplicaId, type Slot } from "../terms/ballot.js";
import { isPhase1Quorum, type Membership } from "../terms/membership.js";
import type { Accepted, Faulty, PromiseMessage } from "../terms/message.js";
import { NOOP, type Value } from "../terms/value.js";
import { highestVote } from "./acceptor-rules.js";

/** What one acceptor has reported so far. The parts of its promise may come from different transmissions (F8). */
interface Report {
  readonly replica: ReplicaId;
  /**
   * The ranges of slots for which it has given its vote, or has said that it has none. They leave out the slots that
   * the acceptor reports as chosen.
   */
  readonly spoken: { readonly from: Slot; readonly to: Slot }[];
  /** Its votes in those ranges, by slot. */
  readonly accepted: Map<Slot, Accepted>;
  /** Normally empty: the slots in those ranges whose records it cannot read, because its disk is damaged (A4). */
  readonly faulty: Faulty[];
}

export class PhaseOne {
  /** The ballot that all these promises are for. */
  readonly ballot: Ballot;
  /** One report for each replica that has promised. Reports are added and grow, but are never removed. */
  reports: Report[] = [];
  /** The highest slot for which any promise reports a vote, or a damaged record that may be one; 0 if none. */
  highestReported: Slot = 0;
  /** The highest `chosenUpTo` in any promise. All slots up to it are chosen, but their values may be missing here. */
  chosenUpTo: Slot = 0;
  /** The replica that has reported that `chosenUpTo`; 0 if none has. */
  chosenBy: ReplicaId = 0;

  constructor(ballot: Ballot) {
    this.ballot = ballot;
  }

  /** The last slot to recover. No promise reports anything above it, neither votes nor chosen values. */
  get recoverUpTo(): Slot {
    return Math.max(this.highestReported, this.chosenUpTo);
  }

  /** Adds a part of the promise of `replica`. A part that arrives twice changes nothing. */
  add(replica: ReplicaId, part: PromiseMessage): void {
    let report = this.reports.find((candidate) => candidate.replica === replica);
    if (report === undefined) {
      report = { replica, spoken: [], accepted: new Map(), faulty: [] };
      this.reports.push(report);
    }
    // The slots that the part reports as chosen must not count as slots without a vote (F8).
    const from = Math.max(part.from, part.chosenUpTo + 1);
    const known = report.spoken.some((range) => range.from <= from && range.to >= part.to);
    if (!known && from <= part.to) report.spoken.push({ from, to: part.to });
    for (const vote of part.accepted) {
      const before = report.accepted.get(vote.slot);
      if (before === undefined || before.ballot < vote.ballot) report.accepted.set(vote.slot, vote);
      this.highestReported = Math.max(this.highestReported, vote.slot);
    }
    if (!known) {
      for (const range of part.faulty) {
        report.faulty.push(range);
        if (range.to !== LAST_SLOT) this.highestReported = Math.max(this.highestReported, range.to);
      }
    }
    if (part.chosenUpTo > this.chosenUpTo) {
      this.chosenUpTo = part.chosenUpTo;
      this.chosenBy = replica;
    }
  }

  /**
   * The value that the leader must propose in `slot`; undefined if it may propose nothing, because no quorum covers the
   * slot yet. `membership` has the acceptors of that slot.
   *
   * Every phase-1 quorum shares an acceptor with every phase-2 quorum, as any two majorities do. So if a value was
   * chosen at a lower ballot, some covering promise reports a vote for it, and the vote with the highest ballot has
   * that value (S2). If no covering promise reports a vote, no value was chosen at a lower ballot, and the promises
   * ensure that none will be. Then any value is safe, and the leader takes a no-op (S7).
   */
  valueToPropose(slot: Slot, membership: Membership): Value | undefined {
    if (!this.isCovered(slot, membership)) return undefined;
    return this.valueAt(slot) ?? NOOP;
  }

  /** Whether the promises that cover `slot` are a phase-1 quorum of `membership`. */
  isCovered(slot: Slot, membership: Membership): boolean {
    const covering: ReplicaId[] = [];
    for (const report of this.reports) if (this.#covers(report, slot)) covering.push(report.replica);
    return isPhase1Quorum(membership, covering);
  }

  /**
   * The value of the vote with the highest ballot that any promise reports for `slot`; undefined if there is no vote.
   */
  valueAt(slot: Slot): Value | undefined {
    return this.#voteAt(slot)?.value;
  }

  #voteAt(slot: Slot): Accepted | null {
    if (slot > this.highestReported) return null;
    const votes: Accepted[] = [];
    for (const report of this.reports) {
      const vote = report.accepted.get(slot);
      if (vote !== undefined) votes.push(vote);
    }
    return highestVote(votes);
  }

  /** Whether the promise of `replica` covers `slot`. */
  hasCovered(replica: ReplicaId, slot: Slot): boolean {
    const report = this.reports.find((candidate) => candidate.replica === replica);
    return report !== undefined && this.#covers(report, slot);
  }

  #covers(report: Report, slot: Slot): boolean {
    if (!describes(report, slot)) return false;
    // `faulty` is normally empty. A slot whose record is damaged may have had a vote, so it is not covered (A4).
    for (const range of report.faulty) {
      if (slot < range.from || slot > range.to) continue;
      // A lost vote does not matter if another acceptor reports a vote with a ballot that is at least as high. That can
      // be decided only if the ballot of the lost vote is known (F22).
      if (range.ballot === 0) return false;
      const vote = this.#voteAt(slot);
      if (vote === null || vote.ballot < range.ballot) return false;
    }
    return true;
  }

  copy(): PhaseOne {
    const copy = new PhaseOne(this.ballot);
    copy.reports = this.reports.map((report) => ({
      replica: report.replica,
      spoken: [...report.spoken],
      accepted: new Map(report.accepted),
      faulty: [...report.faulty],
    }));
    copy.highestReported = this.highestReported;
    copy.chosenUpTo = this.chosenUpTo;
    copy.chosenBy = this.chosenBy;
    return copy;
  }

  // The rest of this class is for damaged logs (extensions/damage), and a first reading can end here.

  /** Whether the promise of `replica` says anything about `slot`, even if only that it is damaged. */
  hasSpoken(replica: ReplicaId, slot: Slot): boolean {
    const report = this.reports.find((candidate) => candidate.replica === replica);
    return report !== undefined && describes(report, slot);
  }

  /** Whether any promise reports a damaged record for `slot`. */
  isFaultyAt(slot: Slot): boolean {
    return this.reports.some(({ faulty }) => faulty.some(({ from, to }) => from <= slot && slot <= to));
  }

  /**
   * Above this slot, each promise says the same about every slot: it has no vote and no chosen value there, and it
   * covers either all those slots or none. So if a quorum covers `LAST_SLOT`, it covers them all, and nothing was
   * chosen there at a lower ballot (A8).
   */
  get uniformAbove(): Slot {
    let above = this.recoverUpTo;
    for (const { spoken, faulty } of this.reports) {
      for (const { from, to } of [...spoken, ...faulty]) {
        above = Math.max(above, from - 1, to === LAST_SLOT ? 0 : to);
      }
    }
    return above;
  }
}

/** Whether a part of the promise that has arrived includes `slot`. */
function describes(report: Report, slot: Slot): boolean {
  for (const range of report.spoken) if (slot >= range.from && slot <= range.to) return true;
  return false;
}
