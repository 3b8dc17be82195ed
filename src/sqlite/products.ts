// The two older SQL forms, for the commands that work on stopped data directories and on backups.
import { join } from "node:path";
import { chunksOf } from "../library/for-products/files.js";
import {
  copyStateFolder,
  filesInFolder,
  firstMarked,
  type Product,
  STATE_MACHINE,
} from "../library/for-products/offline.js";
import { HELD_TABLES } from "../sql/files/held-tables.js";
import { databaseMachine } from "./create-database/machine/machine.js";
import { machineOf } from "./shared/files/held-table.js";
import { Connection } from "./shared/native/connection.js";
import {
  extractFile,
  inspectFile,
  isSqliteFile,
  offlineDriver,
  type StoredDatabase,
} from "./shared/offline.js";
import { damageIn } from "./shared/state/integrity.js";

const STORED: StoredDatabase<{ readonly slot: number }> = {
  folder: "sqlite",
  kind: "database",
  async readHead(driver, path, isDeep) {
    const damage = isDeep ? await damageIn(driver, path, new AbortController().signal) : null;
    if (damage !== null) throw new Error(damage.replaceAll("\n", " "));
    const db = new Connection(driver, path);
    try {
      const machine = machineOf(db);
      return machine && (db.rows<{ slot: number }>(`SELECT slot FROM ${HELD_TABLES[machine]}`)[0] ?? null);
    } finally {
      db.close();
    }
  },
};

export const NAMED_SQL: Product = {
  name: "synod/sqlite",
  ownsDirectory: async (dataDir) => (await ownerOfFile(dataDir)) === NAMED_SQL,
  fitsHead: isSqliteFile,
  mark: `CREATE TABLE ${HELD_TABLES.sqliteMachine} (format`,
  inspectState: (dataDir, found, isDeep) => inspectFile(STORED, dataDir, found, isDeep),
  copiesIn: async () => [],
  // Without the program, a copy is of no use, as `open` says.
  copyState: async () => NAMED_SQL,
  isReproducible: false,
  explainRefusal: STATE_MACHINE.explainRefusal,
  open: STATE_MACHINE.open,
  file: null,
  extract: extractFile,
  timeOf: STATE_MACHINE.timeOf,
  reader: STATE_MACHINE.reader,
};

export const LOGGED_SQL: Product = {
  ...NAMED_SQL,
  name: "createDatabase",
  ownsDirectory: async (dataDir) => (await ownerOfFile(dataDir)) === LOGGED_SQL,
  mark: `CREATE TABLE ${HELD_TABLES.createDatabase} (format`,
  copyState: (dataDir, folder) => copyStateFolder(STORED.folder, dataDir, folder).then(() => LOGGED_SQL),
  open: async (_, warn) => databaseMachine(offlineDriver(), warn),
  timeOf: () => undefined,
};

/** Null if there is no file. One whose schema is damaged must have an owner too, or nobody would check it. */
async function ownerOfFile(dataDir: string): Promise<Product | null> {
  const file = (await filesInFolder(STORED.folder, dataDir))?.find((name) => /^state-\d+\.db$/.test(name));
  if (file === undefined) return null;
  return (
    (await firstMarked([LOGGED_SQL, NAMED_SQL], chunksOf(join(dataDir, STORED.folder, file)))) ?? NAMED_SQL
  );
}
