// Decides who a replica is, from its settings, its data directory and what its peers reply.
// docs/etcd-server/starting.md has the outcomes as a table. Rule: a directory that has taken part in a cluster keeps
// its id, whatever anybody says.

import { bytesEqual } from "../../../base/bytes.js";
import {
  type ClusterConfig,
  clusterIdOf,
  defaultConfig,
  restoredConfig,
} from "../../../paxos/cluster/genesis.js";
import type { QuorumRule } from "../../../paxos/terms/quorum-sizes.js";
import { advice, errorOf, REPLICA, say, type Words } from "../../faults/sentence.js";
import { MachineMismatch } from "../../machine/machine.js";
import { DataDirectoryError, directoryError } from "../../wal/data-directory-error.js";
import {
  assertOwner,
  checkGenesis,
  type IdentityFile,
  type NewOwner,
  type StoredIdentity,
} from "../../wal/identity.js";
import {
  type KnownCluster,
  mixUpOf,
  numbered,
  type Owner,
  ownershipRefusal,
  ownNameIn,
} from "../../wal/ownership.js";
import type { Assignment } from "../../wire/newcomer.js";
import { CORRECT_SHARDS, type ShardOption, shardsDifference, tokenIn } from "../../wire/shard-option.js";
import { Unavailable } from "../calls/errors.js";
import type { ReplicaConfig } from "../replica-config.js";

/** What a replica that asks for its id says about itself. */
export interface Applicant extends ShardOption {
  readonly name?: string | undefined;
  readonly address: string;
}

interface Discovering extends Applicant {
  readonly size: number;
  readonly quorum: QuorumRule;
  readonly witness: string | undefined;
}

export type StartSettings =
  | ({ readonly kind: "numbered"; readonly shards?: number | undefined } & ReplicaConfig)
  /** The server knows members by name, so its ids count only in a new cluster. `joins`: unless it has taken part. */
  | ({ readonly kind: "named"; readonly joins: boolean } & ReplicaConfig)
  | ({ readonly kind: "join" } & Applicant)
  | ({ readonly kind: "discover" } & Discovering);

export interface Directory extends StoredIdentity {
  /** It was restored, or may have voted or learned something. Otherwise it is as good as an empty one. */
  readonly hasTakenPart: boolean;
  /** The path of a member's data directly above or below it; null if there is none. */
  readonly nested: string | null;
}

/** What one round of asking the peers amounts to. */
export type Replies =
  /** `pledge`: the cluster is not founded yet, and this replica is the next one to commit itself to it (G6). */
  | { readonly kind: "assigned" | "pledge"; readonly assignment: Assignment }
  /** The last two come when the time for joining is up. `refused`: by a cluster that is formed. */
  | { readonly kind: "wait" | "refused" | "unanswered"; readonly reason: Words };

export interface Decision {
  /** Null: ask the peers, and decide again. */
  readonly config: ReplicaConfig | null;
  /** To be saved in the directory first. */
  readonly newOwner?: NewOwner;
}

/** `replies` is null until the peers were asked. Throws `DataDirectoryError` or `Unavailable` to refuse the start. */
export function decide(settings: StartSettings, directory: Directory, replies: Replies | null): Decision {
  const { identity, genesis, hasTakenPart } = directory;
  assertSameShards(settings, directory);
  switch (settings.kind) {
    case "numbered":
      return listed({ id: settings.id, cluster: settings.cluster, clusterId: settings.clusterId }, directory);
    case "named": {
      if (!settings.joins) assertNotHalfJoined(settings, directory);
      if (!settings.joins || hasTakenPart) return listed(renumbered(settings, directory), directory);
      const { members, token } = settings.cluster;
      return joining({ ...members.find(({ id }) => id === settings.id)!, token }, directory, replies);
    }
    case "join":
      if (hasTakenPart && genesis !== null) return { config: resumed(settings, identity!, genesis) };
      return joining(settings, directory, replies);
    case "discover": {
      if (hasTakenPart) return { config: rediscovered(settings, identity!, genesis) };
      const { config, ...rest } = joining(settings, directory, replies);
      return { ...rest, config: config && { ...config, isFormed: true } };
    }
  }
}

