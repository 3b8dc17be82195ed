// What the command line knows about the backups and logs of each product. The library's rewinding knows none of them.

import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { latin1OfBytes } from "../../base/latin1.js";
import { commitReader, timeOfEntry } from "../../database/blocks/changes/commit-list.js";
import { pagesFolder } from "../../database/blocks/files/node-disk.js";
import { SNAPSHOT_MARK } from "../../database/replica/pages/state/snapshot-format.js";
import { timeOfStamped } from "../../library/machine/command-format.js";
import type { Chunks } from "../../library/node/backup/destination.js";
import { chunksOf } from "../../library/node/backup/local-files.js";
import { STORE_NAME } from "../../library/node/directory/whole-directory.js";
import { peekInto } from "../../library/node/directory/whose-directory.js";
import type { BackupStream } from "../../library/node/rewind/backup-stream.js";
import type { TimeOfCommand } from "../../library/node/rewind/directory-log.js";
import type { StateForm } from "../../library/node/rewind/rewinding.js";
import type { StoredForm } from "../../library/node/rewind/save-survivor.js";
import { machineWithoutProgram } from "../../objects/object-machine.js";
import { formOf } from "../../objects/offline/copies.js";
import { describeKvCommand } from "../../server/backup/command-text.js";
import { KV_FORM, revisionIn } from "../../server/backup/rewound-store.js";
import { databaseMachine } from "../../sqlite/create-database/machine/machine.js";
import { HELD_TABLES } from "../../sqlite/shared/files/held-table.js";
import { CommandFailed } from "../failures.js";
import { sqliteDriver } from "../offline/objects-directory.js";

/** One command in a log, as `snapshot history` shows it. */
export interface Commit {
  readonly bytes: number;
  /** What it has changed, as far as the log says. It may have text from users. */
  readonly changes: string;
}

export interface Product extends StateForm {
  readonly name: string;
  readonly timeOf: TimeOfCommand;
  /** Returns a function that gets the commands of a log in their order. That gives null for one that is no commit. */
  reader(): (command: Uint8Array) => Commit | null;
}

export const SERVER: Product = {
  name: "server",
  ...KV_FORM,
  timeOf: () => undefined,
  reader: () => (command) => {
    const changes = describeKvCommand(command);
    return changes === null ? null : { bytes: command.length, changes };
  },
};

const DATABASE: Product = {
  name: "synod/database",
  open: async () => (await import("../../database/replica/pages/node-machine.js")).pageMachineWithoutEngine(),
  timeOf: timeOfEntry,
  reader: commitReader,
};

const PROGRAM: Product = {
  name: "state machine",
  open: () =>
    Promise.reject(
      new CommandFailed(
        'only its own program can replay this state machine\'s log: call rewind from "synod" with your ' +
          "machine, as Synod's docs/undo.md shows. To save its last state, start the program, and save the " +
          "pieces of snapshot(), which needs no majority",
      ),
    ),
  timeOf: timeOfStamped,
  reader: () => (command) => ({ bytes: command.length, changes: "" }),
};

const OBJECTS: Product = {
  ...PROGRAM,
  name: "synod/objects",
  open: async () => machineWithoutProgram(sqliteDriver()),
};

const NAMED_SQL: Product = { ...PROGRAM, name: "synod/sqlite" };

const LOGGED_SQL: Product = {
  ...PROGRAM,
  name: "createDatabase",
  timeOf: () => undefined,
  open: async (_, warn) => databaseMachine(sqliteDriver(), warn),
};

/** Three products save an SQLite file. Each has a table that the others lack. */
const BY_TABLE: readonly (readonly [definition: string, product: Product])[] = [
  [`CREATE TABLE ${HELD_TABLES.createDatabase} (format`, LOGGED_SQL],
  [`CREATE TABLE ${HELD_TABLES.sqliteMachine} (format`, NAMED_SQL],
  ["CREATE TABLE head (", OBJECTS],
];

/** It may read the state, so the backup must be opened again for anything else. */
export async function productOfBackup({ head, state }: BackupStream): Promise<Product> {
  const text = latin1OfBytes(head);
  if (text.startsWith(SNAPSHOT_MARK)) return DATABASE;
  if (text.startsWith("SQLite format 3\0")) return productOfSqlite(state);
  return (await revisionIn(head)) === null ? PROGRAM : SERVER;
}

/** The schema is at the start of the file, unless an imported database had filled that. */
async function productOfSqlite(file: Chunks): Promise<Product> {
  let text = "";
  for await (const chunk of file) {
    text = text.slice(-100) + latin1OfBytes(chunk);
    const found = BY_TABLE.find(([definition]) => text.includes(definition));
    if (found !== undefined) return found[1];
  }
  return PROGRAM;
}

/** By the folder in which it keeps its state. */
export async function productOfDirectory(dataDir: string): Promise<Product> {
  if ((await peekInto(dataDir))?.identity?.isWitness === true)
    throw new CommandFailed(
      `${dataDir} belongs to a witness, which has no data: use the directory of another member`,
    );
  const ofObjects = await formOf(dataDir);
  if (ofObjects === "shards")
    throw new CommandFailed(
      `${dataDir} has several shards, whose logs cannot be rewound to a single point in time: restore a backup instead`,
    );
  if (ofObjects !== null) return OBJECTS;
  return (await sqlProductOf(dataDir)) ?? (existsSync(join(dataDir, STORE_NAME)) ? SERVER : PROGRAM);
}

/** Null unless the directory has the state of an SQL form. */
export async function sqlProductOf(dataDir: string): Promise<(Product & StoredForm) | null> {
  if (existsSync(pagesFolder(dataDir))) return { ...DATABASE, stateFolder: pagesFolder };
  const stateFolder = (parent: string): string => join(parent, "sqlite");
  const folder = stateFolder(dataDir);
  const file = (existsSync(folder) ? await readdir(folder) : []).find((name) => /^state-\d+\.db$/.test(name));
  return file === undefined
    ? null
    : { ...(await productOfSqlite(chunksOf(join(folder, file)))), stateFolder };
}
