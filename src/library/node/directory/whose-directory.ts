// Tells whose data a directory contains, without locking or changing it.
import { stat } from "node:fs/promises";
import { join } from "node:path";
import {
  type ClusterMember,
  clusterIdOf,
  decodeGenesis,
  defaultConfig,
  restoredConfig,
} from "../../../paxos/cluster/genesis.js";
import { DataDirectoryError, type DirectoryIdentity, readGenesis, readIdentity } from "../../wal/identity.js";
import { IDENTITY_NAME, mayHaveTakenPart } from "../../wal/open-log.js";
import { type NamedMember, numbered, ownershipRefusal } from "../../wal/ownership.js";
import { NodeDisk } from "./node-disk.js";

/** Whether a member was started or restored in the directory. */
export async function hasMember(path: string): Promise<boolean> {
  try {
    return (await stat(join(path, IDENTITY_NAME))).isFile();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR") return false;
    throw error;
  }
}

/** False if the member in the directory has certainly never taken part in a cluster. */
export function memberMayHaveTakenPart(path: string): Promise<boolean> {
  return mayHaveTakenPart(NodeDisk.forReading(path));
}

/** A member as the server's settings describe it. */
export interface Described {
  readonly name: string;
  readonly token: string;
  /** All members, sorted by name. */
  readonly members: readonly NamedMember[];
}

export interface Numbered {
  readonly replica: number;
  readonly members: readonly ClusterMember[];
  /** Whether the cluster of this member is formed, so that its data directory knows who it is. */
  readonly isFormed: boolean;
}

/** Who the described member is, according to the directory if it knows. Throws `DataDirectoryError`. */
export async function numberedIn(path: string, { name, members }: Described): Promise<Numbered> {
  const found = await identityIn(path);
  const isFormed = found !== null && found.genesis !== null;
  return { ...numbered(members, name, isFormed ? found.identity : null), isFormed };
}

/** What a data directory knows about its member. */
export interface StoredIdentity extends Pick<DirectoryIdentity, "given"> {
  readonly own: NamedMember;
  /** Those with a name, sorted by id. */
  readonly members: readonly NamedMember[];
  readonly token: string;
  readonly isFormed: boolean;
  readonly isRestored: boolean;
  /** Whether the cluster began with this member alone. */
  readonly isSoleFounder: boolean;
  /** The witness that the restore has named, if any. Only until the cluster is formed. */
  readonly witness: ClusterMember | undefined | "unknown";
}

/** Null unless the member was restored or its cluster is formed, and for version 0.1.0. Throws `DataDirectoryError`. */
export async function storedIdentityOf(path: string): Promise<StoredIdentity | null> {
  const found = await identityIn(path);
  if (found === null) return null;
  const { replica, clusterId, cluster, restored, given } = found.identity;
  const isFormed = found.genesis !== null;
  if (cluster === undefined || (!isFormed && restored === undefined)) return null;
  const { token } = cluster;
  const members = cluster.members.flatMap(({ name, ...rest }) => (name ? [{ name, ...rest }] : []));
  const own = members.find(({ id }) => id === replica);
  if (own === undefined) return null;
  // Only the cluster id says it.
  const fits = [undefined, ...members].filter((member) => {
    const config = defaultConfig(token, members, "majority", member?.id);
    return restored !== undefined && clusterIdOf(restoredConfig(config, restored.sum)) === clusterId;
  });
  const witness = fits.length === 0 ? "unknown" : fits[0];
  const founders = (found.genesis && decodeGenesis(found.genesis)?.members) ?? [];
  return {
    own,
    members,
    token,
    isFormed,
    isRestored: restored !== undefined,
    isSoleFounder: founders.length === 1 && founders[0]!.id === replica,
    witness,
    ...(given && { given }),
  };
}

/** With how many members the cluster of this directory was created; 0 if that is not known. */
export async function foundersIn(path: string): Promise<number> {
  try {
    const genesis = (await identityIn(path))?.genesis ?? null;
    return genesis === null ? 0 : (decodeGenesis(genesis)?.members.length ?? 0);
  } catch (error) {
    if (error instanceof DataDirectoryError) return 0;
    throw error;
  }
}

/** Whether a start with these settings, apart from the addresses, would accept the data as its own. */
export async function isMemberOf(path: string, described: Described): Promise<boolean> {
  const found = await identityIn(path);
  if (found === null) return false;
  const { identity, genesis } = found;
  const { replica, members } = numbered(
    described.members,
    described.name,
    genesis === null ? null : identity,
  );
  const cluster = defaultConfig(described.token, members);
  const { restored } = identity;
  const clusterId = clusterIdOf(restored === undefined ? cluster : restoredConfig(cluster, restored.sum));
  return ownershipRefusal(identity, genesis, { clusterId, replica, cluster }) === null;
}

async function identityIn(
  path: string,
): Promise<{ readonly identity: DirectoryIdentity; readonly genesis: Uint8Array | null } | null> {
  if (!(await hasMember(path))) return null;
  const disk = NodeDisk.forReading(path);
  const identity = await readIdentity(disk);
  if (identity === null) return null;
  return { identity, genesis: await readGenesis(disk, await disk.list(), identity.genesisCrc) };
}
