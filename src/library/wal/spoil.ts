// Ensures that a batch with unreadable sectors is never mistaken for an intact one. The bytes that replace unreadable
// ones are publicly known, so a client could craft a value whose checksum matches them.
import { crc32 } from "../../base/crc32.js";
import { type BatchHeader, isListIntact, listEntry, valuesOf } from "./record-codec.js";
import type { Hole } from "./unreadable.js";

/** Returns whether the batch has unreadable parts. After this call, no checksum that covers one of them is valid. */
export function spoil(bytes: Uint8Array, header: BatchHeader, holes: readonly Hole[]): boolean {
  const end = header.offset + header.length;
  const own = holes.filter(({ from, to }) => from < end && to > header.offset);
  if (own.length === 0) return false;
  let from = valuesOf(header);
  if (isListIntact(bytes, header)) spoilPart(bytes, header.offset, from, own);
  if (!isListIntact(bytes, header)) return true;
  for (let i = 0; i < header.records; i += 1) {
    const { length, crc } = listEntry(bytes, header, i);
    if (crc32(bytes, 0, from, from + length) === crc) spoilPart(bytes, from, from + length, own);
    from += length;
  }
  return true;
}

/** Changing one bit is enough, since a checksum detects every change within one byte. */
function spoilPart(bytes: Uint8Array, from: number, to: number, holes: readonly Hole[]): void {
  const hole = holes.find((one) => one.from < to && one.to > from);
  if (hole !== undefined) bytes[Math.max(from, hole.from)]! ^= 1;
}
