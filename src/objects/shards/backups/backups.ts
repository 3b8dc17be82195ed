// Makes a backup of all shards: the snapshot file that a node with one shard and the same objects would have.
// Rule: it is of one instant (H10) and has every command that was acknowledged before it began, or it has caveats.
import { rm } from "node:fs/promises";
import { Unavailable } from "../../../library/for-products/errors.js";
import { type OwnOptions, Waiters } from "../../../library/for-products/replicas.js";
import { withBackup } from "../../../library/for-products/storage.js";
import type { Entries } from "../../machine/catalog.js";
import { type BackupCaveats, describeCaveats } from "../../machine/caveats.js";
import type { NodeSnapshot, SnapshotOptions } from "../../node/node-snapshot.js";
import type { ReplyMessage, RouterPort } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import type { View } from "../mesh/view.js";
import { BackupFiles, type BackupFilesOptions } from "./backup-files.js";
import { CopyStreams, type CopyStreamsOptions, ShardNotSaved } from "./copy-streams.js";
import { fetchedPath, fetchOneInstant } from "./fetching.js";
import type { Regrouping } from "./regrouping.js";
import { placementGroupSource } from "./restoring.js";
import { salvage } from "./salvaging.js";

const WAY_OUT = "if it does not recover, snapshot({ local: true }) saves what is left";

export interface BackupsOptions extends CopyStreamsOptions, BackupFilesOptions {
  readonly shards: number;
}

export class Backups implements RouterPort {
  readonly #options: BackupsOptions;
  readonly #waiters: Waiters;
  readonly #files: BackupFiles;
  readonly #streams: CopyStreams;
  #tidied: Promise<unknown> | null = null;

  constructor(options: BackupsOptions) {
    this.#options = options;
    this.#waiters = new Waiters(options.clock);
    this.#files = new BackupFiles(options, (text, error) => options.hub.warn({ text, error }));
    this.#streams = new CopyStreams(options, this.#files.signal);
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
    // A shard forms only with all of its founders, so the parts of a restore can go too.
    if (view.stage === "formed" && !this.#files.signal.aborted) this.#tidied ??= this.#files.tidy();
    this.#waiters.wake();
  }

  receive(from: NodeId, reply: ReplyMessage): void {
    this.#streams.receive(from, reply);
  }

  snapshot(options: SnapshotOptions = {}): Promise<NodeSnapshot> {
    return this.#take(options, this.#options.requestTimeoutMs);
  }

  /** `formingMs` is how long it waits for the shards to be formed. */
  async #take(options: SnapshotOptions, formingMs: number): Promise<NodeSnapshot> {
    const { clock } = this.#options;
    const { signal } = this.#files;
    await this.#waiters.until(() => this.#tidied !== null, { at: clock.now() + formingMs, signal });
    const isTidy = (await this.#tidied) !== null;
    signal.throwIfAborted();
    if (!isTidy) throw new Unavailable("cannot take a backup until the shards are formed");
    return this.#files.make(async (rows, folder) => {
      const shards = Array.from({ length: this.#options.shards }, (_, shard) => shard);
      const caveats = await (options.local ? this.#salvage(shards, folder) : this.#fetch(shards, folder));
      rows.caveats = caveats;
      for (const shard of shards) if (!caveats?.missing.includes(shard)) await this.#add(shard, folder, rows);
    });
  }

  /** The snapshots are of one instant, so there are no caveats. */
  async #fetch(shards: readonly number[], folder: string): Promise<null> {
    try {
      await fetchOneInstant(this.#streams, shards, folder);
    } catch (error) {
      if (!(error instanceof ShardNotSaved)) throw error;
      throw new Unavailable(`${error.message}; ${WAY_OUT}`, { cause: error.cause });
    }
    return null;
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
      this.#files.signal.throwIfAborted();
      throw new ShardNotSaved(shard, cause);
    }
  }

  close(): Promise<void> {
    return this.#files.close();
  }
}
