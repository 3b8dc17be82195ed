// The next step towards the goals in the roster. It depends on nothing but the present state, so whoever leads goes on
// where the last leader stopped.

import type { Member, Roster } from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { canCommit, type GoalsView, isConnected, isReady } from "./goals.js";

export type Step =
  | { readonly kind: "save"; readonly roster: Roster }
  | { readonly kind: "change"; readonly voters: readonly ReplicaId[] }
  /** Something has to happen first: a member has to connect or to catch up. */
  | { readonly kind: "wait" }
  | { readonly kind: "done" };

export function nextStep(view: GoalsView): Step {
  const { roster, voters, isSettled } = view;
  const version = versionOf(view);
  if (version > roster.version) return { kind: "save", roster: { ...roster, version } };
  const leaving = roster.members.filter((member) => isLeaving(view, member));
  const coming = roster.members.filter((member) => isComing(view, member));
  if (leaving.length === 0 && coming.length === 0) return { kind: "done" };
  // The former voters are needed until then.
  if (!isSettled) return { kind: "wait" };
  const over = leaving.filter(({ id }) => !voters.includes(id));
  if (over.length > 0) {
    // The others still say whom they have replaced, so that whoever asked for that can see that it is done.
    const members = roster.members.filter((member) => !over.includes(member));
    return { kind: "save", roster: { ...roster, members } };
  }
  const ready = coming.filter((member) => {
    return member.diskId !== undefined && view.linked.includes(member.id) && isReady(view, member);
  });
  const replaced = ready.map(({ replaces }) => replaces);
  const more = [...voters, ...ready.map(({ id }) => id)].filter((id) => !replaced.includes(id));
  const left = more.filter((id) => !leaving.some((member) => member.id === id));
  // A member that was to be removed may have become necessary since.
  const next = [left, more].find((set) => set.length > 0 && canCommit(view, set));
  if (next === undefined || isSame(next, voters)) return { kind: "wait" };
  return { kind: "change", voters: next };
}

/** What every member understands; 0 if one of them is not connected. */
function versionOf(view: GoalsView): number {
  const versions = view.roster.members
    .filter((member) => hasStarted(view, member))
    .map(({ id }) => (isConnected(view, id) ? view.knownVersion(id) : 0));
  return Math.min(...versions);
}

/** Others have no data yet. If their release is too old for the version, they are told so when they connect. */
function hasStarted(view: GoalsView, { id, diskId }: Member): boolean {
  return diskId !== undefined || view.voters.includes(id) || isConnected(view, id);
}

function isLeaving({ roster, voters }: GoalsView, { id, goal }: Member): boolean {
  if (goal === "gone") return true;
  return roster.members.some(({ id: other, replaces }) => replaces === id && voters.includes(other));
}

function isComing(view: GoalsView, member: Member): boolean {
  return member.goal === "voter" && !view.voters.includes(member.id) && !isLeaving(view, member);
}

function isSame(a: readonly ReplicaId[], b: readonly ReplicaId[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
