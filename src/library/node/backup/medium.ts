// How scheduled backups and the pieces of the archive get to their destination. Rules: with recipients, no plain text
// gets there, and nothing fills the disk of the data directory.

import { readdir, rm, stat, statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import type { PlatformSignal } from "../../../base/cancel.js";
import { nextTurn } from "../../../runtime/timers.js";
import { causeAndWayOut, fileErrorIn } from "../directory/file-errors.js";
import { randomHex } from "../random-hex.js";
import { isUrl } from "../s3/url.js";
import type { Access, Chunks, Destination } from "./destination.js";
import { copyOf } from "./destination.js";
import type { Fill } from "./local-files.js";
import { withTemporaryFile, writeChecked } from "./local-files.js";
import { foundingSeriesOf } from "./names.js";
import { openDestination } from "./open-destination.js";
import type { BackupFormat, BackupOwner, BackupPlan, TakeSnapshot } from "./plan.js";

/** What a backup leaves free on the disk of the data directory, so that the member can go on writing. */
const RESERVED_BYTES = 256 << 20;
/** Encryption runs on the thread that serves clients, so it takes small steps. */
const SEAL_STEP_BYTES = 64 << 10;

/** The searches have another implementation, in memory. */
export interface BackupMedium {
  readonly randomHex: (bytes: number) => string;
  open(access: Access): Promise<Destination>;
  /** Deletes the temporary files of an earlier process. */
  tidy(): Promise<void>;
  /** Stores and verifies a backup. Resolves with facts for the log. */
  store(to: Destination, name: string, snapshot: TakeSnapshot, signal: PlatformSignal): Promise<object>;
  /** The bytes to store for a piece of the archive. */
  seal(plain: Uint8Array): Promise<Uint8Array>;
}

export class NodeMedium implements BackupMedium {
  readonly randomHex: BackupMedium["randomHex"] = randomHex;
  readonly #plan: BackupPlan;
  readonly #owner: BackupOwner;
  readonly #format: BackupFormat;
  /** How the names of this member's temporary folders begin. Null: it writes straight to the directory. */
  readonly #staging: string | null;

  constructor(plan: BackupPlan, owner: BackupOwner, format: BackupFormat) {
    this.#plan = plan;
    this.#owner = owner;
    this.#format = format;
    // A member cannot check what it has encrypted, and must not hold a snapshot open for a slow store.
    const isStaged = isUrl(plan.directory) || (plan.recipients ?? []).length > 0;
    this.#staging = isStaged ? `synod-backup-${foundingSeriesOf(owner)}-${owner.replica}-` : null;
  }

  open(access: Access): Promise<Destination> {
    return openDestination(this.#plan.directory, { ...access, credentials: this.#plan.credentials });
  }

  async tidy(): Promise<void> {
    if (this.#staging !== null) await clearTemporary(this.#staging).catch(blameTemporary);
  }

  async seal(plain: Uint8Array): Promise<Uint8Array> {
    const { directory, recipients = [] } = this.#plan;
    if (!isUrl(directory)) checkRoom(plain.length - (await this.#room(directory)), false);
    if (recipients.length === 0) return plain;
    return buffer((await import("./age.js")).encrypted(inSteps(plain), recipients));
  }

  store(to: Destination, name: string, snapshot: TakeSnapshot, signal: PlatformSignal): Promise<object> {
    if (this.#staging === null) return this.#write(to.placeOf(name), snapshot, signal);
    const { directory, recipients = [] } = this.#plan;
    const stage = async (file: string): Promise<object> => {
      const facts = await this.#write(file, snapshot, signal).catch(blameTemporary);
      if (!isUrl(directory)) checkRoom((await stat(file)).size - (await this.#room(directory)), false);
      await to.add(name, copyOf(file, recipients));
      return facts;
    };
    return withTemporaryFile(stage, this.#staging).catch((error: NodeJS.ErrnoException) =>
      error.syscall === "mkdtemp" ? blameTemporary(error) : Promise.reject(error),
    );
  }

  async #write(path: string, take: TakeSnapshot, signal: PlatformSignal): Promise<object> {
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
    return writeChecked(path, "refuse", fill, (part) => this.#format.check(part, signal));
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

async function* inSteps(bytes: Uint8Array): Chunks {
  for (let at = 0; at < bytes.length; at += SEAL_STEP_BYTES) {
    yield bytes.subarray(at, at + SEAL_STEP_BYTES);
    await nextTurn();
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
