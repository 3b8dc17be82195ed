// Backs up a stopped member from its data directory, for when a majority of the members is lost for good. Everything
// that the member has accepted is executed first. Rules: nothing in the directory changes, and the same directory
// always gives the same backup, so that members can be restored from either.

import { createHash } from "node:crypto";
import { join, resolve } from "node:path";
import { isNoSpace } from "../../base/no-space.js";
import { DataDirectoryError } from "../../library/for-products/errors.js";
import { NodeClock, withTemporaryFile } from "../../library/for-products/files.js";
import {
  assertHasReplica,
  assertWhole,
  executeSurviving,
  hasState,
  lockForReading,
  NodeDisk,
  readFence,
  readIdentity,
  SnapshotFiles,
  type SnapshotInfo,
  STORE_NAME,
  SurvivingLog,
} from "../../library/for-products/storage.js";
import type { Slot } from "../../paxos/terms/ballot.js";
import { KvMachine } from "../kv/machine.js";
import { backupPieces } from "../kv/persistence/backup-format.js";
import { UnknownStoreFormat } from "../kv/records/record-store.js";
import { checkInChild } from "../lmdb/store-check.js";
import { notCopied, withStoreCopy } from "../lmdb/store-copy.js";
import { StoreMark } from "../lmdb/store-mark.js";
import { messageForOperator } from "../wording.js";
import { writeBackup } from "./write-backup.js";

const PIECE_BYTES = 1 << 20;

export interface MemberBackup {
  /** The backup has the state after this slot. */
  readonly slot: Slot;
  /** The member knew that everything up to this slot was chosen. */
  readonly chosenUpTo: Slot;
}

/** Writes the backup to `file`. Rejects with `DataDirectoryError` if the directory cannot be used. */
export async function backUpMember(dataDir: string, file: string): Promise<MemberBackup> {
  const path = resolve(dataDir);
  const lock = await lockForReading(path);
  try {
    const disk = NodeDisk.forReading(path);
    await assertHasReplica(path);
    await assertWhole(path, disk);
    const { clusterId, isWitness } = (await readIdentity(disk)) ?? {};
    if (isWitness === true) throw unusable(path, "this member is a witness, which has no data");
    if (clusterId === undefined || !(await hasState(path)))
      throw new DataDirectoryError(
        `cannot use the data directory ${path}: it has no state of a key-value store. If it is of a database or of objects, use synod snapshot save --data-dir. ` +
          "If it is of your own state machine, start that program, and save the pieces of snapshot(), which needs no majority. " +
          "Otherwise use the directory of another member, or a backup",
      );
    if ((await readFence(disk)) !== null)
      throw unusable(path, "its state differs from that of the other members");
    return await withStoreCopy(path, async (scratch) => {
      await checkStore(path, scratch);
      return backUp(path, disk, scratch!, clusterId, file);
    });
  } finally {
    await lock.release();
  }
}

/** Calls `use` with a temporary backup file. */
export function withMemberBackup<T>(
  dataDir: string,
  use: (file: string, backup: MemberBackup) => Promise<T>,
): Promise<T> {
  return withTemporaryFile(async (file) => use(file, await backUpMember(dataDir, file)));
}

function unusable(path: string, reason: string): DataDirectoryError {
  return new DataDirectoryError(
    `cannot use the data directory ${path}: ${reason}; use that of another member, or an earlier backup`,
  );
}

/** `copy`: of the store; null if the disk cannot read all of it. */
async function checkStore(path: string, copy: string | null): Promise<void> {
  const { found } = await StoreMark.read(join(path, STORE_NAME));
  try {
    const damage =
      found?.state === "condemned"
        ? found.reason
        : copy === null
          ? "the disk cannot read all of it (EIO)"
          : await checkInChild(copy);
    if (damage !== null) throw unusable(path, `the store is damaged (${damage})`);
  } catch (error) {
    throw error instanceof UnknownStoreFormat ? new DataDirectoryError(error.message) : error;
  }
}

async function backUp(
  path: string,
  disk: NodeDisk,
  scratch: string,
  clusterId: string,
  file: string,
): Promise<MemberBackup> {
  const files = await SnapshotFiles.open(NodeDisk.in(scratch));
  const { chosenUpTo, info } = await writeSnapshot(path, disk, scratch, files).catch((error) => {
    throw isNoSpace(error) ? notCopied(error) : error;
  });
  const trailer = { clusterId, slot: info.slot, snapshotBytes: info.bytes };
  const pieces = backupPieces(trailer, files.pieces(info, PIECE_BYTES, true), createHash("sha256"));
  await writeBackup(file, async (write) => {
    for await (const piece of pieces) await write(piece);
  });
  return { slot: info.slot, chosenUpTo };
}

async function writeSnapshot(
  path: string,
  disk: NodeDisk,
  scratch: string,
  files: SnapshotFiles,
): Promise<{ readonly chosenUpTo: Slot; readonly info: SnapshotInfo }> {
  const clock = new NodeClock();
  // Only now, because the same commands serve the libraries, which are installed without lmdb.
  const { LmdbRecordStore } = await import("../lmdb/record-store.js");
  const machine = await KvMachine.open(await LmdbRecordStore.open(scratch));
  try {
    const log = await SurvivingLog.open(disk, machine.held().slot, clock);
    try {
      const { slot, meta } = await executeSurviving(machine, log, clock);
      if (slot === 0) throw new DataDirectoryError("it has no state");
      const info = await files.write(slot, meta, machine.snapshot());
      return { chosenUpTo: log.chosenUpTo, info };
    } finally {
      await log.close();
    }
  } catch (error) {
    throw error instanceof DataDirectoryError ? unusable(path, messageForOperator(error)) : error;
  } finally {
    await machine.close();
  }
}
