// The directory of scheduled backups, which other members, clusters and programs may use too. Rule: only files whose
// names have this cluster's series are counted or deleted.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdir, readdir, rm, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import type { StateSnapshot } from "../../library/replica/status.js";
import { backupBytes, backupPieces } from "../kv/persistence/backup-format.js";
import type { Backup } from "./backup-file.js";
import { writeBackup } from "./write-backup.js";

/** The time in UTC, the series, and the id of the replica that wrote it. */
const NAME = /^synod-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z-([\da-f]{8})-(\d+)\.snap(\.part)?$/;
/** What a backup leaves free on the disk of the data directory, so that the member can go on writing. */
const RESERVED_BYTES = 256 << 20;
/** Another member may still write or verify its unfinished file, unless that has not changed for so long. */
const ABANDONED_MS = 3 * 3_600_000;

export interface BackupOwner {
  readonly clusterId: string;
  /** Of the first members. A cluster that is formed again after losing all its disks has the same id, but not these. */
  readonly diskIds: readonly string[];
  readonly replica: number;
  readonly dataDir: string;
}

export interface SavedBackup {
  readonly path: string;
  readonly revision: number;
  readonly bytes: number;
}

interface BackupFile {
  readonly name: string;
  /** In milliseconds since 1970. */
  readonly at: number;
  readonly isOwn: boolean;
  readonly isComplete: boolean;
}

export class BackupDirectory {
  readonly #path: string;
  readonly #keep: number;
  readonly #owner: BackupOwner;
  readonly #series: string;
  readonly #warn: (text: string) => void;

  constructor(path: string, keep: number, owner: BackupOwner, warn: (text: string) => void) {
    this.#warn = warn;
    this.#path = path;
    this.#keep = keep;
    this.#owner = owner;
    const founding = [owner.clusterId, ...owner.diskIds].join();
    this.#series = createHash("sha256").update(founding).digest("hex").slice(0, 8);
  }

  /** Creates the directory, deletes what this member left unfinished, and returns the complete backups. */
  async open(): Promise<Pick<BackupFile, "at" | "isOwn">[]> {
    const files = await this.#list();
    await this.#delete(files.filter(({ isOwn, isComplete }) => isOwn && !isComplete));
    return files.filter(({ isComplete }) => isComplete);
  }

  /** Saves and verifies a backup, and only then deletes the oldest. `at` is a whole second. */
  async save(at: number, snapshot: () => Promise<StateSnapshot>, signal: AbortSignal): Promise<SavedBackup> {
    const { clusterId, replica } = this.#owner;
    const time = new Date(at).toISOString().replace(/[-:]|\.\d+/g, "");
    const name = `synod-${time}-${this.#series}-${replica}.snap`;
    const path = join(this.#path, name);
    // First too, so that a lower --backup-keep makes room on a full disk.
    await this.#prune(name);
    const room = await this.#room();
    const fill = async (write: (piece: Uint8Array) => Promise<void>): Promise<void> => {
      const { slot, bytes, lentPieces } = await snapshot();
      const trailer = { clusterId, slot, snapshotBytes: bytes };
      for await (const piece of backupPieces(trailer, lentPieces, createHash("sha256"))) {
        // Within the loop, because leaving it releases the snapshot.
        signal.throwIfAborted();
        if (backupBytes(bytes) > room) throw noRoom(backupBytes(bytes) - room);
        await write(piece);
      }
    };
    const { revision, bytes } = await writeBackup(path, fill, (part) => checkInThread(part, signal));
    await this.#prune(name);
    return { path, revision, bytes };
  }

  /** `newest` stays even if a wrong clock has given later times to others. */
  async #prune(newest: string): Promise<void> {
    const files = await this.#list();
    const complete = files.filter(({ isComplete }) => isComplete);
    complete.sort((a, b) => Number(b.name === newest) - Number(a.name === newest) || b.at - a.at);
    await this.#delete([...files.filter(({ isComplete }) => !isComplete), ...complete.slice(this.#keep)]);
  }

  async #list(): Promise<BackupFile[]> {
    await mkdir(this.#path, { recursive: true, mode: 0o700 });
    return (await readdir(this.#path, { withFileTypes: true })).flatMap((entry) => {
      const [name, year, month, day, hour, minute, second, series, replica, part] =
        NAME.exec(entry.name) ?? [];
      const at = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
      if (name === undefined || series !== this.#series || !entry.isFile() || Number.isNaN(at)) return [];
      return { name, at, isOwn: Number(replica) === this.#owner.replica, isComplete: part === undefined };
    });
  }

  /** Spares what another member is working on. A file that cannot be deleted must not prevent backups. */
  async #delete(files: readonly BackupFile[]): Promise<void> {
    for (const { name, isOwn, isComplete } of files) {
      const path = join(this.#path, name);
      try {
        if (isComplete || isOwn || Date.now() - (await stat(path)).mtimeMs > ABANDONED_MS) await rm(path);
      } catch (error) {
        const { code, message } = error as NodeJS.ErrnoException;
        if (code !== "ENOENT") this.#warn(`cannot delete an old backup: ${message}`);
      }
    }
  }

  /** Unlimited on a disk of its own: filling that harms nobody, and some network file systems report no size. */
  async #room(): Promise<number> {
    const [own, data] = await Promise.all([stat(this.#path), stat(this.#owner.dataDir)]);
    if (own.dev !== data.dev) return Number.POSITIVE_INFINITY;
    const { bavail, bsize } = await statfs(this.#path);
    return bavail * bsize - RESERVED_BYTES;
  }
}

function noRoom(missingBytes: number): Error {
  return new Error(
    `it would leave too little disk space for the data directory; free ${Math.ceil(missingBytes / 2 ** 20)} MiB, ` +
      "lower --backup-keep, or move --backup-dir to another disk",
  );
}

async function checkInThread(path: string, signal: AbortSignal): Promise<Backup> {
  const thread = new Worker(new URL("./check-thread.js", import.meta.url), {
    execArgv: [],
    workerData: path,
  });
  try {
    const [backup] = await once(thread, "message", { signal });
    return backup as Backup;
  } finally {
    await thread.terminate();
  }
}
