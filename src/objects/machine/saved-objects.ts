// Opens, commits and replaces the database of the objects, together with the rest of the replicated state.

import { assert } from "../../base/assert.js";
import type { CancelSignal } from "../../base/cancel.js";
import { isNoSpace, noSpace } from "../../base/no-space.js";
import { SINCE } from "../../base/protocol-versions.js";
import { messageOf } from "../../base/thrown.js";
import {
  type DurableState,
  decodeProgress,
  type ScrubStep,
  type StatePlace,
  stateBytes,
  stateIn,
} from "../../library/for-products/machines.js";
import { nextTurn, performance } from "../../runtime/timers.js";
import { DatabaseFiles } from "../../sqlite/shared/files/database-files.js";
import { localErrorOf, type SqliteDriver } from "../../sqlite/shared/native/driver.js";
import { ObjectDatabase } from "../store/database.js";
import { ObjectStore } from "../store/store.js";
import type { BatchName } from "./batch.js";
import type { SavedSessions } from "./call-sessions.js";
import { type Catalog, EMPTY_CATALOG } from "./catalog.js";
import { type BackupCaveats, restoredWith } from "./caveats.js";
import type { Objects } from "./objects.js";
import { checkProgram, checkVersions } from "./shapes.js";

/** The folder of the database, in the data directory of a replica. */
export const OBJECTS_NAME = "objects";

/** What a commit saves beside the rows. */
export interface Head {
  readonly slot: number;
  readonly meta: Uint8Array;
  /** These are the bytes of `NamedCommands.progress`: the time, the ballot and the version of the state. */
  readonly progress: Uint8Array;
  readonly catalog: Catalog;
  readonly effectCount: number;
  readonly digest: number;
  readonly sessions?: SavedSessions;
  /** These two come with the first batch. */
  readonly lastBatch?: BatchName;
  readonly slowCommands?: ReadonlyMap<string, number>;
  /** Only a backup of shards has these. The first commit after a restore drops them. */
  readonly caveats?: BackupCaveats;
}

/** How many copies of shards share the memory of the node. It changes as they move. */
export interface Share {
  readonly copies: number;
}

/** How long the check of a backup keeps the thread at a time. */
const CHECK_MS = 2;
const NOTHING = new Uint8Array(0);
const EMPTY: Head = {
  slot: 0,
  meta: NOTHING,
  progress: NOTHING,
  catalog: EMPTY_CATALOG,
  effectCount: 0,
  digest: 0,
};

interface Opened {
  readonly database: ObjectDatabase;
  readonly head: Head;
  close(): void;
}

interface SavedObjectsOptions {
  readonly driver: SqliteDriver;
  readonly cacheSize: number;
  readonly share: Share;
  progress(): Uint8Array;
  resume(progress: Uint8Array): void;
}

export class SavedObjects implements DurableState {
  /** A commit blocks the process, so it is small. The longer it waits, the more commands share a row's write. */
  readonly commitAfter: { readonly bytes: number; readonly ms: number };
  readonly snapshotsLastCommit = true;
  readonly #objects: Objects;
  readonly #options: SavedObjectsOptions;
  #openFiles: DatabaseFiles | null = null;
  #head = EMPTY;
  #tell: StatePlace["tell"] = () => {};

  constructor(objects: Objects, options: SavedObjectsOptions) {
    this.#objects = objects;
    this.#options = options;
    this.commitAfter = { bytes: Math.max(1 << 20, (8 << 20) / options.share.copies), ms: 3000 };
  }

  get #files(): DatabaseFiles {
    assert(this.#openFiles !== null, "the database is opened before it is used");
    return this.#openFiles;
  }

  async openIn(place: StatePlace): Promise<void> {
    const [files, opened] = await DatabaseFiles.open(place, OBJECTS_NAME, (path) =>
      // With shards, the placement group has the catalog that decides.
      this.#open(path, place.mustSync, this.#objects.place.shards === 1 ? checkVersions : undefined),
    );
    this.#openFiles = files;
    this.#tell = place.tell;
    try {
      this.#use(opened);
      if (!opened.database.canShrink) await this.#makeShrinkable(opened.database);
    } catch (error) {
      await this.close();
      throw error;
    }
    this.#objects.reclaim = (isDiskFull) => this.#reclaim(isDiskFull);
  }

