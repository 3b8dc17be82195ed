// Builds the index, the leases and the sessions, either from a checkpoint and the records after it, or from a
// snapshot. Rule: missing records are detected. Reading a damaged store may skip intact records, so every change must
// continue the previous one of its key, and the final keys must match the number and checksum in the head.

import { doubtfulPuts, repairKey } from "../legacy/revived-keys.js";
import { loadJournal } from "../records/journal.js";
import {
  type RecordStore,
  type Replacement,
  recordName,
  SEAL_BYTES,
  StoreCorrupt,
  seal,
} from "../records/record-store.js";
import { FRESH_DIGEST } from "../records/running-digest.js";
import { STORE_SIZES } from "../sizes.js";
import { readAccountChange } from "../state/account-codec.js";
import type { AccountChange } from "../state/accounts.js";
import { ClientSessions } from "../state/client-sessions.js";
import { KeyIndex, NO_KEY } from "../state/key-index.js";
import { KeyMap } from "../state/key-map.js";
import { readLeaseChange } from "../state/lease-codec.js";
import { Leases } from "../state/leases.js";
import { NO_LIMITS, restoreLimits } from "../state/limits-codec.js";
import { MvccStore, NEVER_COMPACTED } from "../state/mvcc-store.js";
import { outlinesOf } from "../state/record.js";
import { readSessionChange } from "../state/session-codec.js";
import { decodeHead, FRESH_HEAD, type Head } from "./head.js";
import { IndexDecoder } from "./index-decoder.js";
import { BadSnapshot, framesOf } from "./snapshot.js";
import { StoredStateReader } from "./stored-state-reader.js";

/**
 * Loads the state from the store. This reads the whole index, but only the records that its checkpoint does not cover.
 */
export async function loadStore(
  records: RecordStore,
  sizes = STORE_SIZES,
): Promise<{ head: Head; store: MvccStore }> {
  const pause = (): Promise<void> => records.yieldToLoop();
  const bytes = records.head();
  const head = bytes === undefined ? FRESH_HEAD : decodeHead(bytes);
  const leases = new Leases(head.leases.lastGrant, head.leases.begun, head.leases.lastCheckpoint);
  await loadJournal(records, head.leases.journal, readLeaseChange, leases);
  const sessions = new ClientSessions(head.sessions.uses);
  await loadJournal(records, head.sessions.journal, readSessionChange, sessions);
  const index = new KeyIndex();
  const leaseOfKey = new KeyMap<bigint>();
  const { checkpoint } = head;
  const decoder = new IndexDecoder(index, leaseOfKey);
  for (let number = 0; number < checkpoint.chunks; number += 1) {
    const chunk = records.chunk(checkpoint.generation, number);
    if (chunk === undefined) throw new StoreCorrupt(`chunk ${number} of the index checkpoint is missing`);
    for (const _ of decoder.add(chunk, sizes)) await records.yieldToLoop();
    await records.yieldToLoop();
  }
  decoder.end();
  let main = checkpoint.base + 1;
  let sub = 0;
  let indexed = 0;
  while (main <= head.revision) {
    const slice = records.scan(main, sub, sizes.loadedRecords);
    for (const record of slice) {
      // Reading a damaged store may return the same records again and again.
      if (record.main < main || (record.main === main && record.sub < sub))
        throw new StoreCorrupt(`${recordName(record.main, record.sub)} is out of order`);
      main = record.main;
      sub = record.sub + 1;
      if (record.main > head.revision)
        throw new StoreCorrupt(`${recordName(record.main, record.sub)} is newer than the head of the store`);
      const { main: at, sub: part, body } = record;
      if (addToIndex(index, leaseOfKey, at, part, body, 0, head.compactRevision) === 0) {
        throw new StoreCorrupt(`the record before revision ${record.main}.${record.sub} is missing`);
      }
    }
    indexed += slice.length;
    if (slice.length === 0) break;
    await records.yieldToLoop();
  }
  const { keys } = head;
  if (index.live !== keys.live || index.sum !== keys.sum) {
    throw new StoreCorrupt(
      `the store has ${index.live} of its ${keys.live} keys, or outdated values of some`,
    );
  }
  if (!leases.restoreKeys(leaseOfKey, index))
    throw new StoreCorrupt("a key is attached to a lease that is missing");
  const { revision, compactRevision, digest } = head;
  for (const [i, put] of (await doubtfulPuts(index, compactRevision, sizes, pause)).entries()) {
    const body = records.peek(put.main, put.sub);
    if (body === undefined) throw new StoreCorrupt(`${recordName(put.main, put.sub)} is missing`);
    repairKey(index, compactRevision, put, body);
    if ((i + 1) % sizes.loadedRecords === 0) await pause();
  }
  const store = new MvccStore(
    records,
    index,
    revision,
    compactRevision,
    digest,
    indexed,
    leases,
    sessions,
    sizes,
  );
  if (!restoreLimits(store.limits, head.limits))
    throw new StoreCorrupt("the limits in the head of the store cannot be decoded");
  await loadJournal(records, head.accounts, readAccountChange, store.accounts);
  return { head, store };
}

