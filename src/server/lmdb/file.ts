// Checks a store's file before lmdb opens it, because lmdb crashes the process if the file is not its own or is too
// short. Rule: a file of another lmdb version is not damaged.
import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import { isIoError, readAgain } from "../../base/io-error.js";
import { StoreCorrupt, UnknownStoreFormat } from "../kv/records/record-store.js";

/** Both of lmdb's meta pages contain these values at these positions, in little-endian order. */
const META_MAGIC = 0xbeefc0de;
const META_MAGIC_AT = 24;
/** Version of the file format. It may change with a new version of the package. */
const META_VERSION = 2;
const META_VERSION_AT = 28;
const META_PAGE_SIZE_AT = 48;
const META_LAST_PAGE_AT = 144;
const META_BYTES = 152;
/** Possible positions of the second meta page if the first one does not say how large pages are. */
const PAGE_SIZES = [4_096, 8_192, 16_384, 32_768, 65_536];

interface Metas {
  readonly metas: readonly Buffer[];
  /** Size of the file. */
  readonly size: number;
}

/** Returns null for a new store, whose file is missing or empty. */
async function metasOf(directory: string): Promise<Metas | null> {
  const path = join(directory, "data.mdb");
  try {
    return await readAgain(() => metasIn(path));
  } catch (error) {
    // If lmdb read this part of the file, the process would crash.
    if (isIoError(error)) throw new StoreCorrupt(`${path} cannot be read (EIO)`, { cause: error });
    throw error;
  }
}

async function metasIn(path: string): Promise<Metas | null> {
  let file: FileHandle;
  try {
    file = await open(path, "r");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw error;
  }
  try {
    const found = await file.stat();
    if (!found.isFile()) throw new StoreCorrupt(`${path} is not a file`);
    const { size } = found;
    if (size === 0) return null;
    const metas = await readMetas(file);
    if (metas.every(isMeta)) return { metas, size };
    const version = otherVersionOf(metas);
    if (version !== null) {
      throw new UnknownStoreFormat(
        `the file of the store has lmdb format ${version}, but this version supports ${META_VERSION}: start a version that ` +
          "supports it",
      );
    }
  } finally {
    await file.close();
  }
  throw new StoreCorrupt(`${path} is damaged or not a store`);
}

/** Returns both meta pages, with zeros for missing parts. */
async function readMetas(file: FileHandle): Promise<readonly Buffer[]> {
  const at = async (position: number) => {
    const meta = Buffer.alloc(META_BYTES);
    await file.read(meta, 0, META_BYTES, position);
    return meta;
  };
  const first = await at(0);
  if (hasMagic(first)) return [first, await at(first.readUInt32LE(META_PAGE_SIZE_AT))];
  for (const position of PAGE_SIZES) {
    const second = await at(position);
    if (hasMagic(second)) return [first, second];
  }
  return [first];
}

function hasMagic(page: Buffer): boolean {
  return page.readUInt32LE(META_MAGIC_AT) === META_MAGIC;
}

function versionOf(page: Buffer): number {
  return page.readUInt32LE(META_VERSION_AT);
}

function isMeta(page: Buffer): boolean {
  return hasMagic(page) && versionOf(page) === META_VERSION;
}

/**
 * Returns the version if all readable pages agree on another one. If they differ, a bit of one has flipped: returns
 * null.
 */
function otherVersionOf(metas: readonly Buffer[]): number | null {
  const [version, ...others] = new Set(metas.filter(hasMagic).map(versionOf));
  return version === undefined || version === META_VERSION || others.length > 0 ? null : version;
}

/** Returns the length of the file, which is 0 for a new store. Throws `StoreCorrupt` or `UnknownStoreFormat`. */
export async function assertIsLmdb(directory: string): Promise<number> {
  return (await metasOf(directory))?.size ?? 0;
}

/** Whether the file is shorter than its number of pages requires. Reading a missing page would crash the process. */
export async function isCutShort(directory: string): Promise<boolean> {
  const found = await metasOf(directory);
  if (found === null) return false;
  const pageBytes = found.metas[0]!.readUInt32LE(META_PAGE_SIZE_AT);
  return found.metas.some(
    (meta) => (Number(meta.readBigUInt64LE(META_LAST_PAGE_AT)) + 1) * pageBytes > found.size,
  );
}
