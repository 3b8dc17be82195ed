// Objects in one shard and in several, for the commands that work on stopped data directories and on backups.
import { DataDirectoryError } from "../../library/for-products/errors.js";
import { type Product, STATE_MACHINE } from "../../library/for-products/offline.js";
import { extractFile, inspectFile, isSqliteFile, offlineDriver } from "../../sqlite/shared/offline.js";
import { machineWithoutProgram } from "../object-machine.js";
import { copyFoldersOf, formOf, STORED_OBJECTS } from "./copies.js";

export const OBJECTS: Product = {
  name: "synod/objects",
  ownsDirectory: async (dataDir) => (await formOf(dataDir)) === "one shard",
  fitsHead: isSqliteFile,
  mark: "CREATE TABLE head (",
  inspectState: (dataDir, found, isDeep) => inspectFile(STORED_OBJECTS, dataDir, found, isDeep),
  copiesIn: async () => [],
  // `saveStopped` takes the directories of all nodes, so that the backup can say what it may lack.
  async copyState(dataDir) {
    throw new DataDirectoryError(
      `cannot use the data directory ${dataDir}: it has objects, so save a backup first, with synod snapshot save --data-dir`,
    );
  },
  isReproducible: false,
  explainRefusal: STATE_MACHINE.explainRefusal,
  open: async () => machineWithoutProgram(offlineDriver()),
  file: null,
  extract: extractFile,
  timeOf: STATE_MACHINE.timeOf,
  reader: STATE_MACHINE.reader,
};

/** The directory itself is the node's part in the placement group. Its backups are like those of one shard. */
export const SHARDED_OBJECTS: Product = {
  ...OBJECTS,
  ownsDirectory: async (dataDir) => (await formOf(dataDir)) === "shards",
  fitsHead: async () => false,
  inspectState: null,
  copiesIn: copyFoldersOf,
};
