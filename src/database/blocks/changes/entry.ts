// What the log holds, and its bytes. A transaction is one `commit`, after any number of `piece`s with the same id.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { MachineMismatch } from "../../../library/for-products/errors.js";
import { type StateId, stateIdOf } from "../blocks.js";
import { MalformedEntry } from "./patches.js";

interface Part {
  /** The id that the state gets from this transaction. */
  readonly id: StateId;
  /** The id of the state on which the transaction has run. */
  readonly base: StateId;
  /** How many pieces come before this entry. */
  readonly number: number;
  readonly patches: Uint8Array;
}

export interface PieceEntry extends Part {
  readonly kind: "piece";
}

export interface CommitEntry extends Part {
  readonly kind: "commit";
  /** When it was proposed, in milliseconds since 1970. */
  readonly time: number;
  /** The new size of the file. */
  readonly size: number;
  /** Whether it is refused while the disks are full. */
  readonly grows: boolean;
  /** The tables that it may have changed; null for all. */
  readonly tables: readonly string[] | null;
}

/** Discards the pieces of a transaction. */
interface AbortEntry {
  readonly kind: "abort";
  readonly id: StateId;
}

export type Entry = PieceEntry | CommitEntry | AbortEntry;

/** No entry of `createDatabase` begins with one of these. */
const TAGS = { commit: 0xd0, piece: 0xd1, abort: 0xd2 } as const;

export function encodeEntry(entry: Entry): Uint8Array {
  const writer = ByteWriter.forShort();
  writer.u8(TAGS[entry.kind]);
  encodeId(writer, entry.id);
  if (entry.kind === "abort") return writer.take();
  encodeId(writer, entry.base);
  writer.varint(entry.number);
  if (entry.kind === "commit") {
    writer.varint(entry.time);
    writer.varint(entry.size);
    writer.u8(Number(entry.grows));
    writer.varint(entry.tables === null ? 0 : entry.tables.length + 1);
    for (const table of entry.tables ?? []) writer.text(table);
  }
  writer.bytes(entry.patches);
  return writer.take();
}

/** The patches are a view of `bytes`. */
export function decodeEntry(bytes: Uint8Array): Entry {
  const reader = new ByteReader(bytes);
  const entry = decodeFields(reader);
  if (reader.failed || !reader.atEnd) throw new MalformedEntry("an entry has a wrong length");
  return entry;
}

function decodeFields(reader: ByteReader): Entry {
  const tag = reader.u8();
  const id = decodeId(reader);
  if (tag === TAGS.abort) return { kind: "abort", id };
  const base = decodeId(reader);
  const number = reader.varint();
  if (tag === TAGS.piece) return { kind: "piece", id, base, number, patches: reader.bytes() };
  if (tag !== TAGS.commit) {
    throw new MachineMismatch(
      "the log contains an entry that openDatabase did not write: all replicas of a cluster must be opened with the same function. To switch functions, restore a backup into a new cluster",
    );
  }
  const time = reader.varint();
  const size = reader.varint();
  const grows = reader.u8() === 1;
  const tables = decodeTables(reader);
  return { kind: "commit", id, base, number, time, size, grows, tables, patches: reader.bytes() };
}

function decodeTables(reader: ByteReader): string[] | null {
  const count = reader.varint() - 1;
  if (count < 0) return null;
  const tables: string[] = [];
  while (tables.length < count && !reader.failed) tables.push(reader.text());
  return tables;
}

export function encodeId(writer: ByteWriter, id: StateId): void {
  writer.u32(Number.parseInt(id.slice(0, 8), 16));
  writer.u32(Number.parseInt(id.slice(8), 16));
}

export function decodeId(reader: ByteReader): StateId {
  return stateIdOf(reader.u32(), reader.u32());
}
