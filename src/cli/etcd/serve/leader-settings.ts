// Settings for the leader's lease and this member's priority.
import type { LeaderLease } from "../../../library/replica/members/leader-settings.js";
import { UsageError } from "../../failures.js";
import { driftOf, leaseMsOf, priorityOf } from "../../format/leader-values.js";
import type { Settings } from "./settings.js";

/** As options of the replica. What is missing was not given. */
export interface LeaderPlan {
  readonly leaderLease?: LeaderLease;
  readonly priority?: number;
}

export function planLeader(settings: Settings): LeaderPlan {
  const lease = settings.get("leader-lease");
  const drift = settings.get("leader-lease-drift");
  const priority = settings.get("leader-priority");
  if (drift !== undefined && lease === undefined) {
    throw new UsageError(`${drift.source} has no effect without --leader-lease: add that, or remove it`);
  }
  const bound = drift && { drift: driftOf(drift.text, drift.source) };
  return {
    ...(lease && { leaderLease: { ms: leaseMsOf(lease.text, lease.source), ...bound } }),
    ...(priority && { priority: priorityOf(priority.text, priority.source) }),
  };
}
