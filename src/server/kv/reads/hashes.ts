// Hashes of everything in the store, for comparing replicas. They read the records in slices.

import { crc32 } from "../../../base/crc32.js";
import { encodeAccountChange } from "../state/account-codec.js";
import type { KvAnswer } from "../state/commands.js";
import { encodeLimits } from "../state/limits-codec.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { frozenRecords, type SlicedRecords } from "./frozen.js";
import { StateHash } from "./state-hash.js";

/** Covers the whole logical state. */
export async function hashState(store: MvccStore, records: SlicedRecords): Promise<KvAnswer> {
  const { revision, compactRevision } = store;
  const hash = new StateHash();
  hash.number(revision);
  hash.number(compactRevision + 1);
  if (store.limits.areUsed) hash.bytes(encodeLimits(store.limits));
  const leases = store.leases.all();
  const sessions = [...store.sessions.all()];
  const accounts = store.accounts.all();
  for (let i = 0; i < leases.length; i += 1) {
    hash.lease(leases[i]!);
    if (i % store.sizes.sliceLeases === 0) await records.yieldToLoop();
  }
  for (let i = 0; i < sessions.length; i += 1) {
    hash.session(sessions[i]!);
    if (i % store.sizes.sliceSessions === 0) await records.yieldToLoop();
  }
  for (let i = 0; i < accounts.length; i += 1) {
    hash.bytes(encodeAccountChange(accounts[i]!));
    if (i % store.sizes.sliceSessions === 0) await records.yieldToLoop();
  }
  const take = (main: number, sub: number, body: Uint8Array): void => {
    hash.number(main);
    hash.number(sub);
    hash.bytes(body);
  };
  for await (const _ of frozenRecords(store, records, revision, compactRevision, take));
  return { kind: "hash", revision, hash: hash.digest() };
}

/** Covers only the keys and their history, up to `upTo`; 0 stands for the newest revision. */
export async function hashHistory(store: MvccStore, records: SlicedRecords, upTo: number): Promise<KvAnswer> {
  const { revision, compactRevision } = store;
  const refusal = store.refusesRead(upTo);
  if (refusal !== null) return { kind: "refused", revision, refusal };
  const hashRevision = upTo > 0 ? upTo : revision;
  const place = new DataView(new ArrayBuffer(16));
  const placeBytes = new Uint8Array(place.buffer);
  let hash = 0;
  const take = (main: number, sub: number, body: Uint8Array): void => {
    place.setFloat64(0, main);
    place.setFloat64(8, sub);
    hash = crc32(body, crc32(placeBytes, hash));
  };
  for await (const _ of frozenRecords(store, records, hashRevision, compactRevision, take));
  return { kind: "historyHash", revision, hash, compactRevision, hashRevision };
}
