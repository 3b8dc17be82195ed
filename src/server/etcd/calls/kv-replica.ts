// The replica of a member, as etcd's API knows it.
import { assert } from "../../../base/assert.js";
import type { Replica } from "../../../library/for-products/replicas.js";
import { KvMachine } from "../../kv/machine.js";
import type { ClusterLimits } from "../../kv/state/cluster-limits.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../../kv/state/commands.js";

export type KvReplica = Replica<KvCommand, KvResult, KvQuery, KvAnswer>;

/** As far as the replica has executed the log. Only for reading. */
export function limitsOf({ machine }: KvReplica): ClusterLimits {
  assert(machine instanceof KvMachine, "a member that serves the API has a store");
  return machine.limits;
}
