// Decides whether a data directory belongs to the member described by the settings. Replica id and token never change,
// but a member may come back with another address or another name, and others may have been added or removed. If both
// name and address have changed, it looks like someone else's directory, as when two volumes were swapped.

import {
  type ClusterConfig,
  type ClusterMember,
  decodeGenesis,
  restoredToken,
} from "../../paxos/cluster/genesis.js";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { REPLICA, say, type Words } from "../faults/sentence.js";
import { plainToken } from "../wire/shard-option.js";

/** A cluster as described by the settings. */
export type KnownCluster = Pick<ClusterConfig, "token" | "members">;

/** What a directory says about itself. */
export interface Claim {
  /** 16 hex digits. */
  readonly clusterId: string;
  readonly replica: ReplicaId;
  readonly restored?: { readonly sum: string };
  /** The token of the last start, and the members as last known. Version 0.1.0 did not save it. */
  readonly cluster?: KnownCluster;
}

export interface Owner {
  /** The cluster id that a new directory would get with these settings. It depends on the addresses. */
  readonly clusterId: string;
  readonly replica: ReplicaId;
  /** If this is missing, the cluster ids must be equal. */
  readonly cluster?: ClusterConfig;
}

/**
 * Why the directory does not belong to `owner`, as a sentence; null if it does. `genesis` is null if there is none yet.
 */
export function ownershipRefusal(claim: Claim, genesis: Uint8Array | null, owner: Owner): Words | null {
  if (claim.clusterId !== owner.clusterId) {
    const difference = differenceOf(claim, genesis, owner);
    if (difference !== null)
      return say`this data directory belongs to cluster ${claim.clusterId}, ${difference}`;
  }
  if (claim.replica === owner.replica) return null;
  const theirs = whoIs(claim);
  const given = whoIs(owner);
  return say`this data directory belongs to ${theirs}, not to ${given}: give each ${REPLICA} its own`;
}

/** The same for discovery, whose settings have only a name and a token. Only a restore changes the token. */
export function mixUpOf(claim: Claim, name: string | undefined, token: string): Words | null {
  const { cluster, restored } = claim;
  if (cluster === undefined) return null;
  if (cluster.token !== token && restored === undefined) {
    const [theirs, ours] = [cluster.token, token].map((text) => JSON.stringify(text));
    return `this data directory has the cluster token ${theirs}, not ${ours}: correct the token or the directory`;
  }
  const own = ownNameIn(claim) ?? name;
  if (own === name || !cluster.members.some((member) => member.name === name)) return null;
  return say`this data directory belongs to ${REPLICA} ${String(own)}, not to ${REPLICA} ${String(name)}: give each ${REPLICA} its own`;
}

export function ownNameIn(claim: Pick<Claim, "replica" | "cluster"> | null): string | undefined {
  return claim?.cluster?.members.find(({ id }) => id === claim.replica)?.name;
}

export function foundersOf(genesis: Uint8Array): ReplicaId[] {
  return decodeGenesis(genesis)?.members.map(({ id }) => id) ?? [];
}

function whoIs(claim: Claim): Words {
  return say`${REPLICA} ${ownNameIn(claim) ?? claim.replica}`;
}

/**
 * The server's settings only name the members: these are their ids as a directory knows them. `own` is one of `given`.
 * Members that only the settings know are left out, because the others will tell their ids. If the directory is another
 * member's, `replica` is not its replica.
 */
export function numbered(
  given: readonly ClusterMember[],
  own: ClusterMember,
  known: Pick<Claim, "replica" | "cluster"> | null,
): { readonly replica: ReplicaId; readonly members: readonly ClusterMember[] } {
  if (known?.cluster === undefined) return { replica: own.id, members: given };
  const all = known.cluster.members;
  const named = (name: string | undefined) => given.find((member) => member.name === name);
  const isOurs = (named(ownNameIn(known)) ?? own) === own;
  const replica = isOurs
    ? known.replica
    : (all.find(({ name }) => name === own.name)?.id ?? Math.max(...all.map(({ id }) => id)) + 1);
  const others = all
    .filter(({ id, name }) => id !== replica && name !== own.name)
    .map((member) => ({ ...member, ...named(member.name), id: member.id }))
    // This member has replaced another one, which is not there any more.
    .filter(({ address }) => address !== own.address)
    // So has a later one at the address of another.
    .filter(({ id, address }, _, list) => !list.some((one) => one.address === address && one.id > id));
  return { replica, members: [...others, { ...own, id: replica }].sort((a, b) => a.id - b.id) };
}

const WAY_OUT = say`or start this ${REPLICA} with its own data directory`;

/** Describes what differs apart from addresses, and what to do; null if nothing does. */
function differenceOf(claim: Claim, genesis: Uint8Array | null, owner: Owner): Words | null {
  const { cluster: given } = owner;
  const known = given === undefined ? null : boundTo(claim, genesis, given);
  if (given === undefined || known === null) {
    return say`but the configured members and token are those of cluster ${owner.clusterId}: correct them, ${WAY_OUT}`;
  }
  // A member that joined may have been started with any token. The start has its own check of what a product adds.
  if (plainToken(known.token) !== plainToken(given.token) && claim.cluster?.token !== given.token) {
    const [theirs, ours] = [known.token, given.token].map((token) => JSON.stringify(token));
    return say`whose token is ${theirs!}, not ${ours!}: correct it, ${WAY_OUT}`;
  }
  const ours = idsOf(given.members);
  const mayHaveChanged = genesis !== null && claim.cluster !== undefined;
  if (known.ids !== ours && !mayHaveChanged) {
    const then = namesOf(claim.cluster?.members) ?? known.ids;
    const now = namesOf(given.members) ?? ours;
    return say`which consists of ${then}, not of ${now}: correct the members, ${WAY_OUT}`;
  }
  for (const now of given.members) {
    const then = claim.cluster?.members.find(({ id }) => id === now.id);
    if (then === undefined || !isAnother(then, now)) continue;
    return (
      `which has ${then.name} at ${then.address}, not ${now.name} at ${now.address}: correct the members ` +
      "or the directory; to change both name and address, change one, start, and then change the other"
    );
  }
  return null;
}

function isAnother(then: ClusterMember, now: ClusterMember): boolean {
  if (then.name === undefined || now.name === undefined) return false;
  return then.name !== now.name && then.address !== now.address;
}

/** The token and replica ids of the directory's cluster; null if they are unknown or other settings differ. */
function boundTo(
  { restored, cluster }: Claim,
  genesis: Uint8Array | null,
  given: ClusterConfig,
): { readonly token: string; readonly ids: string } | null {
  const formed = genesis === null ? null : decodeGenesis(genesis);
  if (formed === null)
    return cluster === undefined ? null : { token: cluster.token, ids: idsOf(cluster.members) };
  // Once the cluster is formed, the quorum sizes are in its log, and the settings have no effect.
  const { alpha, digestInterval } = formed;
  if (alpha !== given.alpha || digestInterval !== given.digestInterval) return null;
  const origin = restored === undefined ? "" : restoredToken("", restored.sum);
  return { token: formed.token.slice(0, formed.token.length - origin.length), ids: idsOf(formed.members) };
}

/** Null unless all have names. */
function namesOf(members: readonly ClusterMember[] | undefined): string | null {
  return members?.every(({ name }) => name) === true ? members.map(({ name }) => name).join(", ") : null;
}

function idsOf(members: readonly { readonly id: ReplicaId }[]): string {
  return `${members.length === 1 ? "member" : "members"} ${members.map(({ id }) => id).join(", ")}`;
}
