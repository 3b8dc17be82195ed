// An ailing leader lets a sound replica lead (E10).
import type { PaxosState } from "../../state.js";
import type { ReplicaId } from "../../terms/ballot.js";
import type { Ailment, OwnHealth } from "../../terms/health.js";
import type { Outbox } from "../../terms/outbox.js";
import { transferToBest } from "../transfer/steps.js";
import { isReady, quorumWithReports, quorumWithSlot } from "./hooks.js";

/** In units of T: how long a leader stays at least, so that failed transfers cannot keep the cluster in elections. */
const MIN_TENURE = 4;
/** In units of T: a write that takes longer hangs. */
const MAX_WRITE = 4;
/** In units of T: how long the followers may take to report an ailment that they share with the leader. */
const REPORT_DELAY = 2;

/** A full disk and a wrong state have their own extensions. */
const REASONS: Readonly<Partial<Record<Ailment, string>>> = {
  slowDisk: "the disk of this leader hangs or is too slow",
  noDescriptors: "this leader cannot open files",
  farBehind: "this leader is far behind in executing commands",
};

export function onOwnHealth({ health }: PaxosState, own: OwnHealth, now: number): void {
  if (own.ailment !== health.own.ailment) health.ailingSince = now;
  health.own = own;
}

/** The others can get values chosen while the leader ails, but the leader's own work stops. So it lets one lead. */
export function watchLeader(p: PaxosState, now: number, out: Outbox): void {
  const { ailment } = p.health.own;
  if (ailment === null || !p.isLeading || now - p.proposer.startedAt < MIN_TENURE * p.electionMs) return;
  const reason = REASONS[ailment];
  if (reason === undefined) return;
  // If this leader cannot write, even a successor with a backlog helps. If it is only behind, the successor must be
  // ready.
  const successors = soundQuorum(p, now).filter((voter) => ailment !== "farBehind" || isReady(p, voter, now));
  if (!transferToBest(p, successors, now, out)) return;
  out.notices.push({ kind: "alarm", text: `${reason}; another voter takes over the leadership` });
}

/** A new leader would not help if all replicas ail alike, so the others must have shown that they do not. */
function soundQuorum(p: PaxosState, now: number): ReplicaId[] {
  if (now - p.health.ailingSince < REPORT_DELAY * p.electionMs) return [];
  const { own } = p.flows;
  if (own.age(now) > MAX_WRITE * p.electionMs) return quorumWithSlot(p, own.parcels[0]!.slot, now);
  // A long value reaches the others late, so they may still be writing it, and have yet to find their disks slow.
  for (const { slot, proposedAt } of p.proposer.inFlight.values())
    if (now - proposedAt > MAX_WRITE * p.electionMs) return quorumWithSlot(p, slot, now);
  return quorumWithReports(p, now);
}
