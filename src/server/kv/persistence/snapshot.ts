// The whole logical state as a stream: a header, the leases, the sessions of clients, the users and roles, the records
// in order of revision, and an end with their number. From protocol version 5 on, the index comes before the records,
// and they are the store's sealed entries. The stream consists of frames with checksums, so that a receiver can split
// it anywhere and still detect missing data.

import { assert } from "../../../base/assert.js";
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { crc32 } from "../../../base/crc32.js";
import type { ReadChange, WriteChange } from "../records/journal.js";
import { SEAL_BYTES, type StoredEntry } from "../records/record-store.js";
import type { DigestLanes } from "../records/running-digest.js";
import { STORE_SIZES } from "../sizes.js";
import { readAccountChange, writeAccountChange } from "../state/account-codec.js";
import type { AccountChange } from "../state/accounts.js";
import type { SessionChange } from "../state/client-sessions.js";
import { readLeaseChange, writeLeaseChange } from "../state/lease-codec.js";
import type { LeaseChange } from "../state/leases.js";
import { NO_LIMITS } from "../state/limits-codec.js";
import { readSessionChange, writeSessionChange } from "../state/session-codec.js";
import type { KeyCount } from "./head.js";

/** A snapshot has the lowest format that can represent it, so that an older release can read it until then. */
const FORMAT = 2;
const FORMAT_WITH_LEASES = 3;
const FORMAT_WITH_SESSIONS = 4;
const FORMAT_WITH_LEASE_CHECKPOINTS = 5;
/** Also with users and roles, or with the index. */
const FORMAT_WITH_LIMITS = 6;
const KIND_HEADER = 1;
const KIND_RECORDS = 2;
const KIND_END = 3;
const KIND_LEASES = 4;
const KIND_SESSIONS = 5;
const KIND_INDEX = 6;
const KIND_INDEX_END = 7;
const KIND_ENTRIES = 8;
const KIND_ACCOUNTS = 9;
const FRAME_HEAD = 8;
const LARGEST_FRAME = 64 << 20;

/** Initial size of the buffer for frames of records. It grows for larger ones. */
const RECORDS_BYTES = 128 << 10;

/** A snapshot that cannot be installed: truncated, damaged, or in another format. Nothing has been changed. */
export class BadSnapshot extends Error {
  override readonly name = "BadSnapshot";
  readonly code = "BAD_SNAPSHOT";
}

interface SnapshotCounts {
  /** As in `Leases`. */
  readonly lastGrant: number;
  readonly begun: number;
  readonly lastCheckpoint: number;
  /** `ClientSessions.uses`. */
  readonly sessionUses: number;
  /** From `encodeLimits`. */
  readonly limits: Uint8Array;
}

export interface SnapshotHeader extends SnapshotCounts {
  readonly kind: "header";
  readonly revision: number;
  readonly compactRevision: number;
  readonly digest: DigestLanes;
}

export interface FrozenRecord {
  readonly main: number;
  readonly sub: number;
  readonly body: Uint8Array;
}

/** A record that was read. It begins `SEAL_BYTES` after the start of `sealed`, which leaves space for its seal. */
export interface UnsealedRecord {
  readonly main: number;
  readonly sub: number;
  readonly sealed: Uint8Array;
}

export type SnapshotFrame =
  | SnapshotHeader
  | { readonly kind: "records"; readonly records: readonly UnsealedRecord[] }
  | { readonly kind: "index"; readonly bytes: Uint8Array; readonly endsChunk: boolean }
  | { readonly kind: "indexEnd"; readonly chunks: number; readonly keys: KeyCount }
  | { readonly kind: "entries"; readonly entries: readonly StoredEntry[] }
  | { readonly kind: "leases"; readonly leases: readonly LeaseChange[] }
  | { readonly kind: "sessions"; readonly sessions: readonly SessionChange[] }
  | { readonly kind: "accounts"; readonly accounts: readonly AccountChange[] }
  | { readonly kind: "end"; readonly count: number };

function begin(writer: ByteWriter): void {
  writer.u32(0);
  writer.u32(0);
}

function end(writer: ByteWriter): Uint8Array {
  writer.patchU32(0, writer.length - FRAME_HEAD);
  const bytes = writer.finish();
  writer.patchU32(4, crc32(bytes, 0, FRAME_HEAD));
  return bytes;
}

function framed(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter(FRAME_HEAD + 64);
  begin(writer);
  write(writer);
  return end(writer);
}

function formatOf({ lastGrant, begun, lastCheckpoint, sessionUses, limits }: SnapshotCounts): number {
  if (limits.length > 0) return FORMAT_WITH_LIMITS;
  if (lastCheckpoint > 0) return FORMAT_WITH_LEASE_CHECKPOINTS;
  if (sessionUses > 0) return FORMAT_WITH_SESSIONS;
  return lastGrant > 0 || begun > 0 ? FORMAT_WITH_LEASES : FORMAT;
}

