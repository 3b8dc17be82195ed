// What a rewind needs to know about the key-value store.

import { createHash } from "node:crypto";
import { basename, dirname, join } from "node:path";
import { Readable } from "node:stream";
import { isForeseen } from "../../base/thrown.js";
import {
  openArchive,
  parseBackupName,
  type Reading,
  type Rewound,
  type Source,
  STORE_NAME,
  type StateForm,
  withBackupAt,
} from "../../library/for-products/storage.js";
import { KvMachine } from "../kv/machine.js";
import { backupPieces } from "../kv/persistence/backup-format.js";
import { BadSnapshot, framesOf } from "../kv/persistence/snapshot.js";
import { checkBackup } from "./backup-file.js";

/** No cluster creates so many revisions in an hour. */
const REVISIONS_PER_HOUR = 1_000_000_000;
const HOUR_MS = 3_600_000;
/** A rewound state belongs to no running cluster. The id of a restored one follows from the checksum of the file. */
const NO_CLUSTER = "0".repeat(16);

export const KV_FORM: StateForm = {
  async open(folder) {
    // Only now, because the same commands serve the libraries, which are installed without lmdb.
    const { LmdbRecordStore } = await import("../lmdb/record-store.js");
    return KvMachine.open(await LmdbRecordStore.open(join(folder, STORE_NAME)));
  },
  file: {
    piecesOf: ({ slot, bytes }, pieces) =>
      backupPieces({ clusterId: NO_CLUSTER, slot, snapshotBytes: bytes }, pieces, createHash("sha256")),
    check: checkBackup,
  },
};

/** Of the state that begins with `head`; null if that is not a key-value store. */
export async function revisionIn(head: Uint8Array): Promise<number | null> {
  try {
    for await (const frame of framesOf(Readable.from([head])))
      return frame.kind === "header" ? frame.revision : null;
  } catch (error) {
    if (!(error instanceof BadSnapshot)) throw error;
  }
  return null;
}

export function revisionAt(place: string, reading: Reading): Promise<number | null> {
  return withBackupAt(place, reading, ({ head }) => revisionIn(head));
}

/**
 * What to add to the rewound `revision`, to exceed all that the cluster can have reached within the next hour. So must
 * those of any other cluster with backups in the same place, since an earlier restore has bumped that one already.
 */
export async function safeBump(
  { reading }: Source,
  { backup, time }: Rewound,
  revision: number,
): Promise<number> {
  const limitOf = (known: number, at: number): number =>
    known + REVISIONS_PER_HOUR * (1 + Math.ceil(Math.max(0, Date.now() - at) / HOUR_MS));
  // Without a time, the state is from the log of a data directory, which is far too short for an hour's worth.
  let limit = limitOf(revision, time ?? Date.now());
  const isScheduled = backup !== null && parseBackupName(basename(backup)) !== null;
  const archive = isScheduled ? await openArchive(`${dirname(backup)}/`, reading) : null;
  if (archive === null) return limit - revision;
  for (const { name, at } of new Map(archive.backups.map((each) => [each.series, each])).values()) {
    try {
      limit = Math.max(limit, limitOf((await revisionAt(archive.placeOf(name), reading)) ?? 0, at));
    } catch (error) {
      if (!isForeseen(error)) throw error;
      reading.warn(`the bump does not allow for the revisions of ${name}: ${error.message}`);
    }
  }
  return Math.ceil((limit - revision) / REVISIONS_PER_HOUR) * REVISIONS_PER_HOUR;
}
