// The next step towards the goals in the roster. It depends on nothing but the present state, so whoever leads goes on
// where the last leader stopped.

import { type Member, type Roster, wasRemoved } from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { canWork, type GoalsView, isConnected, isLeaving, isReady, whyNeeded } from "./goals.js";
import { dueForRemoval, isPresent, refilled, surplusOf } from "./vote-handover.js";

export type Step =
  | { readonly kind: "save"; readonly roster: Roster }
  | { readonly kind: "change"; readonly voters: readonly ReplicaId[] }
  /** These members have to connect or to catch up first. */
  | { readonly kind: "wait"; readonly awaited: readonly ReplicaId[] }
  | { readonly kind: "done" };

export function nextStep(view: GoalsView): Step {
  const { roster, voters, isSettled } = view;
  const version = versionOf(view);
  if (version > roster.version) return { kind: "save", roster: { ...roster, version } };
  const leaving = roster.members.filter((member) => isLeaving(view, member));
  const coming = roster.members.filter((member) => isComing(view, member));
  // A leader that has died may have proposed a vote for a member that was dropped since.
  const staying = voters.filter(
    (id) => !wasRemoved(roster, id) && !leaving.some((member) => member.id === id),
  );
  const overdue = dueForRemoval(view, staying);
  if (overdue !== undefined) return marking(roster, [overdue], { goal: "gone" });
  const voteless = leaving.filter(({ id }) => !voters.includes(id));
  // One that has become necessary since the request stays in the roster, so that it can still come back and help.
  const over = voteless.filter((member) => whyNeeded(view, member) === null);
  const kept = voteless.filter((member) => !over.includes(member) && member.goal !== "gone");
  if (kept.length > 0) return marking(roster, kept, { goal: "gone" });
  // The former voters are needed until the change is settled. The next change does not wait for that: it may be the
  // one that takes the vote from a dead member.
  if (over.length > 0 && isSettled) {
    // The others still say whom they have replaced, so that whoever asked for that can see that it is done.
    const members = roster.members.filter((member) => !over.includes(member));
    return { kind: "save", roster: { ...roster, members } };
  }
  const ready = coming.filter((member) => {
    return (
      member.diskId !== undefined &&
      view.linked.includes(member.id) &&
      (view.policy === undefined || isPresent(view, member.id)) &&
      isReady(view, member)
    );
  });
  const replaced = ready.map(({ replaces }) => replaces);
  const more = [...voters, ...ready.map(({ id }) => id)].filter((id) => !replaced.includes(id));
  const left = more.filter((id) => staying.includes(id) || !voters.includes(id));
  const surplus = surplusOf(view, left);
  const unmarked = roster.members.filter(({ id, wasVoter }) => surplus.includes(id) && wasVoter !== true);
  if (unmarked.length > 0) return marking(roster, unmarked, { wasVoter: true });
  const fewer = left.filter((id) => !surplus.includes(id));
  const away = coming.filter(({ id, wasVoter }) => wasVoter && !fewer.includes(id) && !replaced.includes(id));
  // A member that was to be removed may have become necessary since.
  const next = [refilled(view, fewer, away), fewer, left, more].find(
    (set) => set.length > 0 && canWork(view, set),
  );
  if (next !== undefined && !isSame(next, voters)) return { kind: "change", voters: next };
  if (leaving.length === 0 && coming.length === 0 && staying.length === voters.length)
    return { kind: "done" };
  // Nothing waits for a member that has lost its vote because it is away.
  const unready = coming
    .filter((member) => !ready.includes(member) && member.wasVoter !== true)
    .map(({ id }) => id);
  const isHeldUp = over.length > 0 || !isSame(left, voters);
  return { kind: "wait", awaited: [...(isHeldUp ? staying.filter((id) => lags(view, id)) : []), ...unready] };
}

function marking(roster: Roster, marked: readonly Member[], mark: Partial<Member>): Step {
  const members = roster.members.map((member) => (marked.includes(member) ? { ...member, ...mark } : member));
  return { kind: "save", roster: { ...roster, members } };
}

/** Whether a voter is down, or lacks something from before the newest voters began. */
function lags(view: GoalsView, id: ReplicaId): boolean {
  return !isConnected(view, id) || (id !== view.membership.witness && view.syncedUpTo(id) < view.from - 1);
}

/** What every member understands; 0 if that has to wait for one that is not connected. */
function versionOf(view: GoalsView): number {
  const versions = view.roster.members
    .filter((member) => hasStarted(view, member))
    .map(({ id }) => (isConnected(view, id) ? view.knownVersion(id) : versionOfAbsent(view, id)));
  return Math.min(...versions, view.versionLimit ?? Number.POSITIVE_INFINITY);
}

function versionOfAbsent(view: GoalsView, id: ReplicaId): number {
  if (view.skipsAbsent !== true) return 0;
  return view.knownVersion(id) || Number.POSITIVE_INFINITY;
}

/** Others have no data yet. If their release is too old for the version, they are told so when they connect. */
function hasStarted(view: GoalsView, { id, diskId }: Member): boolean {
  return diskId !== undefined || view.voters.includes(id) || isConnected(view, id);
}

function isComing(view: GoalsView, member: Member): boolean {
  return member.goal === "voter" && !view.voters.includes(member.id) && !isLeaving(view, member);
}

function isSame(a: readonly ReplicaId[], b: readonly ReplicaId[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
