// The bytes of a piece of the archive, before any encryption (docs/internals/format.md).

import { ByteReader, ByteWriter } from "../../../../base/bytes.js";
import type { TimedEntry } from "../../../replica/state/executed-log.js";
import type { NotedDigest } from "../../../replica/state/meta.js";
import type { LogPosition } from "../../../replica/state/timeline.js";

const MAGIC = 0x4c4e5953;
const FORMAT = 1;
/** More than the numbers beside a value take. */
const OVERHEAD_BYTES = 32;

export interface Piece {
  /** Where the log stood before the first entry. */
  readonly start: LogPosition;
  /** The id of the piece before it, or 0. With `time`, it gives empty pieces different bytes, and so different ids. */
  readonly parent: number;
  readonly time: number;
  /** The slots up to this one were executed before the archiving process started, and have the time of that start. */
  readonly undatedUpTo: number;
  readonly entries: readonly TimedEntry[];
  /** Those that the archiving member has computed for these slots. */
  readonly digests: readonly NotedDigest[];
}

export function encodePiece({ start, parent, time, undatedUpTo, entries, digests }: Piece): Uint8Array {
  const valueBytes = entries.reduce((sum, { value }) => sum + value.length, 0);
  const writer = new ByteWriter(valueBytes + OVERHEAD_BYTES * (2 + entries.length + digests.length));
  writer.u32(MAGIC);
  writer.varint(FORMAT);
  writer.varint(start.slot);
  writer.u32(start.sum);
  writer.u32(parent);
  writer.varint(time);
  writer.varint(undatedUpTo);
  writer.varint(digests.length);
  for (const { slot, digest, isOfSteps = false } of digests) {
    writer.varint(slot);
    writer.varint(digest);
    writer.u8(Number(isOfSteps));
  }
  for (const entry of entries) {
    writer.varint(time - entry.time);
    writer.bytes(entry.value);
  }
  return writer.finish();
}

/** Null if the bytes are not a piece in this format. The values are views of `bytes`. */
export function decodePiece(bytes: Uint8Array): Piece | null {
  // Not a `Buffer`, whose `slice` would not copy a command for its machine.
  const reader = new ByteReader(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  if (reader.u32() !== MAGIC || reader.varint() !== FORMAT) return null;
  const start = { slot: reader.varint(), sum: reader.u32() };
  const parent = reader.u32();
  const time = reader.varint();
  const undatedUpTo = reader.varint();
  const digests: NotedDigest[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left -= 1)
    digests.push({ slot: reader.varint(), digest: reader.varint(), isOfSteps: reader.u8() === 1 });
  const entries: TimedEntry[] = [];
  while (!reader.atEnd && !reader.failed)
    entries.push({
      slot: start.slot + entries.length + 1,
      time: time - reader.varint(),
      value: reader.bytes(),
    });
  return reader.failed ? null : { start, parent, time, undatedUpTo, entries, digests };
}
