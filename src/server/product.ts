// The etcd server, for the commands that work on stopped data directories and on backups.

import { createHash } from "node:crypto";
import { rename } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { DataDirectoryError } from "../library/for-products/errors.js";
import type { Product } from "../library/for-products/offline.js";
import { hasState, NodeDisk, readIdentity, STORE_NAME } from "../library/for-products/storage.js";
import { checkBackup } from "./backup/backup-file.js";
import { describeKvCommand } from "./backup/command-text.js";
import { extractSnapshot } from "./backup/extract-snapshot.js";
import { hasStore, inspectStore } from "./inspect/inspect-store.js";
import { KvMachine } from "./kv/machine.js";
import { backupPieces } from "./kv/persistence/backup-format.js";
import { BadSnapshot, framesOf } from "./kv/persistence/snapshot.js";
import { UnknownStoreFormat } from "./kv/records/record-store.js";
import { checkInChild } from "./lmdb/store-check.js";
import { withStoreCopy } from "./lmdb/store-copy.js";
import { StoreMark } from "./lmdb/store-mark.js";
import { messageForOperator } from "./wording.js";

/** A rewound state belongs to no running cluster. The id of a restored one follows from the checksum of the file. */
const NO_CLUSTER = "0".repeat(16);
const USE_ANOTHER = "use that of another member, or an earlier backup";
const NO_STORE =
  "it has no state of a key-value store. If it is of a database or of objects, use synod snapshot save --data-dir. " +
  "If it is of your own state machine, start that program, and save the pieces of snapshot(), which needs no majority. " +
  "Otherwise use the directory of another member, or a backup";

export const SERVER = {
  name: "server",
  ownsDirectory: hasStore,
  fitsHead: async (head) => (await revisionIn(head)) !== null,
  mark: "",
  inspectState: inspectStore,
  copiesIn: async () => [],
  async copyState(dataDir, folder) {
    const { clusterId, isWitness } = (await readIdentity(NodeDisk.forReading(dataDir))) ?? {};
    if (isWitness === true)
      throw unusable(dataDir, `this member is a witness, which has no data; ${USE_ANOTHER}`);
    if (clusterId === undefined || !(await hasState(dataDir))) throw unusable(dataDir, NO_STORE);
    await withStoreCopy(dataDir, async (copy) => {
      await checkStore(dataDir, copy);
      await rename(copy!, join(folder, STORE_NAME));
    });
    return { open, file: backupFileOf(clusterId) };
  },
  isReproducible: true,
  explainRefusal: (cause) => `${messageForOperator(cause)}; ${USE_ANOTHER}`,
  open,
  file: backupFileOf(NO_CLUSTER),
  extract: extractSnapshot,
  timeOf: () => undefined,
  reader: () => (command) => {
    const changes = describeKvCommand(command);
    return changes === null ? null : { bytes: command.length, changes };
  },
} satisfies Product;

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

async function open(folder: string): Promise<KvMachine> {
  // Only now, because the same commands serve the libraries, which are installed without lmdb.
  const { LmdbRecordStore } = await import("./lmdb/record-store.js");
  return KvMachine.open(await LmdbRecordStore.open(join(folder, STORE_NAME)));
}

function backupFileOf(clusterId: string): Product["file"] {
  return {
    piecesOf: ({ slot, bytes }, pieces) =>
      backupPieces({ clusterId, slot, snapshotBytes: bytes }, pieces, createHash("sha256")),
    check: checkBackup,
  };
}

function unusable(path: string, explanation: string): DataDirectoryError {
  return new DataDirectoryError(`cannot use the data directory ${path}: ${explanation}`);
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
    if (damage !== null) throw unusable(path, `the store is damaged (${damage}); ${USE_ANOTHER}`);
  } catch (error) {
    throw error instanceof UnknownStoreFormat ? new DataDirectoryError(error.message) : error;
  }
}
