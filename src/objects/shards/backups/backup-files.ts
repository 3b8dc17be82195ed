// Writes a backup row by row into a new database, so it has nothing that was deleted. Each has a temporary folder in
// the data directory until it is read.

import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { PlatformSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import { messageOf } from "../../../base/thrown.js";
import { Closed } from "../../../library/for-products/errors.js";
import { chunksOf } from "../../../library/for-products/files.js";
import { Waiters } from "../../../library/for-products/replicas.js";
import { encodeMeta, NodeDisk, SnapshotFiles, snapshotName } from "../../../library/for-products/storage.js";
import { SNAPSHOT_KEPT_MS, snapshotExpired } from "../../../library/for-products/threads.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import type { SqliteDriver } from "../../../sqlite/shared/native/driver.js";
import type { NodeSnapshot } from "../../node/node-snapshot.js";
import { TEMPORARY } from "../host/copy-backups.js";
import type { Folders } from "../host/copy-folders.js";
import { Regrouping } from "./regrouping.js";

const NO_META = encodeMeta({ sessions: new Sessions(), noted: null });

export interface BackupFilesOptions {
  readonly clock: Clock;
  readonly dataDir: string;
  readonly driver: SqliteDriver;
  readonly folders: Folders;
  randomHex(bytes: number): string;
}

/** Adds the rows of the backup. It may put files into `folder`. */
type Fill = (rows: Regrouping, folder: string) => Promise<void>;
type Warn = (text: string, error: unknown) => void;

export class BackupFiles {
  readonly #options: BackupFilesOptions;
  readonly #warn: Warn;
  readonly #waiters: Waiters;
  readonly #closing = new AbortController();
  /** This is aborted when the node closes. */
  readonly signal: PlatformSignal = this.#closing.signal;
  /** This work still has files to delete. None of these promises rejects. */
  readonly #work = new Set<Promise<unknown>>();

  constructor(options: BackupFilesOptions, warn: Warn) {
    this.#options = options;
    this.#warn = warn;
    this.#waiters = new Waiters(options.clock);
  }

  /** Deletes what an earlier process has left. Call this once, before the first backup. */
  tidy(): Promise<unknown> {
    const { folders, dataDir } = this.#options;
    const removeAll = async (): Promise<void> => {
      for (const name of await folders.list(dataDir))
        if (name.startsWith(TEMPORARY)) await folders.remove(join(dataDir, name));
    };
    return this.#track(removeAll());
  }

  #track(deleting: Promise<void>): Promise<unknown> {
    const done: Promise<unknown> = deleting
      .catch((error: unknown) => this.#warn(`cannot delete temporary files: ${messageOf(error)}`, error))
      .then(() => this.#work.delete(done));
    this.#work.add(done);
    return done;
  }

  async make(fill: Fill): Promise<NodeSnapshot> {
    const { clock, dataDir, randomHex } = this.#options;
    const { signal } = this;
    signal.throwIfAborted();
    const folder = join(dataDir, TEMPORARY + randomHex(8));
    let isRead = false;
    const made = this.#makeIn(folder, fill, () => {
      isRead = true;
      this.#waiters.wake();
    });
    const used = made.then(() =>
      this.#waiters.until(() => isRead, { at: clock.now() + SNAPSHOT_KEPT_MS, signal }),
    );
    void this.#track(Promise.allSettled([used]).then(() => rm(folder, { recursive: true, force: true })));
    return made;
  }

  async #makeIn(folder: string, fill: Fill, onRead: () => void): Promise<NodeSnapshot> {
    const { signal } = this;
    const files = await SnapshotFiles.open(await NodeDisk.open(folder));
    const merged = join(folder, "merged");
    const {
      slot,
      caveats,
      meta = NO_META,
    } = await Regrouping.into([merged], { ...this.#options, signal }, (rows) => fill(rows, folder));
    const { bytes } = await files.write(slot, meta, chunksOf(merged, signal));
    await rm(merged);
    async function* read(): AsyncGenerator<Uint8Array> {
      try {
        yield* chunksOf(join(folder, snapshotName(slot)));
      } catch (cause) {
        if ((cause as NodeJS.ErrnoException).code !== "ENOENT") throw cause;
        signal.throwIfAborted();
        throw snapshotExpired();
      } finally {
        onRead();
      }
    }
    return { slot, bytes, pieces: read(), lentPieces: read(), ...(caveats && { caveats }) };
  }

  async close(): Promise<void> {
    this.#closing.abort(new Closed("this node is closed"));
    await Promise.all(this.#work);
  }
}
