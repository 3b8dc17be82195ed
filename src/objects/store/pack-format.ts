// The bytes of packs and of their directories, which are a stored format. A pack has rows one after the other, each
// with its checksum. A directory lists what up to 64 packs have changed, so that the index can be built without them.
import { ByteReader, ByteWriter, u32At } from "../../base/bytes.js";
import { crc32 } from "../../base/crc32.js";
import { damaged, type Row, verified } from "./table.js";

/** A row begins before this offset of its pack. */
export const PACK_SPAN = 4096;
export const PACKS_PER_DIRECTORY = 64;
const SUM_BYTES = 4;

export interface Location {
  /** The number of the pack times `PACK_SPAN`, plus the offset in it. No place is ever used again. */
  readonly place: number;
  readonly length: number;
}

/** A new row of an object. With the length 0, the object is deleted. */
export interface PackEntry extends Location {
  /** Of its id. */
  readonly hash: number;
  /** The place of its row until then, if it had one. That tells it from other objects with the same hash. */
  readonly replaced: number | null;
}

export function firstPackOf(directory: number): number {
  return directory * PACKS_PER_DIRECTORY;
}

export function packOf(place: number): number {
  return Math.floor(place / PACK_SPAN);
}

/** Each file has its own `seed`, which makes colliding keys hard to find. Collisions only cost time. */
export function hashOf(id: string, seed: number): number {
  let hash = seed;
  for (let i = 0; i < id.length; i += 1) {
    hash = Math.imul(hash ^ id.charCodeAt(i), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return Math.imul(hash, 0x85ebca6b) >>> 0;
}

export function writeRow(writer: ByteWriter, { id, due, sum, record }: Row): void {
  writer.u32(sum);
  writer.text(id);
  writer.varint(due === null ? 0 : due + 1);
  writer.raw(record);
}

/** Throws if it is damaged. */
export function decodeRow(bytes: Uint8Array): Row {
  const reader = new ByteReader(bytes);
  const sum = reader.u32() | 0;
  const id = reader.text();
  const time = reader.varint();
  return verified({ id, due: time === 0 ? null : time - 1, sum, record: reader.raw(reader.remaining) });
}

export function encodeDirectory(directory: number, entries: readonly PackEntry[]): Uint8Array {
  const start = firstPackOf(directory) * PACK_SPAN;
  const writer = new ByteWriter(16 * entries.length + 64);
  writer.u32(0);
  for (const { hash, place, length, replaced } of entries) {
    writer.u32(hash);
    writer.varint(place - start);
    writer.varint(length);
    writer.varint(replaced === null ? 0 : place - replaced);
  }
  writer.patchU32(0, sumOf(directory, writer.finish()));
  return writer.finish();
}

/** Throws if it is damaged. */
export function decodeDirectory(directory: number, bytes: unknown): PackEntry[] {
  if (!isIntact(directory, bytes))
    throw damaged(`the directory ${directory} of the packs has a wrong checksum`);
  const start = firstPackOf(directory) * PACK_SPAN;
  const reader = new ByteReader(bytes, SUM_BYTES);
  const entries: PackEntry[] = [];
  while (!reader.atEnd && !reader.failed) {
    const hash = reader.u32();
    const place = start + reader.varint();
    const length = reader.varint();
    const distance = reader.varint();
    entries.push({ hash, place, length, replaced: distance === 0 ? null : place - distance });
  }
  return entries;
}

function isIntact(directory: number, bytes: unknown): bytes is Uint8Array {
  if (!ArrayBuffer.isView(bytes) || bytes.byteLength < SUM_BYTES) return false;
  return u32At(bytes as Uint8Array, 0) === sumOf(directory, bytes as Uint8Array);
}

/** It covers the number too, so that no directory can pass for another. */
function sumOf(directory: number, bytes: Uint8Array): number {
  return crc32(bytes, directory >>> 0, SUM_BYTES);
}