export function encodeHeaderFrame(
  revision: number,
  compactRevision: number,
  digest: DigestLanes,
  counts: SnapshotCounts = { lastGrant: 0, begun: 0, lastCheckpoint: 0, sessionUses: 0, limits: NO_LIMITS },
  hasAccountsOrIndex = false,
): Uint8Array {
  const { lastGrant, begun, lastCheckpoint, sessionUses } = counts;
  const format = hasAccountsOrIndex ? FORMAT_WITH_LIMITS : formatOf(counts);
  return framed((writer) => {
    writer.u8(KIND_HEADER);
    writer.u8(format);
    writer.varint(revision);
    writer.varint(compactRevision + 1);
    writer.u32(digest.a);
    writer.u32(digest.b);
    if (format >= FORMAT_WITH_LEASES) {
      writer.varint(lastGrant);
      writer.varint(begun);
    }
    if (format >= FORMAT_WITH_SESSIONS) writer.varint(sessionUses);
    if (format >= FORMAT_WITH_LEASE_CHECKPOINTS) writer.varint(lastCheckpoint);
    if (format >= FORMAT_WITH_LIMITS) writer.bytes(counts.limits);
  });
}

export function encodeSessionsFrames(
  sessions: readonly SessionChange[],
  bytes: number,
): Iterable<Uint8Array> {
  return framesWith(KIND_SESSIONS, sessions, writeSessionChange, bytes);
}

export function encodeAccountsFrames(
  accounts: readonly AccountChange[],
  bytes: number,
): Iterable<Uint8Array> {
  return framesWith(KIND_ACCOUNTS, accounts, writeAccountChange, bytes);
}

function* framesWith<T>(
  kind: number,
  changes: readonly T[],
  write: WriteChange<T>,
  bytes: number,
): Iterable<Uint8Array> {
  for (let at = 0; at < changes.length;) {
    yield framed((writer) => {
      writer.u8(kind);
      for (; at < changes.length && writer.length < bytes; at += 1) write(writer, changes[at]!);
    });
  }
}

export function encodeLeasesFrame(leases: readonly LeaseChange[]): Uint8Array {
  return framed((writer) => {
    writer.u8(KIND_LEASES);
    for (const lease of leases) writeLeaseChange(writer, lease);
  });
}

/** `chunk` is one of an index checkpoint, with space for its seal. */
export function* encodeIndexFrames(
  chunk: Uint8Array,
  bytes = STORE_SIZES.indexFrameBytes,
): Iterable<Uint8Array> {
  for (let at = 0; at < chunk.length; at += bytes) {
    yield framed((writer) => {
      writer.u8(KIND_INDEX);
      writer.u8(Number(at + bytes >= chunk.length));
      writer.raw(chunk.subarray(at, at + bytes));
    });
  }
}

export function encodeIndexEndFrame(chunks: number, { live, sum }: KeyCount): Uint8Array {
  return framed((writer) => {
    writer.u8(KIND_INDEX_END);
    writer.varint(chunks);
    writer.varint(live);
    writer.u32(sum);
  });
}

/**
 * Encodes frames of records or of entries, all in the same buffer, because a new one for each would become garbage that
 * takes long pauses to collect. A frame is valid until the first record of the next one is added.
 */
export class RecordsFrames {
  readonly #writer: ByteWriter;

  constructor() {
    this.#writer = new ByteWriter(RECORDS_BYTES);
  }

  /** Copies the record into the current frame, or into a new one. */
  add(main: number, sub: number, body: Uint8Array): void {
    this.#add(KIND_RECORDS, main, sub, body);
  }

  /** The same for an entry. A frame has either records or entries. */
  addEntry({ main, sub, sealed, isPack }: StoredEntry): void {
    this.#add(KIND_ENTRIES, main, 2 * sub + Number(isPack === true), sealed);
  }

  get length(): number {
    return this.#writer.length;
  }

