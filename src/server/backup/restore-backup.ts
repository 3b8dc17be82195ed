// Creates the data directory of a new cluster's member from a backup. Rules: members that start with different states
// never form a cluster, because the cluster id includes the backup's checksum and the bump.

import { createHash } from "node:crypto";
import { resolve } from "node:path";
import { BadBackup } from "../../library/for-products/errors.js";
import { createRestored, type RestoredFrom, restoredSumOf } from "../../library/for-products/offline.js";
import {
  type ClusterMember,
  clusterIdOf,
  defaultConfig,
  restoredConfig,
} from "../../paxos/cluster/genesis.js";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { KvMachine } from "../kv/machine.js";
import { MAX_IMPORTED_REVISION } from "../kv/requests/migration.js";
import { checkSource, isEtcdMemberFile, type RestoreSource, type SourceOptions } from "./restore-source.js";

export interface RestoreOptions extends SourceOptions {
  /** The path or URL of the backup, if `file` is a temporary copy. */
  readonly place?: string | undefined;
  readonly dataDir: string;
  readonly token: string;
  readonly members: readonly ClusterMember[];
  readonly replica: ReplicaId;
  /** The member that gets no data, but only votes. */
  readonly witness?: ReplicaId | undefined;
  /** Added to the last revision of the file, where the history is then compacted. Default: 0, which does neither. */
  readonly bumpRevision?: number | undefined;
  /** A directory that was restored with the same file, revision and bump is left as it is, instead of being refused. */
  readonly skipsIfRestored?: boolean | undefined;
}

/** Rejects with `BadBackup` or `DataDirectoryError`. Then the directory contains nothing from the backup. */
export async function restoreBackup(
  options: RestoreOptions,
): Promise<{ readonly backup: RestoreSource; readonly clusterId: string; readonly isSkipped: boolean }> {
  const backup = await checkSource(options);
  if (backup.etcd?.hasHash === false && !options.skipsHashCheck && !isEtcdMemberFile(backup.path)) {
    throw new BadBackup(
      `${backup.path} has no checksum at its end: if it is a copy of etcd's member/snap/db, add --skip-hash-check`,
    );
  }
  const { witness, replica } = options;
  const cluster = defaultConfig(options.token, options.members, "majority", witness);
  const source = { ...sourceOf(backup, options.bumpRevision ?? 0), place: options.place ?? options.file };
  // The backup's checksum covers the id of its cluster, so the new id differs even with the same token and members.
  const clusterId = clusterIdOf(restoredConfig(cluster, source.sum));
  const path = resolve(options.dataDir);
  if (options.skipsIfRestored && (await restoredSumOf(path)) === source.sum)
    return { backup, clusterId, isSkipped: true };
  const owner = { clusterId, replica, cluster: { token: options.token, members: cluster.members } };
  const build = (folder: string, meta: Uint8Array): Promise<void> => buildStore(folder, backup, source, meta);
  await createRestored(path, source, owner, witness === replica ? null : build);
  return { backup, clusterId, isSkipped: false };
}

function sourceOf({ path, sum, lastRevision: revision, slot }: RestoreSource, by: number): RestoredFrom {
  if (by === 0) return { slot, sum };
  const most = Math.max(0, MAX_IMPORTED_REVISION - revision);
  if (by > most) {
    throw new BadBackup(`${path} is at revision ${revision}, so --bump-revision can be at most ${most}`);
  }
  return { slot, sum: createHash("sha256").update(`${sum}+${by}`).digest("hex"), bumped: { by, sum } };
}

async function buildStore(
  folder: string,
  backup: RestoreSource,
  { slot, bumped }: RestoredFrom,
  meta: Uint8Array,
): Promise<void> {
  // Only now, because the same commands serve the libraries, which are installed without lmdb.
  const { LmdbRecordStore } = await import("../lmdb/record-store.js");
  const machine = await KvMachine.open(await LmdbRecordStore.open(folder));
  try {
    await backup.fill(machine, () => machine.commit(slot, meta));
    machine.forgetLeaders();
    if (bumped !== undefined) machine.bumpRevision(backup.lastRevision - backup.revision + bumped.by);
    await machine.commit(slot, meta);
  } finally {
    await machine.close();
  }
}
