// Keys of the store in lmdb. Rule: within an area, lmdb's order is that of revisions.
import { StoreCorrupt } from "../kv/records/record-store.js";

export const TAG_HEAD = 0;
const TAG_RECORD = 1;
export const TAG_CHUNK = 2;
export const TAG_END = 3;
export const AREAS = 1 << 16;

/** Tag, area (2 bytes), main (7) and sub (4), in big-endian order, so that they sort by revision. */
export const KEY_BYTES = 14;
/** The key of a pack is that of a record, followed by this byte. */
const PACK = 1;

/**
 * Writes into `key`, if given. It can be reused, because lmdb copies keys before a write returns. Written byte by byte,
 * since there is a key for every record, and the methods of `Buffer` are several times slower.
 */
export function recordKey(
  area: number,
  main: number,
  sub: number,
  key: Buffer = Buffer.allocUnsafe(KEY_BYTES),
): Buffer {
  key[0] = TAG_RECORD;
  key[1] = area >>> 8;
  key[2] = area;
  const high = Math.floor(main / 2 ** 24);
  key[3] = Math.floor(high / 2 ** 24);
  key[4] = high >>> 16;
  key[5] = high >>> 8;
  key[6] = high;
  key[7] = main >>> 16;
  key[8] = main >>> 8;
  key[9] = main;
  key[10] = sub >>> 24;
  key[11] = sub >>> 16;
  key[12] = sub >>> 8;
  key[13] = sub;
  return key;
}

/** Like `recordKey`. */
export function packKey(
  area: number,
  main: number,
  sub: number,
  key: Buffer = Buffer.allocUnsafe(KEY_BYTES + 1),
): Buffer {
  key[KEY_BYTES] = PACK;
  return recordKey(area, main, sub, key);
}

export function isPackKey(key: Uint8Array): boolean {
  return key.length === KEY_BYTES + 1 && key[KEY_BYTES] === PACK;
}

/** The first key after the records of an area. */
export function areaEnd(area: number): Buffer {
  return area + 1 < AREAS ? recordKey(area + 1, 0, 0) : Buffer.of(TAG_CHUNK);
}

/** Throws `StoreCorrupt` unless it is the key of a record or a pack. */
export function checkRecordKey(key: Uint8Array): void {
  if (key.length !== KEY_BYTES && !isPackKey(key)) throw new StoreCorrupt("a record has an invalid key");
}

/** Also for packs. Uses arithmetic, because creating a view would take longer than reading the record. */
export function mainOf(key: Uint8Array): number {
  const high = key[3]! * 2 ** 24 + ((key[4]! << 16) | (key[5]! << 8) | key[6]!);
  return high * 2 ** 24 + ((key[7]! << 16) | (key[8]! << 8) | key[9]!);
}

export function subOf(key: Uint8Array): number {
  return ((key[10]! << 24) | (key[11]! << 16) | (key[12]! << 8) | key[13]!) >>> 0;
}

export function chunkKey(generation: number, number: number): Buffer {
  const key = Buffer.allocUnsafe(9);
  key[0] = TAG_CHUNK;
  key.writeUInt32BE(generation, 1);
  key.writeUInt32BE(number, 5);
  return key;
}
