// The head of the record store, which a restart reads first. Every commit writes it.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { JournalPlace } from "../records/journal.js";
import {
  FIRST_ACCOUNT_JOURNAL,
  FIRST_LEASE_JOURNAL,
  FIRST_SESSION_JOURNAL,
  StoreCorrupt,
  UnknownStoreFormat,
} from "../records/record-store.js";
import { type DigestLanes, FRESH_DIGEST } from "../records/running-digest.js";
import { NO_LIMITS } from "../state/limits-codec.js";
import { FIRST_REVISION, NEVER_COMPACTED } from "../state/mvcc-store.js";

/** A head has the lowest format that can represent it, so that an older release can open the store until then. */
const FORMAT = 2;
const FORMAT_WITH_LEASES = 3;
const FORMAT_WITH_SESSIONS = 4;
const FORMAT_WITH_LEASE_CHECKPOINTS = 5;
/** The same fields, but the store may have packs of records. */
const FORMAT_WITH_PACKS = 6;
/** Also with users and roles. */
const FORMAT_WITH_LIMITS = 7;

/** A checkpoint of the index: every change up to `base`, in `chunks` chunks. */
export interface Checkpoint {
  readonly generation: number;
  readonly chunks: number;
  readonly base: number;
}

/** What `KeyIndex.live` and `KeyIndex.sum` must be after the index has been read back. */
export interface KeyCount {
  readonly live: number;
  readonly sum: number;
}

/** What the head has of the leases; they themselves are in the journal. */
export interface StoredLeases {
  readonly journal: JournalPlace;
  /** As in `Leases`. */
  readonly lastGrant: number;
  readonly begun: number;
  readonly lastCheckpoint: number;
}

/** The same for the sessions of clients: their journal, and `ClientSessions.uses`. */
export interface StoredSessions {
  readonly journal: JournalPlace;
  readonly uses: number;
}

export interface Head {
  readonly slot: number;
  readonly meta: Uint8Array;
  readonly revision: number;
  readonly compactRevision: number;
  readonly digest: DigestLanes;
  /** `chunks` and `base` are 0 if there is no checkpoint yet. */
  readonly checkpoint: Checkpoint;
  readonly keys: KeyCount;
  /** Once records may have been packed, this stays true. */
  readonly isPacked: boolean;
  readonly leases: StoredLeases;
  readonly sessions: StoredSessions;
  /** From `encodeLimits`. */
  readonly limits: Uint8Array;
  /** The journal of users and roles. */
  readonly accounts: JournalPlace;
}

export const FRESH_HEAD: Head = {
  slot: 0,
  meta: new Uint8Array(0),
  revision: FIRST_REVISION,
  compactRevision: NEVER_COMPACTED,
  digest: FRESH_DIGEST,
  checkpoint: { generation: 0, chunks: 0, base: 0 },
  keys: { live: 0, sum: 0 },
  isPacked: false,
  leases: {
    journal: { generation: FIRST_LEASE_JOURNAL, chunks: 0, bytes: 0 },
    lastGrant: 0,
    begun: 0,
    lastCheckpoint: 0,
  },
  sessions: { journal: { generation: FIRST_SESSION_JOURNAL, chunks: 0, bytes: 0 }, uses: 0 },
  limits: NO_LIMITS,
  accounts: { generation: FIRST_ACCOUNT_JOURNAL, chunks: 0, bytes: 0 },
};

function formatOf({ leases, sessions, accounts, isPacked, limits }: Head): number {
  if (limits.length > 0 || accounts.chunks > 0) return FORMAT_WITH_LIMITS;
  if (isPacked) return FORMAT_WITH_PACKS;
  if (leases.lastCheckpoint > 0) return FORMAT_WITH_LEASE_CHECKPOINTS;
  if (sessions.uses > 0) return FORMAT_WITH_SESSIONS;
  return leases.lastGrant > 0 || leases.begun > 0 ? FORMAT_WITH_LEASES : FORMAT;
}

export function encodeHead(head: Head): Uint8Array {
  const writer = ByteWriter.forShort();
  const format = formatOf(head);
  writer.u8(format);
  writer.varint(head.slot);
  writer.varint(head.revision);
  writer.varint(head.compactRevision + 1);
  writer.u32(head.digest.a);
  writer.u32(head.digest.b);
  writer.varint(head.checkpoint.generation);
  writer.varint(head.checkpoint.chunks);
  writer.varint(head.checkpoint.base);
  writer.bytes(head.meta);
  writer.varint(head.keys.live);
  writer.u32(head.keys.sum);
  if (format >= FORMAT_WITH_LEASES) {
    writeJournal(writer, head.leases.journal);
    writer.varint(head.leases.lastGrant);
    writer.varint(head.leases.begun);
  }
  if (format >= FORMAT_WITH_SESSIONS) {
    writeJournal(writer, head.sessions.journal);
    writer.varint(head.sessions.uses);
  }
  if (format >= FORMAT_WITH_LEASE_CHECKPOINTS) writer.varint(head.leases.lastCheckpoint);
  if (format >= FORMAT_WITH_LIMITS) writer.bytes(head.limits);
  if (format >= FORMAT_WITH_LIMITS) writeJournal(writer, head.accounts);
  return writer.take();
}

export function decodeHead(bytes: Uint8Array): Head {
  const reader = new ByteReader(bytes);
  const format = reader.u8();
  if (format < FORMAT || format > FORMAT_WITH_LIMITS) {
    throw new UnknownStoreFormat(
      `the head of the store has format ${format}, but this version supports ${FORMAT} to ${FORMAT_WITH_LIMITS}: start a version that supports it`,
    );
  }
  const slot = reader.varint();
  const revision = reader.varint();
  const compactRevision = reader.varint() - 1;
  const digest = { a: reader.u32(), b: reader.u32() };
  const checkpoint = { generation: reader.varint(), chunks: reader.varint(), base: reader.varint() };
  const meta = reader.bytes().slice();
  const keys = { live: reader.varint(), sum: reader.u32() };
  let { leases, sessions } = FRESH_HEAD;
  if (format >= FORMAT_WITH_LEASES) {
    leases = { ...leases, journal: readJournal(reader), lastGrant: reader.varint(), begun: reader.varint() };
  }
  if (format >= FORMAT_WITH_SESSIONS) sessions = { journal: readJournal(reader), uses: reader.varint() };
  if (format >= FORMAT_WITH_LEASE_CHECKPOINTS) leases = { ...leases, lastCheckpoint: reader.varint() };
  const limits = format >= FORMAT_WITH_LIMITS ? reader.bytes().slice() : NO_LIMITS;
  const accounts = format >= FORMAT_WITH_LIMITS ? readJournal(reader) : FRESH_HEAD.accounts;
  if (reader.failed || !reader.atEnd)
    throw new StoreCorrupt("the head of the store cannot be decoded, although its checksum is correct");
  const isPacked = format >= FORMAT_WITH_PACKS;
  return {
    slot,
    meta,
    revision,
    compactRevision,
    digest,
    checkpoint,
    keys,
    isPacked,
    leases,
    sessions,
    limits,
    accounts,
  };
}

function writeJournal(writer: ByteWriter, { generation, chunks, bytes }: JournalPlace): void {
  writer.varint(generation);
  writer.varint(chunks);
  writer.varint(bytes);
}

function readJournal(reader: ByteReader): JournalPlace {
  return { generation: reader.varint(), chunks: reader.varint(), bytes: reader.varint() };
}
