// All of the replicated state except the bytes of its blocks. It is equal on all replicas, and is a part of every head
// and of every snapshot.
import { type ByteReader, ByteWriter } from "../../../../base/bytes.js";
import { crc32 } from "../../../../base/crc32.js";
import { EMPTY_DIGEST, mixNumber } from "../../../../base/digest.js";
import { FIRST_ID, type StateId } from "../../../blocks/blocks.js";
import { decodeId, encodeId } from "../../../blocks/changes/entry.js";

/** Describes a set of blocks. */
export interface Tally {
  readonly blocks: number;
  /** The sum of `termOf` each block, modulo 2^32. */
  readonly total: number;
}

/** The pieces of a transaction that has not committed yet. */
export interface Staged extends Tally {
  readonly id: StateId;
  readonly pieces: number;
}

export interface Summary {
  readonly id: StateId;
  readonly size: number;
  /** The combined checksum of the file's blocks; see `Tally.total`. */
  readonly total: number;
  readonly staged: Staged | null;
}

export const FIRST_SUMMARY: Summary = { id: FIRST_ID, size: 0, total: 0, staged: null };

/** It depends on the block's number too, so that a total tells if two blocks have changed places. */
export function termOf(block: number, sum: number): number {
  return mixNumber(mixNumber(EMPTY_DIGEST, sum), block);
}

export function digestOf(summary: Summary): number {
  const writer = ByteWriter.forShort();
  encodeSummary(writer, summary);
  return (crc32(writer.take()) >>> 11) * 2 ** 32 + summary.total;
}

export function encodeSummary(writer: ByteWriter, { id, size, total, staged }: Summary): void {
  encodeId(writer, id);
  writer.varint(size);
  writer.u32(total);
  writer.varint(staged?.pieces ?? 0);
  if (staged === null) return;
  encodeId(writer, staged.id);
  writer.varint(staged.blocks);
  writer.u32(staged.total);
}

export function decodeSummary(reader: ByteReader): Summary {
  const file = { id: decodeId(reader), size: reader.varint(), total: reader.u32() };
  const pieces = reader.varint();
  if (pieces === 0) return { ...file, staged: null };
  return { ...file, staged: { pieces, id: decodeId(reader), blocks: reader.varint(), total: reader.u32() } };
}
