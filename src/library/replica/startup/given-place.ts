// Turns the place that other members have given a new one into the settings with which it starts.
import { type ClusterConfig, type ClusterMember, decodeGenesis } from "../../../paxos/cluster/genesis.js";
import type { Assignment } from "../../wire/newcomer.js";
import type { ReplicaConfig } from "../replica-config.js";
import { checkGenesis } from "./open-directory.js";

/** What the settings of the new member say. */
export interface Newcomer {
  readonly address: string;
  readonly name: string | undefined;
  readonly token: string;
}

export function placedAt(
  { replica, clusterId, members, genesis, isWitness }: Assignment,
  own: Newcomer,
): ReplicaConfig {
  const cluster = clusterOf(genesis, replica, members, own);
  const role = isWitness ? { witness: replica } : {};
  return { id: replica, clusterId, genesis, cluster: { ...cluster, ...role } };
}

/** `members`: as they are known. This replica may have moved since. */
export function clusterOf(
  genesis: Uint8Array,
  id: number,
  members: readonly ClusterMember[],
  { address, name, token }: Newcomer,
): ClusterConfig {
  checkGenesis(genesis);
  const { alpha, digestInterval } = decodeGenesis(genesis)!;
  const own = { ...members.find((member) => member.id === id), id, address };
  const all = [...members.filter((member) => member.id !== id), name === undefined ? own : { ...own, name }];
  // The quorum sizes are in the log. The configuration would have those that somebody wants for a new cluster.
  const quorum = "majority";
  return { token, members: all.sort((a, b) => a.id - b.id), alpha, quorum, digestInterval };
}
