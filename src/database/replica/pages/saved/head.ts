// A head describes one save. It is written twice: as the intent before any block changes in place, and as the head
// proper afterwards. So one of the two files is whole at any time.
import { ByteReader, ByteWriter } from "../../../../base/bytes.js";
import { crc32 } from "../../../../base/crc32.js";
import { MachineMismatch } from "../../../../library/for-products/errors.js";
import { BLOCK_BYTES, blockCount } from "../../../blocks/blocks.js";
import { Damaged, type ReadableFile, readExactly, type StoredFile } from "../../../blocks/files/disk.js";
import { decodeSummary, encodeSummary, FIRST_SUMMARY, type Summary, type Tally } from "./summary.js";

const FORMAT = 1;

export interface Head {
  /** Counts the saves. */
  readonly sequence: number;
  readonly slot: number;
  readonly meta: Uint8Array;
  readonly summary: Summary;
  /** The number of the journal that has the staged pieces; 0 if there are none. */
  readonly stagedIn: number;
  /** The journals whose blocks this save writes in place, in that order. */
  readonly redo: readonly (Tally & { readonly number: number })[];
  /** Their blocks from this one on are left out: they lie beyond the new end, or were appended before the intent. */
  readonly redoBelow: number;
}

export const FIRST_HEAD: Head = {
  sequence: 0,
  slot: 0,
  meta: new Uint8Array(0),
  summary: FIRST_SUMMARY,
  stagedIn: 0,
  redo: [],
  redoBelow: 0,
};

/** Pads it to whole blocks, so that its files seldom need more space. */
export function encodeHead(head: Head): Uint8Array {
  const body = new ByteWriter();
  for (const number of [FORMAT, head.sequence, head.slot]) body.varint(number);
  body.bytes(head.meta);
  encodeSummary(body, head.summary);
  for (const number of [head.stagedIn, head.redoBelow]) body.varint(number);
  for (const { number, blocks, total } of head.redo) {
    body.varint(number);
    body.varint(blocks);
    body.u32(total);
  }
  const writer = new ByteWriter();
  writer.bytes(body.finish());
  writer.u32(crc32(body.finish()));
  writer.raw(new Uint8Array(blockCount(writer.length) * BLOCK_BYTES - writer.length));
  return writer.finish();
}

/** A file is `blank` if it has only zeros, and `broken` if it is torn or damaged. */
export async function readHead(
  file: ReadableFile & Pick<StoredFile, "size">,
): Promise<Head | "blank" | "broken"> {
  const bytes = new Uint8Array(await file.size());
  try {
    readExactly(file, 0, bytes);
  } catch (error) {
    if (error instanceof Damaged) return "broken";
    throw error;
  }
  if (bytes.every((byte) => byte === 0)) return "blank";
  const reader = new ByteReader(bytes);
  const body = reader.bytes();
  return body.length > 0 && reader.u32() === crc32(body)
    ? decodeBody(new ByteReader(body), file.path)
    : "broken";
}

function decodeBody(reader: ByteReader, path: string): Head {
  if (reader.varint() !== FORMAT)
    throw new MachineMismatch(`${path} was written by a later version of Synod: use that version`);
  const fields = {
    sequence: reader.varint(),
    slot: reader.varint(),
    meta: reader.bytes(),
    summary: decodeSummary(reader),
    stagedIn: reader.varint(),
    redoBelow: reader.varint(),
  };
  const redo: Head["redo"][number][] = [];
  while (!reader.atEnd && !reader.failed)
    redo.push({ number: reader.varint(), blocks: reader.varint(), total: reader.u32() });
  return { ...fields, redo };
}
