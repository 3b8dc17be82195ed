// etcd's alarms for this member. They cannot be raised or disarmed: each follows a fault of the member and ends with
// it.
import { AlarmType } from "../../../transport/proto/gen/rpc.js";
import type { KvReplicaStatus } from "./kv-replica.js";

export function activeAlarms(
  status: Pick<KvReplicaStatus, "isOutOfSpace" | "isFenced" | "rebuildingUpTo">,
): AlarmType[] {
  const alarms: AlarmType[] = [];
  if (status.isOutOfSpace) alarms.push(AlarmType.NOSPACE);
  // The state differs from the majority's, or was damaged and is still being rebuilt.
  if (status.isFenced || status.rebuildingUpTo !== 0) alarms.push(AlarmType.CORRUPT);
  return alarms;
}

export function alarmName(alarm: AlarmType): string {
  return Object.entries(AlarmType).find(([, known]) => known === alarm)![0];
}
