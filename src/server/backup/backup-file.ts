// Reads backup files. Everything is checked before anything is used: the hash of the whole file, and every record.
import { createHash } from "node:crypto";
import { stat } from "node:fs/promises";
import { basename, dirname, resolve } from "node:path";
import { isIoError } from "../../base/io-error.js";
import { BadBackup } from "../../library/for-products/errors.js";
import {
  type DiskFile,
  decodeFirstSector,
  FrameWalk,
  META,
  NodeDisk,
  payloadOf,
  SECTOR,
  SNAPSHOT_FORMAT,
  type SnapshotInfo,
} from "../../library/for-products/storage.js";
import type { KeyValue } from "../../transport/proto/gen/kv.js";
import {
  BACKUP_FORMAT,
  type BackupTrailer,
  backupBytes,
  decodeTrailer,
  HASH_BYTES,
  TRAILER_BYTES,
} from "../kv/persistence/backup-format.js";
import { loadSnapshot } from "../kv/persistence/loader.js";
import { BadSnapshot, framesOf as stateFramesOf } from "../kv/persistence/snapshot.js";
import { KeptRevisions } from "../kv/reads/kept-revisions.js";
import { MemoryRecordStore } from "../kv/records/memory-record-store.js";
import { recordsIn } from "../kv/records/pack.js";
import { recordName, SEAL_BYTES, type StoredEntry, unseal } from "../kv/records/record-store.js";
import type { LimitValues } from "../kv/state/cluster-limits.js";
import type { MvccStore } from "../kv/state/mvcc-store.js";
import { decodePut, deletedAt, isTombstone, outlinesOf } from "../kv/state/record.js";
import { isBolt } from "./bolt-file.js";
import { damaged } from "./etcd-snapshot.js";
import type { History } from "./history.js";

const READ_BYTES = 1 << 20;

export interface Backup {
  readonly path: string;
  readonly bytes: number;
  /** SHA-256 of everything before it, as 64 hex digits. */
  readonly sum: string;
  /** The cluster that the backup was taken from. */
  readonly clusterId: string;
  readonly snapshot: SnapshotInfo;
  readonly revision: number;
  readonly keys: number;
  /** It was saved before the cutover of a migration. */
  readonly isMigrating: boolean;
}

/** Checks the whole file. Rejects with `BadBackup`, or with the system's error. */
export async function checkBackup(path: string, skipsHashCheck = false): Promise<Backup> {
  try {
    return await checkFile(path, skipsHashCheck);
  } catch (error) {
    // The error must come from this file, because nothing else is read.
    throw isIoError(error) ? damaged(path, "the disk cannot read all of it (EIO)") : error;
  }
}

async function checkFile(path: string, skipsHashCheck: boolean): Promise<Backup> {
  const kind = await stat(path);
  if (kind.isDirectory()) {
    throw new BadBackup(
      `${path} is a directory: for the data directory of a stopped member, use synod status`,
    );
  }
  if (!kind.isFile()) throw new BadBackup(`${path} is not a file`);
  return withFile(path, async (file) => {
    const { trailer, sum, bytes } = await checkWhole(path, file, skipsHashCheck);
    const first = decodeFirstSector(await file.read(0, SECTOR));
    if (first === null || first.slot !== trailer.slot || first.bytes !== trailer.snapshotBytes) {
      throw damaged(path, "it does not contain the snapshot that its trailer describes");
    }
    if (first.format !== SNAPSHOT_FORMAT)
      throw unknown(`the snapshot in ${path}`, first.format, SNAPSHOT_FORMAT);
    const snapshot = { slot: first.slot, bytes: first.bytes, sum: first.sum };
    const { revision, liveKeys: keys, limits } = await checkState(path, file, snapshot);
    return {
      path,
      bytes,
      sum,
      clusterId: trailer.clusterId,
      snapshot,
      revision,
      keys,
      isMigrating: limits.isMigrating,
    };
  });
}

function openFile(path: string): Promise<DiskFile> {
  const full = resolve(path);
  return NodeDisk.forReading(dirname(full)).open(basename(full), false);
}