/** A directory that has neither a genesis nor a restored state may have been started with a wrong option (H13). */
function assertSameShards(settings: StartSettings, { identity, genesis }: Directory): void {
  const restoredToken = identity?.restored === undefined ? undefined : identity.cluster?.token;
  const token = genesis === null ? restoredToken : tokenIn(genesis);
  if (token === undefined) return;
  const own = "cluster" in settings ? { ...settings, token: settings.cluster.token } : settings;
  const difference = shardsDifference({ token }, own);
  if (difference !== null)
    throw new DataDirectoryError(
      `this data directory belongs to a cluster with ${difference}: ${CORRECT_SHARDS}`,
    );
}

/** A member that took the place of its lost disk has saved its new id, but stopped before it had the genesis. */
export class JoinInterrupted extends DataDirectoryError {
  /** Of the other members, as the cluster has named them. */
  readonly addresses: readonly string[];

  constructor(addresses: readonly string[]) {
    super(
      "this process was interrupted while it joined its cluster: start it again as a member of an existing cluster",
    );
    this.addresses = addresses;
  }
}

/** The settings are those of the lost disk, so only the identity knows where the cluster is. */
function assertNotHalfJoined(
  { id, cluster }: ReplicaConfig,
  { identity, genesis, hasTakenPart }: Directory,
): void {
  if (genesis !== null || hasTakenPart || identity?.cluster === undefined || identity.replica === id) return;
  const { members } = identity.cluster;
  const name = cluster.members.find((member) => member.id === id)?.name;
  const others = members.filter((member) => member.name !== name);
  // In a new cluster, the ids count from 1, and no name has two of them.
  const isOfFounder =
    others.length === members.length - 1 && members.every((member) => member.id <= members.length);
  if (name === ownNameIn(identity) && !isOfFounder)
    throw new JoinInterrupted(others.map(({ address }) => address));
}

function listed(config: ReplicaConfig, directory: Directory): Decision {
  // Discovery gives a directory an identity with the id 0 while it searches.
  if (!directory.identity?.replica) assertNotNested(directory);
  assertOwner(directory, ownerOf(config, directory));
  return { config };
}

function joining(own: Applicant, directory: Directory, replies: Replies | null): Decision {
  if (replies === null || replies.kind === "wait") return { config: null };
  const { identity, genesis, hasTakenPart } = directory;
  if ("reason" in replies) {
    if (replies.kind === "unanswered" && genesis !== null)
      return { config: resumed(own, identity!, genesis) };
    throw errorOf(Unavailable, "cannot join the cluster: ", replies.reason);
  }
  const { assignment } = replies;
  const difference = shardsDifference({ token: tokenIn(assignment.genesis), shards: assignment.shards }, own);
  if (difference !== null) throw new MachineMismatch(`the cluster has ${difference}: ${CORRECT_SHARDS}`);
  const config = { ...configOf(own, assignment), genesis: assignment.genesis };
  const newOwner = { ...assignment, cluster: config.cluster };
  if (replies.kind === "pledge") {
    assertNotNested(directory);
    return { config: null, newOwner };
  }
  if (identity !== null && !hasTakenPart && !isSaved(assignment, identity, genesis))
    return { config, newOwner };
  assertOwner(directory, ownerOf(config, directory));
  return { config };
}

/** Saving it again would take a pledge back for a moment. */
function isSaved(assignment: Assignment, identity: IdentityFile, genesis: Uint8Array | null): boolean {
  const isSame = identity.clusterId === assignment.clusterId && identity.replica === assignment.replica;
  return isSame && identity.genesisCrc !== 0 && bytesEqual(genesis!, assignment.genesis);
}

