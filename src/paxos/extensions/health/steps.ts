// An ailing leader lets a sound replica lead (E10).
import type { PaxosState } from "../../state.js";
import type { Ailment } from "../../terms/health.js";
import type { Outbox } from "../../terms/outbox.js";
import { transferToBest } from "../transfer/steps.js";
import { isReady, quorumWithSlot } from "./hooks.js";

/** In units of T: how long a leader stays at least, so that failed transfers cannot keep the cluster in elections. */
const MIN_TENURE = 4;

/** A full disk and a wrong state have their own extensions. */
const REASONS: Readonly<Partial<Record<Ailment, string>>> = {
  slowDisk: "the disk of this leader hangs or is too slow",
  noDescriptors: "this leader cannot open files",
  farBehind: "this leader is far behind in executing commands",
};

/**
 * The others can get values chosen while the leader ails, but the leader's own work stops. So it transfers its
 * leadership, if the others have shown that their disks work: they have synced the slot that it is still writing. If
 * all disks stall, a new leader would not help.
 */
export function watchLeader(p: PaxosState, now: number, out: Outbox): void {
  const { ailment } = p.health.own;
  if (ailment === null || !p.isLeading || now - p.proposer.startedAt < MIN_TENURE * p.electionMs) return;
  const reason = REASONS[ailment];
  if (reason === undefined) return;
  const slot = p.flows.own.parcels[0]?.slot ?? p.durability.durableUpTo;
  // A replica with a backlog is better than a leader that cannot write, but no better than one that is behind. And a
  // replica of an older release, which reports nothing, may be just as far behind.
  const successors = quorumWithSlot(p, slot, now).filter(
    (voter) => ailment !== "farBehind" || (p.health.reports.has(voter) && isReady(p, voter, now)),
  );
  if (!transferToBest(p, successors, now, out)) return;
  out.notices.push({ kind: "alarm", text: `${reason}; another voter takes over the leadership` });
}
