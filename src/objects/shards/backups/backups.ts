// Makes a backup of all shards: the snapshot file that a node with one shard and the same objects would have.
// Rule: it is of one instant (H10) and has every command that was acknowledged before it began, or it has caveats.
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { allKnow } from "../../../base/protocol-versions.js";
import { messageOf } from "../../../base/thrown.js";
import type { OwnOptions } from "../../../library/create-replica.js";
import { chunksOf } from "../../../library/node/backup/local-files.js";
import { NodeDisk } from "../../../library/node/directory/node-disk.js";
import { withBackup } from "../../../library/node/embedded-storage.js";
import { Closed, Unavailable } from "../../../library/replica/calls/errors.js";
import { Waiters } from "../../../library/replica/calls/waiters.js";
import { SnapshotFiles } from "../../../library/replica/snapshots/files.js";
import { snapshotName } from "../../../library/replica/snapshots/names.js";
import { encodeMeta } from "../../../library/replica/state/meta.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import type { SqliteDriver } from "../../../sqlite/driver.js";
import type { Entries } from "../../machine/catalog.js";
import { type BackupCaveats, describeCaveats } from "../../machine/caveats.js";
import type { NodeSnapshot, SnapshotOptions } from "../../node/node-snapshot.js";
import { TEMPORARY } from "../host/copy-backups.js";
import type { Folders } from "../host/copy-folders.js";
import type { ReplyMessage, RouterPort } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import type { View } from "../mesh/view.js";
import { CopyStreams, type CopyStreamsOptions, ShardNotSaved } from "./copy-streams.js";
import { fetchedPath, fetchOneByOne, fetchOneInstant } from "./fetching.js";
import { Regrouping } from "./regrouping.js";
import { placementGroupSource } from "./restoring.js";
import { salvage } from "./salvaging.js";

/** A reader that has opened the file by then can read it to its end. */
export const SNAPSHOT_KEPT_MS = 60_000;
const WAY_OUT = "if it does not recover, snapshot({ local: true }) saves what is left";

export function snapshotExpired(): Unavailable {
  return new Unavailable("the snapshot has expired: take another, and start reading it within a minute");
}

export interface BackupsOptions extends CopyStreamsOptions {
  readonly shards: number;
  readonly dataDir: string;
  readonly driver: SqliteDriver;
  readonly folders: Folders;
}

export class Backups implements RouterPort {
  readonly #options: BackupsOptions;
  readonly #waiters: Waiters;
  readonly #closing = new AbortController();
  readonly #streams: CopyStreams;
  /** What has files to delete. None of it rejects. */
  readonly #work = new Set<Promise<unknown>>();
  #tidied: Promise<unknown> | null = null;

  constructor(options: BackupsOptions) {
    this.#options = options;
    this.#waiters = new Waiters(options.clock);
    this.#streams = new CopyStreams(options, this.#closing.signal);
  }