/** The path is probably off by one level, and a new cluster would look as if all data were lost. */
function assertNotNested({ nested }: Directory): void {
  if (nested === null) return;
  throw directoryError(
    say`this data directory has no data, but ${nested} has that of a ${REPLICA}: to continue with it, make that the data directory; `,
    say`to create an empty cluster, use a directory that is not directly above or below it; to add this ${REPLICA} to a cluster, ${advice("joinCluster")}`,
  );
}

/** The server's settings, with the ids and the witness that the directory knows. */
function renumbered({ id, cluster }: ReplicaConfig, stored: StoredIdentity): ReplicaConfig {
  const { identity, genesis } = stored;
  if (genesis !== null) {
    const { replica, members } = numbered(cluster.members, cluster.members[id - 1]!, identity);
    return { id: replica, cluster: defaultConfig(cluster.token, members) };
  }
  if (identity?.restored === undefined || identity.cluster === undefined) return { id, cluster };
  // Only the cluster id says which witness the restore has named.
  const { token, members } = identity.cluster;
  const { witness } =
    [undefined, ...members]
      .map((member) => defaultConfig(token, members, "majority", member?.id))
      .find((config) => clusterIdOf(withBackup(config, stored)) === identity.clusterId) ?? cluster;
  return { id, cluster: defaultConfig(cluster.token, cluster.members, cluster.quorum, witness) };
}

/** Whether the server would start with these settings and this directory. */
export function accepts(
  { id, token, members }: KnownCluster & { id: number },
  stored: StoredIdentity,
): boolean {
  const owner = ownerOf(renumbered({ id, cluster: defaultConfig(token, members) }, stored), stored);
  return stored.identity !== null && ownershipRefusal(stored.identity, stored.genesis, owner) === null;
}

function rediscovered(own: Discovering, identity: IdentityFile, genesis: Uint8Array | null): ReplicaConfig {
  const refusal = mixUpOf(identity, own.name, own.token);
  if (refusal !== null) throw directoryError(refusal);
  const config = resumed(own, identity, genesis);
  const { members } = config.cluster;
  if (members.length !== own.size) return config;
  // These count only at the first start after a restore.
  const witness = members.find(({ name }) => name !== undefined && name === own.witness)?.id;
  return { ...config, cluster: defaultConfig(own.token, members, own.quorum, witness) };
}

function resumed(own: Applicant, identity: IdentityFile, genesis: Uint8Array | null): ReplicaConfig {
  return configOf(own, { ...identity, members: identity.cluster?.members ?? [], genesis, isWitness: false });
}

/** The name and address in the settings are newer than those that are `known`. The quorum sizes are in the log. */
function configOf(
  { name, address, token }: Applicant,
  known: Omit<Assignment, "genesis"> & Pick<StoredIdentity, "genesis">,
): ReplicaConfig {
  const { replica: id, clusterId, members, genesis, isWitness } = known;
  const own = {
    ...members.find((member) => member.id === id),
    id,
    address,
    ...(name !== undefined && { name }),
  };
  const others = members.filter((member) => member.id !== id);
  const cluster = defaultConfig(token, [...others, own], "majority", isWitness ? id : undefined);
  const { alpha, digestInterval } = genesis === null ? cluster : checkGenesis(genesis);
  return { id, clusterId, isUnlisted: true, cluster: { ...cluster, alpha, digestInterval } };
}

export function ownerOf({ id, cluster, clusterId }: ReplicaConfig, stored: StoredIdentity): Owner {
  return { replica: id, cluster, clusterId: clusterId ?? clusterIdOf(withBackup(cluster, stored)) };
}

/** The configuration of a restored cluster includes the backup that it was made from. */
export function withBackup(cluster: ClusterConfig, { identity }: StoredIdentity): ClusterConfig {
  return identity?.restored === undefined ? cluster : restoredConfig(cluster, identity.restored.sum);
}
