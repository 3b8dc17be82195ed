// Refuses what the quota or an alarm does not allow, as etcd does: without space whatever may add a key or a lease, and
// under the alarm CORRUPT, or during a migration, every command of a client.
import {
  AlarmType,
  type PutRequest,
  type RequestOp,
  type TxnRequest,
} from "../../../transport/proto/gen/rpc.js";
import { CHANGE_BYTES, type ClusterLimits, LEASE_BYTES } from "../state/cluster-limits.js";
import type { KvCommand, KvRefusal } from "../state/commands.js";

export function refusalByLimits(limits: ClusterLimits, command: KvCommand): KvRefusal | null {
  if (!limits.areUsed) return null;
  if (limits.isMigrating && ("request" in command || command.kind === "sessionWrite")) return "migrating";
  if (!("request" in command)) return null;
  if (limits.isRaised(AlarmType.CORRUPT)) return "corrupt";
  const bytes = mostBytesOf(command);
  return bytes === 0 || limits.hasRoomFor(bytes) ? null : "noSpace";
}

function mostBytesOf(command: KvCommand): number {
  if (command.kind === "put") return bytesOfPut(command.request);
  if (command.kind === "txn") return bytesOfTxn(command.request);
  return command.kind === "leaseGrant" ? LEASE_BYTES : 0;
}

function bytesOfPut({ key, value }: PutRequest): number {
  return CHANGE_BYTES + key.length + value.length;
}

/** Of its larger branch, whichever runs. */
function bytesOfTxn({ success, failure }: TxnRequest): number {
  return Math.max(bytesOfBranch(success), bytesOfBranch(failure));
}

function bytesOfBranch(ops: readonly RequestOp[]): number {
  let bytes = 0;
  for (const { requestPut, requestTxn } of ops) {
    if (requestPut !== undefined) bytes += bytesOfPut(requestPut);
    else if (requestTxn !== undefined) bytes += bytesOfTxn(requestTxn);
  }
  return bytes;
}