  /** Makes the placement group's options `backups` and `restore` apply to the objects. */
  backing(entries: Entries): NonNullable<OwnOptions["backing"]> {
    return {
      // A scheduled one is due as soon as the placement group runs, so it waits for the shards however long they take.
      snapshot: () => this.#take({}, Number.POSITIVE_INFINITY),
      convert: (backup) => placementGroupSource(backup, { ...this.#options, entries }),
    };
  }

  onView(view: View): void {
    this.#streams.onView(view);
    if (view.stage === "formed" && !this.#closing.signal.aborted) this.#tidied ??= this.#track(this.#tidy());
    this.#waiters.wake();
  }

  receive(from: NodeId, reply: ReplyMessage): void {
    this.#streams.receive(from, reply);
  }

  /** A shard forms only with all of its founders, so the parts of a restore can go too. */
  async #tidy(): Promise<void> {
    const { folders, dataDir } = this.#options;
    for (const name of await folders.list(dataDir))
      if (name.startsWith(TEMPORARY)) await folders.remove(join(dataDir, name));
  }

  #track(deleting: Promise<void>): Promise<unknown> {
    const { hub } = this.#options;
    const done: Promise<unknown> = deleting
      .catch((error: unknown) =>
        hub.warn({ text: `cannot delete temporary files: ${messageOf(error)}`, error }),
      )
      .then(() => this.#work.delete(done));
    this.#work.add(done);
    return done;
  }

  snapshot(options: SnapshotOptions = {}): Promise<NodeSnapshot> {
    return this.#take(options, this.#options.requestTimeoutMs);
  }

  /** `formingMs` is how long it waits for the shards to be formed. */
  async #take(options: SnapshotOptions, formingMs: number): Promise<NodeSnapshot> {
    const { clock, dataDir, randomHex } = this.#options;
    const { signal } = this.#closing;
    await this.#waiters.until(() => this.#tidied !== null, { at: clock.now() + formingMs, signal });
    const isTidy = (await this.#tidied) !== null;
    signal.throwIfAborted();
    if (!isTidy) throw new Unavailable("cannot take a backup until the shards are formed");
    const folder = join(dataDir, TEMPORARY + randomHex(8));
    let isRead = false;
    const made = this.#make(folder, options, () => {
      isRead = true;
      this.#waiters.wake();
    });
    const used = made.then(() =>
      this.#waiters.until(() => isRead, { at: clock.now() + SNAPSHOT_KEPT_MS, signal }),
    );
    void this.#track(Promise.allSettled([used]).then(() => rm(folder, { recursive: true, force: true })));
    return made;
  }

  async #make(folder: string, options: SnapshotOptions, onRead: () => void): Promise<NodeSnapshot> {
    const { signal } = this.#closing;
    const files = await SnapshotFiles.open(await NodeDisk.open(folder));
    const shards = Array.from({ length: this.#options.shards }, (_, shard) => shard);
    const caveats = await (options.local ? this.#salvage(shards, folder) : this.#fetch(shards, folder));
    const merged = join(folder, "merged");
    const { slot } = await Regrouping.into([merged], { ...this.#options, signal }, async (rows) => {
      rows.caveats = caveats;
      for (const shard of shards) if (!caveats?.missing.includes(shard)) await this.#add(shard, folder, rows);
    });
    const meta = encodeMeta({ sessions: new Sessions(), noted: null });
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

  /** Resolves with null if the snapshots are of one instant. */
  async #fetch(shards: readonly number[], folder: string): Promise<BackupCaveats | null> {
    const { view } = this.#streams;
    // The version never goes down, so a scheduled backup with caveats is older than all without, and displaces none.
    const isOfOneInstant = view.stage === "formed" && allKnow(view.plan, "backupInstant");
    try {
      await (isOfOneInstant ? fetchOneInstant : fetchOneByOne)(this.#streams, shards, folder);
    } catch (error) {
      if (!(error instanceof ShardNotSaved)) throw error;
      throw new Unavailable(`${error.message}; ${WAY_OUT}`, { cause: error.cause });
    }
    return isOfOneInstant ? null : { stale: [], missing: [] };
  }

  async #salvage(shards: readonly number[], folder: string): Promise<BackupCaveats> {
    const caveats = await salvage(this.#streams, shards, folder);
    const { length } = caveats.missing;
    if (length === shards.length)
      throw new Unavailable("no node that this one reaches has a copy of any shard");
    // A script may not look at the result.
    if (length > 0) this.#options.hub.warn({ text: `the backup ${describeCaveats(caveats)}` });
    return caveats;
  }

  async #add(shard: number, folder: string, rows: Regrouping): Promise<void> {
    const path = fetchedPath(folder, shard);
    try {
      await withBackup(path, (backup) => rows.add(backup.state()));
      await rm(path);
    } catch (cause) {
      this.#closing.signal.throwIfAborted();
      throw new ShardNotSaved(shard, cause);
    }
  }

  async close(): Promise<void> {
    this.#closing.abort(new Closed("this node is closed"));
    await Promise.all(this.#work);
  }
}
