// Collects the promises for one ballot and answers, slot by slot: does a quorum cover this slot, and which value must
// be proposed there (P3)? Source: Lamport, "Paxos Made Simple", section 3 (phase 1 for infinitely many instances).

import { type Ballot, LAST_SLOT, type ReplicaId, type Slot } from "../terms/ballot.js";
import { isPhase1Quorum, type Membership } from "../terms/membership.js";
import type { Accepted, Faulty, PromiseMessage } from "../terms/message.js";
import type { Value } from "../terms/value.js";
import { highestVote } from "./acceptor-rules.js";

/** What one replica has promised so far. Its parts may come from different transmissions (F8). */
interface Report {
  readonly replica: ReplicaId;
  /** The ranges of slots that its parts describe, without the slots up to the `chosenUpTo` of each part. */
  readonly spoken: { readonly from: Slot; readonly to: Slot }[];
  readonly accepted: Map<Slot, Accepted>;
  readonly faulty: Faulty[];
}

export class PhaseOne {
  readonly ballot: Ballot;
  reports: Report[] = [];
  /** The highest slot for which any promise reports a vote or damage, not counting damage without an end; 0 if none. */
  highestReported: Slot = 0;
  /** The highest `chosenUpTo` in any promise, and the replica that reported it. All slots up to it are chosen. */
  chosenUpTo: Slot = 0;
  chosenBy: ReplicaId = 0;

  constructor(ballot: Ballot) {
    this.ballot = ballot;
  }

  /** The last slot to recover. No promise reports anything above it, neither votes nor chosen values. */
  get recoverUpTo(): Slot {
    return Math.max(this.highestReported, this.chosenUpTo);
  }

  /**
   * Above this slot, each promise says the same about every slot: no votes, no chosen values, and either all covered or
   * all not. So if a quorum covers the last slot, it covers them all, and nothing was chosen there below this ballot
   * (A8).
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

  add(replica: ReplicaId, part: PromiseMessage): void {
    let report = this.reports.find((candidate) => candidate.replica === replica);
    if (report === undefined) {
      report = { replica, spoken: [], accepted: new Map(), faulty: [] };
      this.reports.push(report);
    }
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

  /** The value with the highest ballot that any promise reports for `slot`; undefined if there is none. */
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

  /** P3: whether a phase-1 quorum covers `slot`; `membership` must be the one that votes on it. */
  isCovered(slot: Slot, membership: Membership): boolean {
    const covering: ReplicaId[] = [];
    for (const report of this.reports) if (this.#covers(report, slot)) covering.push(report.replica);
    return isPhase1Quorum(membership, covering);
  }

  /** Whether the promise of `replica` covers `slot`. */
  hasCovered(replica: ReplicaId, slot: Slot): boolean {
    const report = this.reports.find((candidate) => candidate.replica === replica);
    return report !== undefined && this.#covers(report, slot);
  }

  /** Whether the promise of `replica` says anything about `slot`, even if only that it is damaged. */
  hasSpoken(replica: ReplicaId, slot: Slot): boolean {
    const report = this.reports.find((candidate) => candidate.replica === replica);
    return report !== undefined && speaksFor(report, slot);
  }

  /** Whether any promise reports a damaged record for `slot`. */
  isFaultyAt(slot: Slot): boolean {
    return this.reports.some(({ faulty }) => faulty.some(({ from, to }) => from <= slot && slot <= to));
  }

  #covers(report: Report, slot: Slot): boolean {
    if (!speaksFor(report, slot)) return false;
    for (const range of report.faulty) {
      if (slot < range.from || slot > range.to) continue;
      // The lost vote does not matter if another replica reports a vote that is at least as high. To compare them, we
      // must know the ballot of the lost one (F22).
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
}

function speaksFor(report: Report, slot: Slot): boolean {
  for (const range of report.spoken) if (slot >= range.from && slot <= range.to) return true;
  return false;
}
