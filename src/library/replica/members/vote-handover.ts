// The rules for a cluster that knows its size, as with discovery (G8, G9). A voter that is away makes every quorum
// harder to reach. So while there are more voters than the size, it gives up its vote if that is what keeps the cluster
// as tolerant as its size promises.

import type { Member } from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { membershipAfter, spareVoters } from "../../../paxos/terms/membership.js";
import type { Words } from "../../faults/sentence.js";
import type { Disk } from "../../wal/disk.js";
import { type GoalsView, isConnected, type SizeRule } from "./goals.js";

/** Changes the members in place of an operator. */
export interface MembershipPolicy extends SizeRule {
  /** Why this replica must not say that it is ready; null if it may. */
  readonly unreadyReason: Words | null;
  /** Why it must answer no call; null if it may. */
  readonly refusal: Words | null;
  /** Why it must not begin to take part, although its cluster is formed; null if it may, or has begun (G13). */
  readonly holdReason: Words | null;
  readonly alarms: readonly Words[];
  /** Whether another member may be able to take over the vote of this one. */
  readonly hasSpare: boolean;
  /** Reads what it has stored in the data directory. `onFailed` gets a later error of the disk. */
  open(disk: Disk, onFailed: (error: Error) => void): Promise<void>;
  /** Before an orderly stop. Resolves when the others can do without its vote, or after a few seconds. */
  resign(): Promise<void>;
  stop(): void;
}

/** Whether the member is connected, and has not said that it is about to stop. */
export function isPresent(view: GoalsView, id: ReplicaId): boolean {
  const isStopping = view.roster.members.some((member) => member.id === id && member.isStopping);
  return isConnected(view, id) && !isStopping;
}

/** Whether `voters` would survive fewer failures now than a healthy cluster of the size does. */
export function lacksTolerance(view: GoalsView, voters: readonly ReplicaId[]): boolean {
  const healthy = voters.slice(0, view.policy?.size);
  const promised = spareVoters(membershipAfter(view.membership, healthy), healthy);
  return toleranceOf(view, voters) < promised;
}

function toleranceOf(view: GoalsView, voters: readonly ReplicaId[]): number {
  const present = voters.filter((id) => isPresent(view, id));
  return spareVoters(membershipAfter(view.membership, voters), present);
}

/** When voters leave, those that are `away` are no surplus any more. They vote again if that costs no tolerance. */
export function refilled(
  view: GoalsView,
  voters: readonly ReplicaId[],
  away: readonly Member[],
): readonly ReplicaId[] {
  const vacant = Math.min(view.policy?.size ?? 0, view.voters.length) - voters.length;
  if (vacant <= 0 || voters.length === 0) return voters;
  const more = [...voters, ...away.slice(0, vacant).map(({ id }) => id)];
  return toleranceOf(view, more) >= Math.max(0, toleranceOf(view, voters)) ? more : voters;
}

/** Those of `voters` that are to lose their votes: first those that are down, then those that are stopping. */
export function surplusOf(view: GoalsView, voters: readonly ReplicaId[]): ReplicaId[] {
  const surplus = voters.length - (view.policy?.size ?? voters.length);
  if (surplus <= 0 || !lacksTolerance(view, voters)) return [];
  const absent = voters.filter((id) => !isPresent(view, id));
  return absent.sort((a, b) => Number(isConnected(view, a)) - Number(isConnected(view, b))).slice(0, surplus);
}

/** A member that has stayed away too long. A voter goes only when another has come, so the cluster keeps its size. */
export function dueForRemoval(view: GoalsView, voters: readonly ReplicaId[]): Member | undefined {
  const { roster, policy } = view;
  return roster.members.find(({ id, goal }) => {
    if (goal === "gone" || isConnected(view, id) || !policy?.overdue.some((one) => one.id === id))
      return false;
    return !voters.includes(id) || voters.length > policy.size;
  });
}