  #add(kind: number, main: number, mark: number, bytes: Uint8Array): void {
    const writer = this.#writer;
    if (writer.length === 0) {
      begin(writer);
      writer.u8(kind);
    }
    writer.varint(main);
    writer.varint(mark);
    writer.bytes(bytes);
  }

  end(): Uint8Array {
    assert(this.#writer.length > 0, "a frame has at least one record");
    const frame = end(this.#writer);
    this.#writer.clear();
    return frame;
  }
}

export function encodeEndFrame(count: number): Uint8Array {
  return framed((writer) => {
    writer.u8(KIND_END);
    writer.varint(count);
  });
}

/**
 * Decodes the frames of a stream that arrives in chunks of any length. The records or entries of a frame are valid only
 * until the next one is requested. Throws `BadSnapshot`.
 */
export async function* framesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<SnapshotFrame> {
  const waiting = new ByteWriter();
  for await (const chunk of chunks) {
    waiting.raw(chunk);
    const all = waiting.finish();
    let at = 0;
    while (all.length - at >= FRAME_HEAD) {
      const reader = new ByteReader(all, at);
      const length = reader.u32();
      const sum = reader.u32();
      if (length > LARGEST_FRAME)
        throw new BadSnapshot(`the snapshot is damaged: it has a frame of ${length} bytes`);
      if (all.length - at - FRAME_HEAD < length) break;
      const payload = all.subarray(at + FRAME_HEAD, at + FRAME_HEAD + length);
      if (crc32(payload) !== sum) throw new BadSnapshot("a frame of the snapshot is damaged");
      // What is decoded from other frames is kept, and may refer to their bytes.
      const isLent = payload[0] === KIND_RECORDS || payload[0] === KIND_ENTRIES;
      yield decodeFrame(isLent ? payload : payload.slice());
      at += FRAME_HEAD + length;
    }
    all.copyWithin(0, at);
    waiting.length -= at;
  }
  if (waiting.length > 0) throw new BadSnapshot("the snapshot ends within a frame");
}

function decodeFrame(payload: Uint8Array): SnapshotFrame {
  const reader = new ByteReader(payload);
  const frame = readFrame(payload, reader);
  if (frame === null || reader.failed || !reader.atEnd)
    throw new BadSnapshot("the snapshot contains an invalid frame");
  return frame;
}

function readFrame(payload: Uint8Array, reader: ByteReader): SnapshotFrame | null {
  switch (reader.u8()) {
    case KIND_HEADER:
      return readHeader(reader);
    case KIND_LEASES:
      return { kind: "leases", leases: readChanges(reader, readLeaseChange) };
    case KIND_SESSIONS:
      return { kind: "sessions", sessions: readChanges(reader, readSessionChange) };
    case KIND_ACCOUNTS:
      return { kind: "accounts", accounts: readChanges(reader, readAccountChange) };
    case KIND_RECORDS:
      return readRecords(payload, reader);
    case KIND_INDEX:
      return { kind: "index", endsChunk: reader.u8() === 1, bytes: reader.raw(reader.remaining) };
    case KIND_INDEX_END:
      return {
        kind: "indexEnd",
        chunks: reader.varint(),
        keys: { live: reader.varint(), sum: reader.u32() },
      };
    case KIND_ENTRIES:
      return readEntries(reader);
    case KIND_END:
      return { kind: "end", count: reader.varint() };
    default:
      return null;
  }
}

function readHeader(reader: ByteReader): SnapshotHeader {
  const format = reader.u8();
  if (format < FORMAT || format > FORMAT_WITH_LIMITS)
    throw new BadSnapshot(
      `the state in the snapshot has format ${format}, but this version supports ${FORMAT} to ${FORMAT_WITH_LIMITS}: start a version that supports it`,
    );
  const revision = reader.varint();
  const compactRevision = reader.varint() - 1;
  const digest = { a: reader.u32(), b: reader.u32() };
  const hasLeases = format >= FORMAT_WITH_LEASES;
  const lastGrant = hasLeases ? reader.varint() : 0;
  const begun = hasLeases ? reader.varint() : 0;
  const sessionUses = format >= FORMAT_WITH_SESSIONS ? reader.varint() : 0;
  const lastCheckpoint = format >= FORMAT_WITH_LEASE_CHECKPOINTS ? reader.varint() : 0;
  const limits = format >= FORMAT_WITH_LIMITS ? reader.bytes() : NO_LIMITS;
  const counts = { lastGrant, begun, lastCheckpoint, sessionUses, limits };
  return { kind: "header", revision, compactRevision, digest, ...counts };
}

function readChanges<T>(reader: ByteReader, read: ReadChange<T>): T[] {
  const changes: T[] = [];
  while (!reader.atEnd && !reader.failed) changes.push(read(reader));
  return changes;
}

function readEntries(reader: ByteReader): SnapshotFrame {
  const entries: StoredEntry[] = [];
  while (!reader.atEnd && !reader.failed) {
    const main = reader.varint();
    const mark = reader.varint();
    entries.push({ main, sub: Math.floor(mark / 2), sealed: reader.bytes(), isPack: mark % 2 === 1 });
  }
  return { kind: "entries", entries };
}

/**
 * The record from `start` to `end`, with space for a seal in front of it. The space is where the record's numbers are,
 * which have already been read, because copying every record would take as long as everything else together. A copy is
 * made only if they are so short that the seal would overwrite the previous record.
 */
function withRoom(payload: Uint8Array, before: number, start: number, end: number): Uint8Array {
  if (start - SEAL_BYTES >= before) return payload.subarray(start - SEAL_BYTES, end);
  const copy = new Uint8Array(SEAL_BYTES + end - start);
  copy.set(payload.subarray(start, end), SEAL_BYTES);
  return copy;
}

function readRecords(payload: Uint8Array, reader: ByteReader): SnapshotFrame {
  const records: UnsealedRecord[] = [];
  let end = reader.position;
  while (!reader.atEnd && !reader.failed) {
    const main = reader.varint();
    const sub = reader.varint();
    const length = reader.varint();
    const start = reader.position;
    reader.skip(length);
    if (reader.failed) break;
    records.push({ main, sub, sealed: withRoom(payload, end, start, start + length) });
    end = start + length;
  }
  return { kind: "records", records };
}
