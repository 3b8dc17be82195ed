// The scheduled backups of one cluster, in a place that other members, clusters and programs may use too. Rules: only
// names with this cluster's series are counted or deleted, and with recipients no plain text gets there.
import { createHash } from "node:crypto";
import { readdir, rm, stat, statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { StateSnapshot } from "../../replica/status.js";
import { causeAndWayOut, fileErrorIn } from "../directory/file-errors.js";
import { StoreError } from "../s3/store-error.js";
import { isUrl } from "../s3/url.js";
import { copyTo, type Destination, openDestination, UNVERIFIED } from "./destination.js";
import { type Fill, withTemporaryFile, writeChecked } from "./local-files.js";
import { backupName, backupsAmong, type NamedBackup } from "./names.js";

/** What a backup leaves free on the disk of the data directory, so that the member can go on writing. */
const RESERVED_BYTES = 256 << 20;
/** Another member may still write or verify its unfinished file, unless that has not changed for so long. */
const ABANDONED_MS = 3 * 3_600_000;

export interface BackupPlan {
  /** A path, or an `s3://` URL. */
  readonly directory: string;
  readonly intervalMs: number;
  readonly keep: number;
  /** Public keys of age. Without any, backups are not encrypted. */
  readonly recipients?: readonly string[];
}

export interface BackupOwner {
  readonly clusterId: string;
  /** Of the first members. A cluster that is formed again after losing all its disks has the same id, but not these. */
  readonly diskIds: readonly string[];
  readonly replica: number;
  /** Empty if the program has storage of its own. */
  readonly dataDir: string;
}

/** The files of the server and of the library differ. */
export interface BackupFormat {
  piecesOf(snapshot: StateSnapshot): AsyncIterable<Uint8Array>;
  /** Rejects unless the file is intact. Resolves with facts for the log. */
  check(path: string, signal: AbortSignal): Promise<object>;
}

type TakeSnapshot = () => Promise<StateSnapshot>;

export class BackupSeries {
  readonly #plan: BackupPlan;
  readonly #owner: BackupOwner;
  readonly #format: BackupFormat;
  readonly #warn: (text: string) => void;
  readonly #series: string;
  /** How the names of this member's temporary folders begin. Null: it writes straight to the directory. */
  readonly #staging: string | null;

  constructor(plan: BackupPlan, owner: BackupOwner, format: BackupFormat, warn: (text: string) => void) {
    this.#plan = plan;
    this.#owner = owner;
    this.#format = format;
    this.#warn = warn;
    const founding = [owner.clusterId, ...owner.diskIds].join();
    this.#series = createHash("sha256").update(founding).digest("hex").slice(0, 8);
    // A member cannot check what it has encrypted, and must not hold a snapshot open for a slow store.
    const isStaged = isUrl(plan.directory) || (plan.recipients ?? []).length > 0;
    this.#staging = isStaged ? `synod-backup-${this.#series}-${owner.replica}-` : null;
  }

  /** Creates the directory, deletes what this member left unfinished, and returns the complete backups. */
  async open(signal: AbortSignal): Promise<{ readonly at: number; readonly isOwn: boolean }[]> {
    if (this.#staging !== null) await clearTemporary(this.#staging).catch(blameTemporary);
    const to = await openDestination(this.#plan.directory, signal);
    const files = (await this.#list(to)).map((file) => ({
      ...file,
      isOwn: file.replica === this.#owner.replica,
    }));
    await this.#delete(
      to,
      files.filter(({ isOwn, isComplete }) => isOwn && !isComplete),
    );
    return files.filter(({ isComplete }) => isComplete);
  }

  /** Saves and verifies a backup, and only then deletes the oldest. `at` is a whole second. */
  async save(at: number, snapshot: TakeSnapshot, signal: AbortSignal): Promise<{ readonly path: string }> {
    const { directory, recipients = [] } = this.#plan;
    const to = await openDestination(directory, signal);
    const name = backupName(at, recipients.length > 0, {
      series: this.#series,
      replica: this.#owner.replica,
    });
    const path = to.placeOf(name);
    // A store that is down shall cost no snapshot. Nothing is deleted there yet: its newest may be unverified.
    if (isUrl(directory)) await to.list();
    // First too, so that keeping fewer makes room on a full disk.
    else await this.#prune(to, name);
    const stage = async (file: string): Promise<object> => {
      const facts = await this.#write(file, snapshot, signal).catch(blameTemporary);
      if (!isUrl(directory)) checkRoom((await stat(file)).size - (await this.#room(directory)), false);
      await copyTo(to, name, file, recipients).catch(async (error: StoreError) => {
        if (error.code === UNVERIFIED) await this.#delete(to, backupsAmong([name]));
        throw error;
      });
      return facts;
    };
    const facts = await (this.#staging === null
      ? this.#write(path, snapshot, signal)
      : withTemporaryFile(stage, this.#staging).catch((error: NodeJS.ErrnoException) =>
          error.syscall === "mkdtemp" ? blameTemporary(error) : Promise.reject(error),
        ));
    await this.#prune(to, name);
    return { path, ...facts };
  }

  async #write(path: string, take: TakeSnapshot, signal: AbortSignal): Promise<object> {
    const room = await this.#room(dirname(path));
    const fill: Fill = async (write) => {
      const snapshot = await take();
      for await (const piece of this.#format.piecesOf(snapshot)) {
        // Within the loop, because leaving it releases the snapshot.
        signal.throwIfAborted();
        checkRoom(snapshot.bytes - room, this.#staging !== null);
        await write(piece);
      }
    };
    return writeChecked(path, fill, (part) => this.#format.check(part, signal));
  }

  /** `newest` stays even if a wrong clock has given later times to others. */
  async #prune(to: Destination, newest: string): Promise<void> {
    const files = await this.#list(to);
    const complete = files.filter(({ isComplete }) => isComplete);
    complete.sort((a, b) => Number(b.name === newest) - Number(a.name === newest) || b.at - a.at);
    await this.#delete(to, [
      ...files.filter(({ isComplete }) => !isComplete),
      ...complete.slice(this.#plan.keep),
    ]);
  }

  async #list(to: Destination): Promise<NamedBackup[]> {
    return (await to.list()).filter(({ series }) => series === this.#series);
  }

  /** Spares what another member is working on. A file that cannot be deleted must not prevent backups. */
  async #delete(to: Destination, files: readonly NamedBackup[]): Promise<void> {
    const causes = new Set<string>();
    for (const { name, replica, isComplete } of files) {
      try {
        const isFree = isComplete || replica === this.#owner.replica;
        if (isFree || Date.now() - (await stat(to.placeOf(name))).mtimeMs > ABANDONED_MS)
          await to.delete(name);
      } catch (error) {
        const { name: kind, code, message } = error as NodeJS.ErrnoException;
        if (kind === "AbortError") throw error;
        if (code !== "ENOENT") causes.add(message);
        // Each of the others would wait for the store just as long.
        if (error instanceof StoreError && error.isTransient) break;
      }
    }
    for (const cause of causes) this.#warn(`cannot delete an old backup: ${cause}`);
  }

  /** Unlimited on a disk of its own: filling that harms nobody, and some network file systems report no size. */
  async #room(folder: string): Promise<number> {
    const { dataDir } = this.#owner;
    if (dataDir === "" || (await stat(folder)).dev !== (await stat(dataDir)).dev)
      return Number.POSITIVE_INFINITY;
    const { bavail, bsize } = await statfs(folder);
    return bavail * bsize - RESERVED_BYTES;
  }
}

function checkRoom(missingBytes: number, isTemporary: boolean): void {
  if (missingBytes <= 0) return;
  const otherwise = isTemporary ? "or set TMPDIR" : "keep fewer backups, or move them";
  throw new Error(
    `it would leave too little disk space for the data directory; free ${Math.ceil(missingBytes / 2 ** 20)} MiB, ${otherwise} to another disk`,
  );
}

async function clearTemporary(prefix: string): Promise<void> {
  for (const name of await readdir(tmpdir()))
    if (name.startsWith(prefix)) await rm(join(tmpdir(), name), { recursive: true, force: true });
}

/** Otherwise a full disk would seem to be that of the destination. */
function blameTemporary(error: unknown): never {
  const ofFile = fileErrorIn(error);
  if (ofFile === null) throw error;
  throw new Error(
    `it needs a temporary copy in ${tmpdir()} (TMPDIR): ${causeAndWayOut(ofFile, tmpdir(), false)}`,
  );
}
