// A small KV store in the current format, always the same, as the keys and values that LMDB gets. LMDB's own pages are
// left out, because their format is not ours.

import { createHash } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { SnapshotFiles } from "../../src/library/replica/snapshots/files.js";
import { decodeMeta, encodeMeta } from "../../src/library/replica/state/meta.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { encodeRoster, rosterAfter } from "../../src/paxos/cluster/roster.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { backupPieces } from "../../src/server/kv/persistence/backup-format.js";
import {
  compact,
  del,
  put,
  putRequest,
  range,
  txn,
} from "../../src/server/kv/requests/requests-for-tests.js";
import { openLmdb } from "../../src/server/lmdb/database.js";
import { LmdbRecordStore } from "../../src/server/lmdb/record-store.js";
import { checkpointing } from "../support/checkpointing.js";

const PACE = checkpointing(4, 100, 4, 2);

/** In the format of `encodeMeta`: one origin that has executed `settled` commands, and the digest if one was noted. */
export function metaOf(settled: number, notedSlot: number): Uint8Array {
  return Uint8Array.of(5, 1, 1, 1, settled, 0, notedSlot, notedSlot === 0 ? 0 : 42);
}

/** With a roster of this protocol version. */
export function metaWithVersion(version: number): Uint8Array {
  const roster = rosterAfter(null, 1, encodeRoster(0, { nextId: 1, version, members: [] }))!;
  return encodeMeta({ ...decodeMeta(metaOf(6, 0))!, roster });
}

/**
 * Puts, a delete, a transaction, a compaction, a checkpoint of the index, and records after it. If `isPacked`, those of
 * the transaction are a pack.
 */
export async function writeStore(directory: string, isPacked = false): Promise<void> {
  const machine = await KvMachine.open(await LmdbRecordStore.open(directory), PACE);
  machine.apply(put("a", "1"));
  machine.apply(put("b", "2"));
  machine.apply(put("c/ü", "x".repeat(40)));
  machine.apply(del("a"));
  machine.apply(put("b", "3"));
  await machine.commit(7, metaOf(5, 0));
  await machine.commit(8, isPacked ? metaWithVersion(5) : metaOf(6, 0));
  machine.apply(compact(3));
  machine.apply(txn([], [{ requestPut: putRequest("d", "") }, { requestPut: putRequest("e", "5") }]));
  await machine.commit(10, metaOf(8, 0));
  await machine.settled();
  await machine.commit(11, metaOf(9, 11));
  await machine.close();
}

/** A backup of that store's state. */
export async function writeBackup(directory: string, protocolVersion?: number): Promise<Uint8Array> {
  const machine = await KvMachine.open(await LmdbRecordStore.open(directory));
  return backupOf(machine, protocolVersion).finally(() => machine.close());
}

/** The machine must have been committed. */
export async function backupOf(machine: KvMachine, protocolVersion?: number): Promise<Uint8Array> {
  const { slot, meta } = machine.held();
  const files = await SnapshotFiles.open(new MemoryDisk());
  const info = await files.write(slot, meta, machine.snapshot(protocolVersion));
  const trailer = { clusterId: "00000000deadbeef", slot, snapshotBytes: info.bytes };
  return buffer(backupPieces(trailer, files.pieces(info, 4096), createHash("sha256")));
}

/** The contents of the store in `directory`, according to the current reader. */
export async function readStore(directory: string): Promise<string> {
  const records = await LmdbRecordStore.open(directory);
  const machine = await KvMachine.open(records);
  const { slot, meta } = machine.held();
  const answers = [
    { slot, meta: Buffer.from(meta).toString("hex") },
    await machine.query({ kind: "status" }),
    await machine.query({ kind: "hash" }),
    await machine.query({ kind: "range", request: range("\0", { rangeEnd: "\0" }) }),
    await machine.query({ kind: "range", request: range("b", { revision: 4 }) }),
  ];
  await machine.close();
  return answers.map((answer) => `${JSON.stringify(answer, readable)}\n`).join("");
}

function readable(name: string, value: unknown): unknown {
  // The number of pages is up to LMDB.
  if (name === "size" || name === "sizeInUse") return undefined;
  if (typeof value === "bigint") return value.toString();
  return value instanceof Uint8Array ? Buffer.from(value).toString("latin1") : value;
}

const RAW = { encoding: "binary", keyEncoding: "binary" } as const;

/** Every key with its value in hex, one per line. */
export async function dump(directory: string): Promise<string> {
  const db = openLmdb<Buffer, Buffer>({ path: directory, noSubdir: false, ...RAW });
  const lines: string[] = [];
  for (const { key, value } of db.getRange({}))
    lines.push(`${key.toString("hex")} ${value.toString("hex")}\n`);
  await db.close();
  return lines.join("");
}

/** The inverse of `dump`. */
export async function load(directory: string, text: string): Promise<void> {
  const db = openLmdb<Buffer, Buffer>({ path: directory, noSubdir: false, ...RAW });
  for (const line of text.trimEnd().split("\n")) {
    const [key, value] = line.split(" ").map((part) => Buffer.from(part, "hex"));
    await db.put(key!, value!);
  }
  await db.flushed;
  await db.close();
}
