// CRC-32 (IEEE 802.3, as in zlib), eight bytes at a time. It detects damaged data and incomplete writes, but does not
// protect against an attacker. Long inputs go to native code where available, because every value is checked several
// times on its way. Source: Kounavis and Berry, "A systematic approach to building high performance software-based CRC
// generators".

type NativeCrc32 = (bytes: Uint8Array, seed: number) => number;

interface Platform {
  readonly process?: { getBuiltinModule?(name: "node:zlib"): { crc32?: NativeCrc32 } | undefined };
}

const zlib = (globalThis as Platform).process?.getBuiltinModule?.("node:zlib")?.crc32;
let fastest = zlib;
/** For shorter inputs, these calls cost more than they save. */
const ZLIB_FROM = 256;
const FASTEST_FROM = 512;

/** Gives the whole process a faster implementation than zlib's for long inputs. */
export function useForLongInputs(implementation: NativeCrc32): void {
  fastest = implementation;
}

const POLYNOMIAL = 0xedb88320;
/** Eight tables of 256 entries. Table k has the effect of a byte that is followed by k more bytes. */
const TABLE = makeTable();

function makeTable(): Int32Array {
  const table = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte += 1) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit += 1) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    table[byte] = crc;
  }
  for (let at = 256; at < table.length; at += 1) {
    const before = table[at - 256]!;
    table[at] = (before >>> 8) ^ table[before & 0xff]!;
  }
  return table;
}

/**
 * The checksum of `bytes` between `from` and `to`, as an unsigned 32-bit number. `seed` is the checksum of the bytes
 * before.
 */
export function crc32(bytes: Uint8Array, seed = 0, from = 0, to = bytes.length): number {
  const native = to - from >= FASTEST_FROM ? fastest : to - from >= ZLIB_FROM ? zlib : undefined;
  if (native !== undefined) return native(bytes.subarray(from, to), seed);
  let crc = ~seed;
  let at = from;
  for (const end = to - 7; at < end; at += 8) {
    crc ^= bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    crc =
      TABLE[1792 + (crc & 0xff)]! ^
      TABLE[1536 + ((crc >>> 8) & 0xff)]! ^
      TABLE[1280 + ((crc >>> 16) & 0xff)]! ^
      TABLE[1024 + (crc >>> 24)]! ^
      TABLE[768 + bytes[at + 4]!]! ^
      TABLE[512 + bytes[at + 5]!]! ^
      TABLE[256 + bytes[at + 6]!]! ^
      TABLE[bytes[at + 7]!]!;
  }
  for (; at < to; at += 1) crc = (crc >>> 8) ^ TABLE[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc >>> 0;
}

/** The four bytes, as a little-endian number, that turn the checksum `before` into `wanted` when they are appended. */
export function endingOfCrc32(before: number, wanted: number): number {
  let crc = ~wanted;
  for (let bit = 0; bit < 32; bit += 1) crc = crc < 0 ? ((crc ^ POLYNOMIAL) << 1) | 1 : crc << 1;
  return (crc ^ ~before) >>> 0;
}
