// Makes a backup of all shards: the snapshot file that a node with one shard and the same objects would have.
// Rule: it has every command that was acknowledged before it began, but each shard is from a moment of its own.
import { rm } from "node:fs/promises";
import { join } from "node:path";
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
import type { StateSnapshot } from "../../../library/replica/status.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import type { SqliteDriver } from "../../../sqlite/driver.js";
import type { Entries } from "../../machine/catalog.js";
import { TEMPORARY } from "../host/copy-backups.js";
import type { Folders } from "../host/copy-folders.js";
import type { HubPort, ReplyMessage, RouterPort } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import { NO_VIEW, type View } from "../mesh/view.js";
import { Route, type RouteOptions } from "../routing/route.js";
import { Regrouping } from "./regrouping.js";
import { placementGroupSource } from "./restoring.js";
import { fetchSnapshot } from "./transfer.js";

/** A reader that has opened the file by then can read it to its end. */
const KEPT_MS = 60_000;

export interface BackupsOptions extends Omit<RouteOptions, "nextNumber"> {
  readonly hub: Pick<HubPort, "send" | "warn">;
  readonly shards: number;
  readonly dataDir: string;
  readonly driver: SqliteDriver;
  readonly folders: Folders;
  randomHex(bytes: number): string;
}

export class Backups implements RouterPort {
  readonly #options: BackupsOptions;
  readonly #waiters: Waiters;
  readonly #closing = new AbortController();
  readonly #routes = new Set<Route>();
  /** What has files to delete. None of it rejects. */
  readonly #work = new Set<Promise<unknown>>();
  #tidied: Promise<unknown> | null = null;
  #view = NO_VIEW;

  constructor(options: BackupsOptions) {
    this.#options = options;
    this.#waiters = new Waiters(options.clock);
  }

  /** Makes the placement group's options `backups` and `restore` apply to the objects. */
  backing(entries: Entries): NonNullable<OwnOptions["backing"]> {
    return {
      snapshot: () => this.snapshot(true),
      convert: (backup) => placementGroupSource(backup, { ...this.#options, entries }),
    };
  }

  onView(view: View): void {
    this.#view = view;
    if (view.stage === "formed" && !this.#closing.signal.aborted) this.#tidied ??= this.#track(this.#tidy());
    for (const route of this.#routes) route.onView(view);
    this.#waiters.wake();
  }

  receive(from: NodeId, reply: ReplyMessage): void {
    for (const route of this.#routes) route.receive(from, reply);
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

  /** A scheduled one is due as soon as the placement group runs, so it waits for the shards however long they take. */
  async snapshot(isScheduled = false): Promise<StateSnapshot> {
    const { clock, requestTimeoutMs, dataDir, randomHex } = this.#options;
    const { signal } = this.#closing;
    const limit = isScheduled ? {} : { at: clock.now() + requestTimeoutMs };
    await this.#waiters.until(() => this.#tidied !== null, { ...limit, signal });
    const isTidy = (await this.#tidied) !== null;
    signal.throwIfAborted();
    if (!isTidy) throw new Unavailable("cannot take a backup until the shards are formed");
    const folder = join(dataDir, TEMPORARY + randomHex(8));
    let isRead = false;
    const made = this.#make(folder, () => {
      isRead = true;
      this.#waiters.wake();
    });
    const used = made.then(() => this.#waiters.until(() => isRead, { at: clock.now() + KEPT_MS, signal }));
    void this.#track(Promise.allSettled([used]).then(() => rm(folder, { recursive: true, force: true })));
    return made;
  }

  async #make(folder: string, onRead: () => void): Promise<StateSnapshot> {
    const { signal } = this.#closing;
    const files = await SnapshotFiles.open(await NodeDisk.open(folder));
    const merged = join(folder, "merged");
    const { slot } = await Regrouping.into([merged], { ...this.#options, signal }, async (rows) => {
      for (let shard = 0; shard < this.#options.shards; shard += 1)
        await this.#add(shard, join(folder, "shard"), rows);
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
        throw new Unavailable("the snapshot has expired: take another, and start reading it within a minute");
      } finally {
        onRead();
      }
    }
    return { slot, bytes, pieces: read(), lentPieces: read() };
  }

  async #add(shard: number, path: string, rows: Regrouping): Promise<void> {
    const { clock, randomHex } = this.#options;
    const { signal } = this.#closing;
    let number = Number.parseInt(randomHex(6), 16);
    const route = new Route(shard, { ...this.#options, nextNumber: () => ++number });
    this.#routes.add(route);
    route.onView(this.#view);
    try {
      await fetchSnapshot(route, path, clock, signal);
      await withBackup(path, (backup) => rows.add(backup.state()));
      await rm(path);
    } catch (cause) {
      signal.throwIfAborted();
      throw new Unavailable(`cannot back up shard ${shard}: ${messageOf(cause)}`, { cause });
    } finally {
      this.#routes.delete(route);
      route.close(new Closed("the transfer has ended"));
    }
  }

  async close(): Promise<void> {
    this.#closing.abort(new Closed("this node is closed"));
    await Promise.all(this.#work);
  }
}
