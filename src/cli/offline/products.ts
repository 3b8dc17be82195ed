// The one list of products, for all commands that work on stopped data directories and on backups.
import { statSync } from "node:fs";
import { DATABASE } from "../../database/product.js";
import type { Wording } from "../../library/faults/wording.js";
import { peekInto } from "../../library/node/directory/whose-directory.js";
import type { BackupStream } from "../../library/node/rewind/backup-stream.js";
import { inspectDirectory } from "../../library/offline/inspect-directory.js";
import type { Inspection } from "../../library/offline/inspection.js";
import { firstMarked, type Product, STATE_MACHINE } from "../../library/offline/product.js";
import type { IdentityFile } from "../../library/wal/identity.js";
import { OBJECTS, SHARDED_OBJECTS } from "../../objects/offline/products.js";
import { SERVER } from "../../server/product.js";
import { NO_NAMES, serverWording } from "../../server/wording.js";
import { LOGGED_SQL, NAMED_SQL } from "../../sqlite/products.js";
import { extractFile } from "../../sqlite/shared/offline.js";
import { VOLUME } from "../../volume/product.js";
import { CommandFailed } from "../failures.js";

export const OWN_MACHINE: Product = {
  ...STATE_MACHINE,
  // It may also be a witness, or a member that has lost its store. The server's refusal covers all three.
  copyState: SERVER.copyState,
  // A program's own state machine may save an SQLite file too.
  extract: extractFile,
};

/**
 * Whatever none of them owns is of `OWN_MACHINE`. The database comes last, because a volume is one too, and because
 * opening it by mistake leaves its empty files in the directory of another product.
 */
export const PRODUCTS: readonly Product[] = [
  SERVER,
  OBJECTS,
  SHARDED_OBJECTS,
  LOGGED_SQL,
  NAMED_SQL,
  VOLUME,
  DATABASE,
];

/** What is no directory is reported when it is opened. */
export async function productOfDirectory(dataDir: string): Promise<Product> {
  if (statSync(dataDir, { throwIfNoEntry: false })?.isDirectory() !== true) return OWN_MACHINE;
  for (const product of PRODUCTS) if (await product.ownsDirectory(dataDir)) return product;
  return OWN_MACHINE;
}

/** For a command that reads the log of a data directory. */
export async function productOfLog(dataDir: string): Promise<Product> {
  if ((await peekInto(dataDir))?.identity?.isWitness === true)
    throw new CommandFailed(
      `${dataDir} belongs to a witness, which has no data: use the directory of another member`,
    );
  const product = await productOfDirectory(dataDir);
  if (product !== SHARDED_OBJECTS) return product;
  throw new CommandFailed(
    `${dataDir} has several shards, whose logs cannot be rewound to a single point in time: restore a backup instead`,
  );
}

/** It may read the state, so the backup must be opened again for anything else. */
export async function productOfBackup({ head, state }: BackupStream): Promise<Product> {
  const fitting: Product[] = [];
  for (const product of PRODUCTS) if (await product.fitsHead(head)) fitting.push(product);
  return (fitting.length === 0 ? null : await firstMarked(fitting, state)) ?? OWN_MACHINE;
}

export function inspectAnyDirectory(dataDir: string, isDeep: boolean): Promise<Inspection> {
  return inspectDirectory(dataDir, { productOf: productOfDirectory, wordingOf, isDeep });
}

/** The members of a server have names; those of a program may have none. */
function wordingOf(identity: IdentityFile | null): Wording {
  const named = (id: number | undefined) => identity?.cluster?.members.find((one) => one.id === id)?.name;
  const own = named(identity?.replica);
  if (own === undefined) return { ...serverWording(), noun: "replica" };
  return serverWording({ ...NO_NAMES, own, nameOf: (id) => named(id) ?? String(id) });
}
