// Opens the key-value store of a data directory. A damaged one is set aside and replaced by an empty one, which is
// filled from the log and the peers (D5). Rule: nothing is abandoned that only the damaged store contains, and no
// damage stops every start, even if it crashes the process.
import { readdir, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { DataDirectoryError, StateCorrupt } from "../../library/for-products/errors.js";
import { renameFile, syncDirectory } from "../../library/for-products/files.js";
import { compactedUpToOf, NodeDisk, STORE_NAME } from "../../library/for-products/storage.js";
import { KvMachine } from "../kv/machine.js";
import { decodeHead } from "../kv/persistence/head.js";
import { StoreCorrupt } from "../kv/records/record-store.js";
import { STORE_SIZES, type StoreSizes } from "../kv/sizes.js";
import { spareAddressSpace } from "./address-space.js";
import { isCutShort } from "./file.js";
import type { Allocate } from "./growth.js";
import { LmdbRecordStore } from "./record-store.js";
import { checkInChild } from "./store-check.js";
import { removeCopy } from "./store-file.js";
import { StoreMark } from "./store-mark.js";
import type { StoreWatch } from "./store-watch.js";

/** How many damaged stores are kept for inspection. */
const KEPT = 2;
/** After this many consecutive processes died soon after opening the store, it is checked. */
const SUSPICIOUS_DEATHS = 2;

export interface KvOpening {
  /** There are no peers that could have what the log lacks. */
  readonly isAlone: boolean;
  readonly sizes?: Partial<StoreSizes>;
  readonly allocate?: Allocate | undefined;
  readonly deallocate?: Allocate | undefined;
  /** Called with the duration of each commit. */
  readonly onCommitted?: (ms: number) => void;
  /** Tells the operator something, as a sentence. */
  tell(fault: string): void;
}

/**
 * The caller must have locked `dataDir`. Rejects with `DataDirectoryError` if a damaged store cannot be rebuilt, and
 * with `UnknownStoreFormat` if the store is intact but belongs to another version.
 */
export async function openKv(dataDir: string, options: KvOpening): Promise<KvMachine> {
  const directory = join(dataDir, STORE_NAME);
  await assertIsDirectory(directory);
  if (options.isAlone) await assertReachesBack(dataDir);
  const mark = await StoreMark.read(directory);
  const damage = await damageKnown(directory, mark);
  if (damage === null) {
    try {
      return await openOnce(directory, mark, options);
    } catch (error) {
      if (!(error instanceof StateCorrupt)) throw error;
      await replace(directory, mark, error.message, options);
    }
  } else {
    await replace(directory, mark, damage, options);
  }
  return openOnce(directory, await StoreMark.read(directory), options);
}

async function assertIsDirectory(path: string): Promise<void> {
  const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return null;
    throw error;
  });
  if (found === null || found.isDirectory()) return;
  throw new DataDirectoryError(
    `${path} is not a directory: move it away and start again, which creates a new store`,
  );
}

/**
 * Called before an empty store is created. If slots are missing from the log, it could never be filled, and would only
 * get in the way.
 */
async function assertReachesBack(dataDir: string): Promise<void> {
  const { size } = await stat(join(dataDir, STORE_NAME, "data.mdb")).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return { size: 0 };
    throw error;
  });
  if (size > 0) return;
  const compactedUpTo = await compactedUpToOf(NodeDisk.forReading(dataDir));
  if (compactedUpTo === 0) return;
  throw new DataDirectoryError(
    `the store in ${dataDir} is missing, and it cannot be rebuilt: slots 1-${compactedUpTo} have been removed from the log, ` +
      "and this member has no peers; restore the whole data directory from a backup (nothing was changed)",
  );
}

/** Returns what is wrong with the store, if that can be determined without opening it in this process. */
async function damageKnown(directory: string, mark: StoreMark): Promise<string | null> {
  const { found } = mark;
  if (found?.state === "condemned") return found.reason;
  try {
    const hasKilled = found !== null && (found.state === "opening" || found.deaths >= SUSPICIOUS_DEATHS);
    return hasKilled || mark.diedInScrub || (await isCutShort(directory))
      ? await checkInChild(directory)
      : null;
  } catch (error) {
    if (error instanceof StoreCorrupt) return error.message;
    throw error;
  }
}

async function openOnce(directory: string, mark: StoreMark, options: KvOpening): Promise<KvMachine> {
  // First, because it may have filled the disk.
  await removeCopy(directory);
  await mark.opening();
  let records: LmdbRecordStore | null = null;
  try {
    const watch: StoreWatch = {
      condemn: (reason) => mark.condemn(reason),
      closed: () => mark.closed(),
      risks: (isInProgress) => mark.risks(isInProgress),
      committed: (ms) => options.onCommitted?.(ms),
    };
    const room = { allocate: options.allocate, deallocate: options.deallocate, spareAddressSpace };
    records = await LmdbRecordStore.open(directory, watch, decodeHead, room, {
      ...STORE_SIZES,
      ...options.sizes,
    });
    const machine = await KvMachine.open(records, options.sizes);
    await mark.opened();
    return machine;
  } catch (error) {
    await records?.close();
    await mark.closed();
    throw error;
  }
}

async function replace(
  directory: string,
  mark: StoreMark,
  damage: string,
  options: KvOpening,
): Promise<void> {
  const { isAlone, tell } = options;
  const dataDir = dirname(directory);
  const compactedUpTo = isAlone ? await compactedUpToOf(NodeDisk.forReading(dataDir)) : 0;
  if (compactedUpTo > 0) {
    await mark.restore();
    throw new DataDirectoryError(
      `${directory} is damaged (${damage}), and it cannot be rebuilt: slots 1-${compactedUpTo} have been removed from the ` +
        "log, and this member has no peers; restore the whole data directory from a backup (nothing was changed)",
    );
  }
  const name = await setAside(directory);
  const source = isAlone ? "its log" : "its log and the other members";
  tell(
    `the store was damaged (${damage}): it has been set aside as ${name}, and this member rebuilds it from ${source}`,
  );
}

/** Resolves when this is durable, and removes older ones. */
async function setAside(directory: string): Promise<string> {
  const dataDir = dirname(directory);
  const prefix = `${basename(directory)}.damaged-`;
  const numbers = (await readdir(dataDir))
    .filter((name) => name.startsWith(prefix) && /^\d+$/.test(name.slice(prefix.length)))
    .map((name) => Number(name.slice(prefix.length)))
    .sort((a, b) => a - b);
  const number = (numbers.at(-1) ?? 0) + 1;
  await renameFile(directory, join(dataDir, `${prefix}${number}`));
  await syncDirectory(dataDir);
  for (const old of [...numbers, number].slice(0, -KEPT)) {
    await rm(join(dataDir, `${prefix}${old}`), { recursive: true });
  }
  return `${prefix}${number}`;
}
