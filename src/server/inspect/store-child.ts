// Inspects a copy of a store in a separate process, because lmdb may crash the process that reads damaged pages.
// Arguments: the directory, and `deep` to read every record.

import { decodeMeta, type NotedDigest } from "../../library/for-products/storage.js";
import { decodeHead, FRESH_HEAD, type Head } from "../kv/persistence/head.js";
import { loadStore } from "../kv/persistence/loader.js";
import { recordName, StoreCorrupt, UnknownStoreFormat } from "../kv/records/record-store.js";
import type { MvccStore } from "../kv/state/mvcc-store.js";
import { outlinesOf } from "../kv/state/record.js";
import { answerWith } from "../lmdb/reader-process.js";
import { LmdbRecordStore } from "../lmdb/record-store.js";

export interface StoreReport {
  /** Null if the head cannot be read. */
  readonly head: {
    readonly slot: number;
    readonly revision: number;
    readonly compactRevision: number;
    /** The last digest of the state that was saved. */
    readonly noted: NotedDigest | null;
  } | null;
  readonly keys: number;
  readonly bytes: number;
  /** Sentences. */
  readonly faults: readonly string[];
  /** The store is intact, but belongs to another version. */
  readonly isUnknown: boolean;
}

/** Reports at most this many problems, because beyond that the exact number does not matter. */
const MOST_FAULTS = 100;

const NOTHING = { head: null, keys: 0, bytes: 0, isUnknown: false };

async function report(directory: string, isDeep: boolean): Promise<StoreReport> {
  let records: LmdbRecordStore;
  try {
    records = await LmdbRecordStore.open(directory);
  } catch (error) {
    return { ...NOTHING, faults: [sentence(error)], isUnknown: error instanceof UnknownStoreFormat };
  }
  try {
    const bytes = records.head();
    const head = bytes === undefined ? FRESH_HEAD : decodeHead(bytes);
    const { slot, revision, compactRevision } = head;
    const faults: string[] = [];
    const noted = notedIn(head, faults);
    const found = {
      ...NOTHING,
      head: { slot, revision, compactRevision, noted },
      bytes: records.size().inUse,
    };
    if (isDeep) faults.push(...everyRecord(records));
    try {
      const { store } = await loadStore(records);
      if (isDeep) faults.push(...everyKey(records, store));
      return { ...found, keys: store.index.live, faults };
    } catch (error) {
      const text = sentence(error);
      return { ...found, faults: faults.includes(text) ? faults : [...faults, text] };
    }
  } catch (error) {
    return { ...NOTHING, faults: [sentence(error)], isUnknown: error instanceof UnknownStoreFormat };
  } finally {
    await records.close();
  }
}

function notedIn({ slot, meta }: Head, faults: string[]): NotedDigest | null {
  if (slot === 0) return null;
  const decoded = decodeMeta(meta);
  if (decoded === null)
    faults.push(
      "the session table in the head of the store cannot be decoded, although its checksum is correct",
    );
  return decoded?.noted ?? null;
}

function sentence(error: unknown): string {
  if (error instanceof StoreCorrupt || error instanceof UnknownStoreFormat) return error.message;
  throw error;
}

function everyRecord(records: LmdbRecordStore): string[] {
  const faults: string[] = [];
  if (!records.showsEveryKey())
    return ["the pages of lmdb are damaged: it returns more or fewer keys than it counts"];
  for (const { main, sub, read } of records.everything()) {
    try {
      outlinesOf(read(), main, sub);
    } catch (error) {
      if (faults.length < MOST_FAULTS) faults.push(sentence(error));
    }
  }
  return faults;
}

/**
 * Checks that every change in the index has its record. Changes that were compacted are skipped: their records may be
 * gone, while the index checkpoint contains them until the next one.
 */
function everyKey(records: LmdbRecordStore, store: MvccStore): string[] {
  const faults: string[] = [];
  const { index, compactRevision } = store;
  index.visit("", null, (key, id) => {
    index.forEachKept(id, compactRevision, 0, (main, sub) => {
      const fault = faultOf(records, key, main, sub);
      if (fault !== null) faults.push(fault);
      return faults.length < MOST_FAULTS;
    });
    return faults.length < MOST_FAULTS;
  });
  return faults;
}

function faultOf(records: LmdbRecordStore, key: string, main: number, sub: number): string | null {
  try {
    const body = records.read(main, sub);
    if (body === undefined) return `${recordName(main, sub)} is missing, although a key refers to it`;
    return outlinesOf(body, main, sub).some((outline) => outline.key === key)
      ? null
      : `${recordName(main, sub)} belongs to another key than the index says`;
  } catch (error) {
    if (!(error instanceof StoreCorrupt)) throw error;
    // `everyRecord` reports it.
    return null;
  }
}

const [directory, depth] = process.argv.slice(2);
await answerWith(() => report(directory!, depth === "deep"));
