// etcd's alarms for this member. Those that follow a fault of the member or the quota end with their cause; only
// those that a client has raised need to be disarmed.

import { AILMENT_TEXTS } from "../../../library/for-products/errors.js";
import type { ReplicaStatus } from "../../../library/for-products/replicas.js";
import type { ScheduledBackups } from "../../../library/for-products/storage.js";
import { type AlarmMember, AlarmType } from "../../../transport/proto/gen/rpc.js";
import type { ClusterLimits } from "../../kv/state/cluster-limits.js";
import { type KvReplica, limitsOf } from "./kv-replica.js";

export type BackupStatus = Pick<ScheduledBackups, "lastAt" | "intervalMs" | "archiveAgeMs" | "alarms">;

export const WAITS_TO_VOTE =
  "this member has just started, and cannot vote until the lease of an earlier leader has ended";

/** Everything that an operator should know about, as sentences. */
export function alarmTexts(replica: KvReplica, backups: BackupStatus | undefined): string[] {
  const { alarms, waitsToVote } = replica.status();
  const own = [...alarms, ...(waitsToVote ? [WAITS_TO_VOTE] : []), ...(backups?.alarms() ?? [])];
  return [...own, ...quotaAlarms(limitsOf(replica))];
}

/** Names the voters that could not help after a failure (E9). The status shows them, but they are not alarms. */
export function ailingTexts(replica: KvReplica): string[] {
  const { ailingVoters = [] } = replica.status();
  const members = replica.members();
  return ailingVoters.map(({ id, ailment }) => {
    const name = members.find((member) => member.id === id)?.name || id;
    return `the cluster cannot count on member ${name}: ${AILMENT_TEXTS[ailment]}`;
  });
}

/** Those that follow a fault of the member. */
export function activeAlarms(
  status: Pick<ReplicaStatus, "isOutOfSpace" | "isFenced" | "rebuildingUpTo">,
): AlarmType[] {
  const alarms: AlarmType[] = [];
  if (status.isOutOfSpace) alarms.push(AlarmType.NOSPACE);
  // The state differs from the majority's, or was damaged and is still being rebuilt.
  if (status.isFenced || status.rebuildingUpTo !== 0) alarms.push(AlarmType.CORRUPT);
  return alarms;
}

/** As a sentence, if there is one. Only a full store has etcd's alarm too, with which members count as unhealthy. */
export function quotaAlarms({ isNearlyFull, isFull, isMigrating, quota }: ClusterLimits): string[] {
  if (!isNearlyFull) return [];
  // During a migration, the cluster refuses the deletions and compactions of clients.
  const freeing = isMigrating ? "compact etcd and go on with synod migrate" : "delete keys and compact";
  const advice = `${freeing}, or run: synod limits set quota-backend-bytes BYTES`;
  if (!isFull) return [`the store has reached 80 % of its quota of ${quota} bytes; ${advice}`];
  return [
    `the store has reached its quota of ${quota} bytes, so requests that add data are refused; ${advice}`,
  ];
}

export function distinctAlarms(alarms: readonly AlarmMember[]): AlarmMember[] {
  const isSame = (a: AlarmMember, b: AlarmMember): boolean =>
    a.memberID === b.memberID && a.alarm === b.alarm;
  return alarms.filter((one, at) => alarms.findIndex((other) => isSame(one, other)) === at);
}

export function alarmName(alarm: AlarmType): string {
  return Object.entries(AlarmType).find(([, known]) => known === alarm)![0];
}
