// The scheduled backups of a member: snapshots with a trailer, which another thread verifies.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import {
  type BackupFormat,
  type BackupOwner,
  type BackupPlan,
  BackupSeries,
  NodeMedium,
} from "../../library/for-products/storage.js";
import { backupPieces } from "../kv/persistence/backup-format.js";
import type { Backup } from "./backup-file.js";

export function backupDirectory(
  plan: BackupPlan,
  owner: BackupOwner,
  warn: (text: string) => void,
): BackupSeries {
  const piecesOf: BackupFormat["piecesOf"] = ({ slot, bytes, lentPieces }) =>
    backupPieces(
      { clusterId: owner.clusterId, slot, snapshotBytes: bytes },
      lentPieces,
      createHash("sha256"),
    );
  return new BackupSeries(plan, owner, new NodeMedium(plan, owner, { piecesOf, check: checkInThread }), warn);
}

async function checkInThread(path: string, signal: AbortSignal): Promise<Pick<Backup, "revision" | "bytes">> {
  const thread = new Worker(new URL("./check-thread.js", import.meta.url), {
    execArgv: [],
    workerData: path,
  });
  try {
    const [{ revision, bytes }] = (await once(thread, "message", { signal })) as [Backup];
    return { revision, bytes };
  } finally {
    await thread.terminate();
  }
}