async function withFile<T>(path: string, use: (file: DiskFile) => Promise<T>): Promise<T> {
  const file = await openFile(path);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

/** Checks the length, the trailer and the hash of the whole file. */
async function checkWhole(
  path: string,
  file: DiskFile,
  skipsHashCheck: boolean,
): Promise<{ readonly trailer: BackupTrailer; readonly sum: string; readonly bytes: number }> {
  const bytes = await file.size();
  const hashAt = bytes - HASH_BYTES;
  if (hashAt % TRAILER_BYTES !== 0 || hashAt < SECTOR + TRAILER_BYTES) throw await noBackup(path, file);
  const trailer = decodeTrailer(await file.read(hashAt - TRAILER_BYTES, TRAILER_BYTES));
  if (trailer === null) throw await noBackup(path, file);
  if (trailer.format !== BACKUP_FORMAT) throw unknown(path, trailer.format, BACKUP_FORMAT);
  if (backupBytes(trailer.snapshotBytes) !== bytes)
    throw damaged(path, `its length, ${bytes} bytes, does not match its trailer`);
  const hash = createHash("sha256");
  for (let at = 0; at < hashAt; at += READ_BYTES)
    hash.update(await file.read(at, Math.min(READ_BYTES, hashAt - at)));
  const sum = hash.digest("hex");
  const said = Buffer.from(await file.read(hashAt, HASH_BYTES)).toString("hex");
  if (sum !== said && !skipsHashCheck) throw damaged(path, "its SHA-256 checksum is wrong");
  return { trailer, sum, bytes };
}

async function noBackup(path: string, file: DiskFile): Promise<BadBackup> {
  const head = Buffer.from(await file.read(0, SECTOR));
  if (isBolt(head)) return new BadBackup(`${path} is a snapshot of etcd: save it with etcdctl snapshot save`);
  const first = decodeFirstSector(head);
  if (first === null)
    return new BadBackup(`${path} is not a snapshot of Synod: create one with synod snapshot save`);
  const isFromDirectory = first.bytes === (await file.size());
  return new BadBackup(
    isFromDirectory
      ? `${path} is a snapshot file from a data directory, which lacks the id of its cluster, or a backup of a program: ` +
          "for a server, create one with synod snapshot save; for a database or a volume, use synod sql restore; " +
          "for objects or a state machine, pass it as the restore option"
      : `${path} is truncated, or was changed: use another copy, or save it again`,
  );
}

function unknown(what: string, format: number, known: number): BadBackup {
  return new BadBackup(
    `${what} has format ${format}, but this version supports ${known}: use a version that supports it`,
  );
}

/** Checks every frame, and every record in it. The state is returned without its records. */
async function checkState(path: string, file: DiskFile, info: SnapshotInfo): Promise<MvccStore> {
  const load = async (entries: readonly StoredEntry[]): Promise<void> => {
    for (const { main, sub, sealed } of entries.flatMap(recordsIn)) unseal(sealed, main, sub, recordName);
  };
  const nowhere = { load, abandon: async () => {} };
  try {
    return (await loadSnapshot(framesOf(path, file, info), new MemoryRecordStore(), nowhere)).store;
  } catch (error) {
    if (!(error instanceof BadSnapshot)) throw error;
    throw damaged(path, error.message);
  }
}

async function* framesOf(path: string, file: DiskFile, info: SnapshotInfo): AsyncGenerator<Uint8Array> {
  const walk = new FrameWalk(file, info.bytes);
  while (walk.position < info.bytes) {
    const { position } = walk;
    const frame = await walk.next();
    if (frame === null) throw damaged(path, `the frame at byte ${position} is damaged`);
    if (frame.kind !== META) yield payloadOf(frame);
  }
  if (!walk.isAt(info)) throw damaged(path, "its frames belong to another snapshot");
}

/** What a file that has been checked says about its cluster. `meta` is what the replica saves beside its state. */
export function readLabel(path: string): Promise<BackupTrailer & { readonly meta: Uint8Array }> {
  return withFile(path, async (file) => {
    const trailerAt = (await file.size()) - HASH_BYTES - TRAILER_BYTES;
    const trailer = decodeTrailer(await file.read(trailerAt, TRAILER_BYTES))!;
    const walk = new FrameWalk(file, trailer.snapshotBytes);
    const pieces: Uint8Array[] = [];
    for (let frame = await walk.next(); frame?.kind === META; frame = await walk.next())
      pieces.push(Uint8Array.from(payloadOf(frame)));
    return { ...trailer, meta: Buffer.concat(pieces) };
  });
}

/** Passes the state to `use`, and checks it again while it is read. */
export function withState(
  { path, snapshot }: Backup,
  use: (chunks: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<void> {
  return withFile(path, (file) => use(framesOf(path, file, snapshot)));
}

interface BackupHistory extends History {
  /** The limits that an operator has set, and those in effect. */
  readonly overrides: LimitValues;
  readonly limits: Required<LimitValues>;
  /** About how many changes it has. */
  readonly records: number;
}

export async function historyOf(backup: Backup): Promise<BackupHistory> {
  const { path, snapshot } = backup;
  const store = await withFile(path, (file) => checkState(path, file, snapshot));
  // A backup of 0.3.0 may have a compacted put without its delete, and only the index is repaired (`revived-keys.ts`).
  const kept = await KeptRevisions.of(store, store.revision, store.compactRevision, async () => {});
  return {
    revision: store.revision,
    compactRevision: store.compactRevision,
    leases: [...store.leases.values()],
    accounts: store.accounts.all(),
    overrides: store.limits.state.overrides,
    limits: store.limits.values,
    records: store.indexed,
    changes: () => changesOf(backup, kept),
  };
}

async function* changesOf({ path, snapshot }: Backup, kept: KeptRevisions): AsyncGenerator<KeyValue> {
  const file = await openFile(path);
  try {
    for await (const frame of stateFramesOf(framesOf(path, file, snapshot))) {
      if (frame.kind !== "records" && frame.kind !== "entries") continue;
      const records = frame.kind === "records" ? frame.records : frame.entries.flatMap(recordsIn);
      for (const { main, sub, sealed } of records) {
        if (!kept.has(main, sub)) continue;
        // A copy, because the frame's memory is used again.
        const body = new Uint8Array(sealed.subarray(SEAL_BYTES));
        if (!isTombstone(body)) yield decodePut(body, main, sub);
        else for (const { key } of outlinesOf(body, main, sub)) yield deletedAt(key, main);
      }
    }
  } finally {
    await file.close();
  }
}