/**
 * Returns the number of keys in the record, or 0 if the previous change of one of them is missing. Up to
 * `compactRevision` it may have been compacted, so this is not checked there.
 */
function addToIndex(
  index: KeyIndex,
  leaseOfKey: KeyMap<bigint>,
  main: number,
  sub: number,
  bytes: Uint8Array,
  from: number,
  compactRevision: number,
): number {
  const outlines = outlinesOf(bytes, main, sub, from);
  for (const { key, createRevision, version, lease } of outlines) {
    const id = index.find(key);
    if (main > compactRevision) {
      const isLive = id !== NO_KEY && index.isLive(id);
      const continues = isLive && index.version(id) === version - 1 && index.created(id) === createRevision;
      if (version === 0 ? !isLive : version === 1 ? isLive : !continues) return 0;
    }
    if (version === 0) index.restoreDelete(key, main, sub);
    else index.restorePut(key, main, sub, createRevision, version, id);
    if (lease !== 0n) leaseOfKey.set(key, lease);
    else if (!leaseOfKey.isEmpty) leaseOfKey.delete(key);
  }
  return outlines.length;
}

export interface LoadedSnapshot {
  readonly store: MvccStore;
  /** The chunks of a checkpoint of its index, with space for their seals. None if the snapshot had only records. */
  readonly checkpoint: Uint8Array[];
}

/** Reads a whole snapshot into `replacement`. Throws `BadSnapshot`; the caller must then abandon the replacement. */
export async function loadSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  records: RecordStore,
  replacement: Replacement,
  sizes = STORE_SIZES,
): Promise<LoadedSnapshot> {
  const index = new KeyIndex();
  const leaseOfKey = new KeyMap<bigint>();
  const stored = new StoredStateReader(index, leaseOfKey, replacement, () => records.yieldToLoop());
  let leases = new Leases();
  let sessions = new ClientSessions();
  const accounts: AccountChange[] = [];
  let revision = 0;
  let compactRevision = NEVER_COMPACTED;
  let digest = FRESH_DIGEST;
  let limits = NO_LIMITS;
  let count = 0;
  let isComplete = false;
  let sliceTaken = 0;
  let sliceBytes = 0;
  for await (const frame of framesOf(chunks)) {
    if (isComplete) throw new BadSnapshot("the snapshot continues after its end");
    if ((frame.kind === "header") !== (revision === 0))
      throw new BadSnapshot("the frames of the snapshot are out of order");
    if (frame.kind === "header") {
      revision = frame.revision;
      compactRevision = frame.compactRevision;
      digest = frame.digest;
      limits = frame.limits;
      leases = new Leases(frame.lastGrant, frame.begun, frame.lastCheckpoint);
      sessions = new ClientSessions(frame.sessionUses);
    } else if (frame.kind === "leases") {
      for (const lease of frame.leases) leases.restore(lease);
    } else if (frame.kind === "sessions") {
      for (const session of frame.sessions) sessions.restore(session);
    } else if (frame.kind === "accounts") {
      for (const change of frame.accounts) accounts.push(change);
    } else if (frame.kind === "records") {
      for (const { main, sub, sealed } of frame.records) {
        sliceTaken += addRecord(index, leaseOfKey, main, sub, sealed, compactRevision);
        seal(sealed, main, sub);
        sliceBytes += sealed.length;
      }
      await replacement.load(frame.records, true);
      count += frame.records.length;
      if (sliceTaken >= sizes.receivedKeys || sliceBytes >= sizes.sliceBytes) {
        await records.yieldToLoop();
        sliceTaken = 0;
        sliceBytes = 0;
      }
    } else if (frame.kind !== "end") {
      count += await stored.add(frame, { revision, compactRevision }, sizes);
    } else {
      stored.end();
      if (frame.count !== count)
        throw new BadSnapshot(`the snapshot has ${count} of its ${frame.count} records`);
      isComplete = true;
    }
  }
  if (!isComplete || revision === 0) throw new BadSnapshot("the snapshot is truncated");
  await replacement.load([]);
  if (!leases.restoreKeys(leaseOfKey, index))
    throw new BadSnapshot("a key is attached to a lease that is missing in the snapshot");
  const store = new MvccStore(
    records,
    index,
    revision,
    compactRevision,
    digest,
    count,
    leases,
    sessions,
    sizes,
  );
  if (!restoreLimits(store.limits, limits)) throw new BadSnapshot("the snapshot contains invalid limits");
  for (const change of accounts) store.accounts.restore(change);
  return { store, checkpoint: stored.chunks };
}

function addRecord(
  index: KeyIndex,
  leaseOfKey: KeyMap<bigint>,
  main: number,
  sub: number,
  sealed: Uint8Array,
  compactRevision: number,
): number {
  let keys: number;
  try {
    keys = addToIndex(index, leaseOfKey, main, sub, sealed, SEAL_BYTES, compactRevision);
  } catch (error) {
    throw new BadSnapshot("the snapshot contains an invalid record", { cause: error });
  }
  if (keys === 0) throw new BadSnapshot(`the snapshot lacks the record before revision ${main}.${sub}`);
  return keys;
}
