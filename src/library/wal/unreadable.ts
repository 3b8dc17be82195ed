// Reads files that have unreadable sectors (EIO). Unreadable data counts as damaged, never as absent. Callers that can
// continue after a gap are told where it is. All others get only the bytes before it, so they never mistake the data
// for complete.
import { isIoError, READ_TRIES } from "../../base/io-error.js";
import type { Disk, DiskFile } from "./disk.js";
import { SECTOR } from "./record-codec.js";

/**
 * If reading a whole file fails, it is read in chunks of this size. If a chunk fails too, it is read sector by sector.
 */
const CHUNK = 128 * SECTOR;
/**
 * Replaces unreadable bytes. It is not zero, which would mean that nothing was written there. It is also not the first
 * byte of any record, file or batch trailer, since those are the only things recognized without a checksum.
 */
const FILL = 0xe5;

/** The unit in which current disks and file systems store data. */
const BLOCK = 4096;

/** Bytes of a file that cannot be read. */
export interface Hole {
  readonly from: number;
  readonly to: number;
}

/** The readable content of a file. Its holes are filled with bytes that were never written there. */
export interface Around {
  readonly bytes: Uint8Array;
  readonly holes: readonly Hole[];
}

/** Returns null if the operation fails with EIO. Other errors are thrown with the name of the file. */
async function tried<T>(name: string, read: () => Promise<T>): Promise<T | null> {
  try {
    return await read();
  } catch (error) {
    if (isIoError(error)) return null;
    const { message } = error as Error;
    if (message.includes(name)) throw error;
    throw Object.assign(new Error(`${name}: ${message}`, { cause: error }), {
      code: (error as { code?: unknown }).code,
    });
  }
}

/** The bytes of one sector or a part of it; null if it is unreadable. */
async function sectorOf(file: DiskFile, from: number, length: number): Promise<Uint8Array | null> {
  for (let left = READ_TRIES; left > 0; left -= 1) {
    const bytes = await tried(file.name, () => file.read(from, length));
    if (bytes !== null) return bytes;
  }
  return null;
}

/** The end of the sector that contains `at`, but no further than `end`. */
function endOfSector(at: number, end: number): number {
  return Math.min(end, at - (at % SECTOR) + SECTOR);
}

/**
 * Returns up to `length` bytes from `position`: fewer at the end of the file, or before an unreadable sector. May use
 * `into`, which has that length.
 */
export async function readPart(
  file: DiskFile,
  position: number,
  length: number,
  into?: Uint8Array,
): Promise<Uint8Array> {
  const whole = await tried(file.name, () => file.read(position, length, into));
  if (whole !== null) return whole;
  const end = Math.min(position + length, await file.size());
  const bytes = into ?? new Uint8Array(Math.max(0, end - position));
  let at = position;
  while (at < end) {
    const part = await sectorOf(file, at, endOfSector(at, end) - at);
    if (part === null || part.length === 0) break;
    bytes.set(part, at - position);
    at += part.length;
  }
  return bytes.subarray(0, at - position);
}

/** Reads a whole file and reports which parts are unreadable. */
export async function readAround(disk: Disk, name: string): Promise<Around> {
  const whole = await tried(name, () => disk.read(name));
  if (whole !== null) return { bytes: whole, holes: [] };
  const file = await disk.open(name, false);
  try {
    const bytes = new Uint8Array(await file.size());
    const holes: Hole[] = [];
    for (let from = 0; from < bytes.length; from += CHUNK) {
      const chunk = bytes.subarray(from, from + CHUNK);
      const found = await tried(name, () => file.read(from, chunk.length));
      if (found !== null) chunk.set(found);
      else await readSectors(file, bytes, from, from + chunk.length, holes);
    }
    return { bytes, holes };
  } finally {
    await file.close();
  }
}

async function readSectors(
  file: DiskFile,
  bytes: Uint8Array,
  from: number,
  end: number,
  holes: Hole[],
): Promise<void> {
  for (let at = from; at < end; at += SECTOR) {
    const to = endOfSector(at, end);
    const sector = await sectorOf(file, at, to - at);
    if (sector !== null) {
      bytes.set(sector, at);
      continue;
    }
    bytes.fill(FILL, at, to);
    holes.push({ from: at, to });
  }
}

/**
 * A disk that loses a sector may return zeros for its neighbours. Returns whether that may have happened at `at`: the
 * next sector or another one in the same block is unreadable.
 */
export function isBesideHole(holes: readonly Hole[], at: number): boolean {
  const block = at - (at % BLOCK);
  return holes.some(({ from, to }) => from === at + SECTOR || (from < block + BLOCK && to > block));
}

/** Reads a file that is useless unless complete; null if any part is unreadable. */
export async function readIntact(disk: Disk, name: string): Promise<Uint8Array | null> {
  const { bytes, holes } = await readAround(disk, name);
  return holes.length === 0 ? bytes : null;
}
