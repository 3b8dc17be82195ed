// Turns a backup into a snapshot of etcd. Rule: the file gets its name only when it is complete, read back and synced
// to disk, and it replaces no other.

import { type FileHandle, open } from "node:fs/promises";
import { BadBackup } from "../../library/for-products/errors.js";
import { withPart } from "../../library/for-products/files.js";
import type { LimitValues } from "../kv/state/cluster-limits.js";
import { checkBackup, historyOf } from "./backup-file.js";
import { writeBolt } from "./bolt-writer.js";
import { etcdBucketsOf } from "./etcd-buckets.js";
import { damaged, openEtcdSnapshot } from "./etcd-snapshot.js";

export interface Extracted {
  readonly revision: number;
  readonly keys: number;
  readonly leases: number;
  readonly users: number;
  /** Of etcd's file. */
  readonly bytes: number;
  /** The most bytes that a key and its value have together. */
  readonly largestPut: number;
  /** Those that were in effect. The snapshot does not have them. */
  readonly limits: Required<LimitValues>;
}

/** If it throws, the work ends with that error. */
type Progress = (text: string, percent?: number) => void;

/** Rejects with `BadBackup`, or with the system's error, and then leaves no file. */
export async function extractSnapshot(
  backup: string,
  path: string,
  progress: Progress = () => {},
): Promise<Extracted> {
  return withPart(path, "refuse", async (part) => {
    const file = await open(part, "wx", 0o600);
    return convert(backup, part, file, progress).finally(() => file.close());
  });
}

async function convert(from: string, to: string, file: FileHandle, progress: Progress): Promise<Extracted> {
  progress("checking the backup");
  const backup = await checkBackup(from);
  if (backup.isMigrating) {
    throw new BadBackup(
      "this data is from before the cutover of a migration, so it lacks etcd's users and may lack keys: go on with that etcd, or use a backup from after the cutover",
    );
  }
  progress("reading the index");
  const history = await historyOf(backup);
  let changes = 0;
  let largestPut = 0;
  let shown = -1;
  const buckets = etcdBucketsOf(history, ({ key, value }) => {
    const percent = Math.min(99, Math.floor((100 * changes) / history.records));
    if (percent > shown) progress("writing the snapshot", percent);
    shown = percent;
    changes += 1;
    largestPut = Math.max(largestPut, key.length + value.length);
  });
  await writeBolt(file.fd, buckets);

  // The checksum needs another pass anyway, because the first pages are written last.
  progress("checking the snapshot");
  const { sum, revision, records, leases, accounts, bytes } = await openEtcdSnapshot(to);
  if (revision !== backup.revision || records < changes)
    throw damaged(to, "it lacks changes that were written to it");
  await file.writeFile(Buffer.from(sum, "hex"));
  await file.sync();
  const users = accounts.filter(({ kind }) => kind === "user").length;
  return {
    revision,
    keys: backup.keys,
    leases: leases.length,
    users,
    bytes,
    largestPut,
    limits: history.limits,
  };
}
