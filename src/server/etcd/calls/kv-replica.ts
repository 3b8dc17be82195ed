// The replica of a member, as etcd's API knows it.
import type { EmbeddedParts } from "../../../library/api/embed.js";
import type { Replica } from "../../../library/replica/replica.js";
import type { ClusterLimits } from "../../kv/state/cluster-limits.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../../kv/state/commands.js";

export interface KvReplica extends Replica<KvCommand, KvResult, KvQuery, KvAnswer>, EmbeddedParts {
  /** As far as this replica has executed the log. Only for reading. */
  limits(): ClusterLimits;
}