  /** Rewrites a file of Synod 0.5.0 or earlier, which still reads the result. If that fails, the old file stays. */
  async #makeShrinkable(database: ObjectDatabase): Promise<void> {
    const files = this.#files;
    const { mustSync, folder } = files;
    try {
      // Filling the disk would stop the logs of the other shards.
      if (folder.room() < 2 * database.usedBytes) throw noSpace("the disk has too little space for a copy");
      await files.replace((path) => database.copyInto(path), {
        check: (path) => this.#open(path, mustSync).close(),
        switchTo: (path) => this.#use(this.#open(path, mustSync)),
      });
    } catch (error) {
      if (!isNoSpace(error) && localErrorOf(error) === null) throw error;
      this.#tell(
        `${folder.current} cannot give space back to its disk until it is rewritten, which has failed (${messageOf(error)}): the next start tries again`,
      );
    }
  }

  #reclaim(isDiskFull: boolean): boolean {
    const files = this.#files;
    const { database } = this.#objects.store;
    if (files.isInUse || !database.hasSpaceToReclaim(isDiskFull)) return false;
    try {
      files.commit((onLogged) => database.reclaim(isDiskFull, onLogged));
      return true;
    } catch (error) {
      // The replica reports a full disk, and nothing is lost.
      if (isNoSpace(error)) return false;
      throw error;
    }
  }

  useProtocol(protocolVersion: number): void {
    this.#objects.knowsSafeDeploys = protocolVersion >= SINCE.safeDeploys;
  }

  #open(path: string, mustSync: boolean, check?: typeof checkProgram): Opened {
    const { driver, share } = this.#options;
    const database = new ObjectDatabase(driver, path, mustSync, { sharers: share.copies });
    try {
      const record = database.head();
      const head = record === null ? EMPTY : (stateIn(record) as Head);
      check?.(head.catalog.entries, this.#objects.ownEntries);
      return { database, head, close: () => database.close() };
    } catch (error) {
      database.close();
      throw error;
    }
  }

  #use({ database, head }: Opened): void {
    const objects = this.#objects;
    const { cacheSize, share } = this.#options;
    objects.openStore?.database.close();
    objects.openStore = new ObjectStore(database, () => cacheSize / share.copies, head.digest);
    objects.sessions.saved = head.sessions;
    objects.lastBatch = head.lastBatch ?? null;
    objects.slowCommands = head.slowCommands ?? new Map();
    objects.catalog = head.catalog;
    objects.effectCount = head.effectCount;
    this.#options.resume(head.progress);
    this.#head = head;
    objects.changes += 1;
    objects.onChange(null);
  }

  held(): Pick<Head, "slot" | "meta"> {
    return { slot: this.#head.slot, meta: this.#head.meta };
  }

  uncommittedBytes(): number {
    return this.#objects.openStore?.database.uncommittedBytes ?? 0;
  }

  stateBytes(): number {
    return this.#objects.openStore?.database.usedBytes ?? 0;
  }

  async commit(slot: number, meta: Uint8Array): Promise<void> {
    const { store, catalog, effectCount, sessions, lastBatch, slowCommands } = this.#objects;
    const progress = this.#options.progress();
    const head: Head = {
      slot,
      meta: Uint8Array.from(meta),
      progress,
      catalog,
      effectCount,
      digest: store.digest,
      ...(sessions.saved && { sessions: sessions.saved }),
      ...(lastBatch && { lastBatch, slowCommands }),
    };
    this.#files.commit((onLogged) =>
      store.database.commit(stateBytes(head), decodeProgress(progress).now, () => {
        this.#head = head;
        onLogged();
      }),
    );
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return this.#files.snapshot();
  }

  /** `isOfThisCluster` is false for a backup. */
  async restore(chunks: AsyncIterable<Uint8Array>, isOfThisCluster: boolean): Promise<void> {
    const { mustSync } = this.#files;
    await this.#files.replace(chunks, {
      check: (path) => this.#open(path, mustSync, isOfThisCluster ? undefined : checkProgram).close(),
      switchTo: (path) => this.#use(this.#open(path, mustSync)),
    });
    if (!isOfThisCluster) {
      // The nodes of a new cluster count their starts and calls from the beginning.
      this.#objects.sessions.saved = undefined;
      this.#objects.lastBatch = null;
    }
    if (this.#head.caveats !== undefined) this.#tell(restoredWith(this.#head.caveats));
  }

  checkSnapshot(chunks: AsyncIterable<Uint8Array>, signal: CancelSignal): Promise<void> {
    return this.#files.checkSnapshot(chunks, async (path) => {
      const copy = new ObjectDatabase(this.#options.driver, path, false, { loadsLater: true });
      try {
        for (const _ of copy.load()) await nextTurn();
        while (!signal.aborted) {
          const until = performance.now() + CHECK_MS;
          if (copy.scrub(() => performance.now() >= until).isEnd) return null;
          await nextTurn();
        }
        throw signal.reason;
      } finally {
        copy.close();
      }
    });
  }

  scrub(isOver: () => boolean): ScrubStep {
    return this.#objects.store.database.scrub(isOver);
  }

  /** The replica also calls this after errors that have left the file intact. */
  async condemn(): Promise<void> {
    if (this.#objects.openStore?.database.isDamaged === true) await this.#files.folder.giveUp();
  }

  async close(): Promise<void> {
    const store = this.#objects.openStore;
    this.#objects.openStore = null;
    if (store !== null) await this.#files.close(store.database);
  }
}
