// The file of a store, which can be replaced by a smaller copy while it is in use. Rule: the copy gets the file's name
// only when it has the same entries and is flushed, and nothing is written until that name is durable. So after a crash
// either file is as good as the other.
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Database } from "lmdb";
import { isNoSpace, noSpace } from "../../base/no-space.js";
import { StateClosed } from "../../library/for-products/errors.js";
import { StoreCorrupt } from "../kv/records/record-store.js";
import type { StoreSizes } from "../kv/sizes.js";
import { EntryCopy } from "./entry-copy.js";
import { Environment } from "./environment.js";
import { assertIsLmdb } from "./file.js";
import { type Allocate, type Change, type Extent, freeBytesIn, type RoomSource } from "./growth.js";
import type { StoreWatch } from "./store-watch.js";
import { Turns } from "./turns.js";
import { unusedRanges } from "./unused-pages.js";
import type { ValueCopies } from "./values.js";

const DATA_NAME = "data.mdb";
const LOCK_NAME = "lock.mdb";
/** The folder in which the copy is made. */
const COPY_NAME = "defragmenting";
/** Free space that a copy needs in addition to its pages, since room is found for more than a write takes. */
const COPY_MARGIN_BYTES = 16 << 20;
/** Disk space is freed in steps, because the file system delays syncs meanwhile. */
const FREED_AT_ONCE = 32 << 20;
/** Enough for the meta pages, which lmdb reads when it is closed. */
const METAS_BYTES = 128 << 10;

/** Removes what an interrupted defragmentation has left in the store's directory. */
export function removeCopy(directory: string): Promise<void> {
  return rm(join(directory, COPY_NAME), { recursive: true, force: true });
}

/** Writes must go through `StoreFile`, so that a copy learns of them. */
export type ReadDatabase = Pick<
  Database<Uint8Array, Uint8Array>,
  "get" | "getBinary" | "getBinaryFast" | "getKeys" | "getRange" | "getStats" | "resetReadTxn" | "flushed"
>;

export class StoreFile {
  readonly sizes: StoreSizes;
  readonly #directory: string;
  readonly #values: ValueCopies;
  readonly #watch: StoreWatch;
  readonly #room: RoomSource;
  readonly #turns = new Turns();
  #environment: Environment;
  #copy: EntryCopy | null = null;
  #defragmenting: Promise<void> | null = null;
  /** Why the store must not be used any more, if a defragmentation has found a reason. Every write throws it. */
  #failure: unknown = null;
  #isClosed = false;

  private constructor(
    directory: string,
    values: ValueCopies,
    watch: StoreWatch,
    room: RoomSource,
    sizes: StoreSizes,
    environment: Environment,
  ) {
    this.#directory = directory;
    this.#values = values;
    this.#watch = watch;
    this.#room = room;
    this.sizes = sizes;
    this.#environment = environment;
  }

  static async open(
    directory: string,
    values: ValueCopies,
    watch: StoreWatch,
    room: RoomSource,
    sizes: StoreSizes,
  ): Promise<StoreFile> {
    const environment = await Environment.open(directory, await assertIsLmdb(directory), values, room);
    return new StoreFile(directory, values, watch, room, sizes, environment);
  }

  /** It may be another one after any pause, except during `writing`. */
  get db(): ReadDatabase {
    return this.#environment.db;
  }

  extent(): Extent {
    return this.#environment.extent();
  }

  /** Runs `write`, which must await all of its puts and removals, and must not call this again. */
  writing(change: Change, write: () => Promise<void>, bytes?: number): Promise<void> {
    return this.#turns.together(() => {
      if (this.#failure !== null) throw this.#failure;
      return this.#environment.writing(change, write, bytes);
    });
  }

  put(key: Buffer, value: Uint8Array): Promise<unknown> {
    this.#copy?.changes(key, value.length);
    return this.#environment.db.put(key, value);
  }

  remove(key: Buffer): Promise<unknown> {
    this.#copy?.changes(key, 0);
    return this.#environment.db.remove(key);
  }

  answered(answer: Promise<unknown>): Promise<void> {
    return this.#environment.answered(answer);
  }

  /** Gives the unused space back to the file system. A call during another one shares its result. */
  defragment(): Promise<void> {
    this.#defragmenting ??= this.#defragment()
      .catch((error: unknown) => {
        if (error instanceof StoreCorrupt) this.#failure ??= error;
        throw error;
      })
      .finally(() => {
        this.#defragmenting = null;
      });
    return this.#defragmenting;
  }

  async #defragment(): Promise<void> {
    this.#checkIsUsable();
    if (process.platform === "win32") {
      throw new Error(
        "Windows cannot replace its file while it is open; save a snapshot and restore that instead",
      );
    }
    const file = await open(join(this.#directory, DATA_NAME), "r+");
    try {
      const lack = await this.#replaceIfFits(file);
      if (lack === null) return;
      const { deallocate } = this.#room;
      if (deallocate === undefined) throw lack;
      await this.#freeInPlace(file, deallocate);
      // The space is free now, even if the copy still does not fit.
      await this.#replaceIfFits(file);
    } finally {
      await file.close();
    }
  }

  #checkIsUsable(): void {
    if (this.#failure !== null) throw this.#failure;
    if (this.#isClosed || this.#environment.hasFailed) {
      throw new StateClosed("the store was closed before it was defragmented");
    }
  }

  /** Returns null, or the error that says what does not fit. */
  async #replaceIfFits(file: FileHandle): Promise<Error | null> {
    const needed = this.extent().inUse + COPY_MARGIN_BYTES;
    if (needed > (await freeBytesIn(this.#directory))) {
      return noSpace(`a copy of the store needs ${Math.ceil(needed / 2 ** 20)} MiB of free disk space`);
    }
    const old = this.#environment;
    try {
      await this.#replace();
      return null;
    } catch (error) {
      if (isNoSpace(error) && this.#environment === old) return error;
      throw error;
    } finally {
      // If the new name is not durable, the old file must stay whole.
      if (this.#environment !== old) await (this.#failure === null ? discard(old, file) : old.close());
    }
  }

  async #freeInPlace(file: FileHandle, deallocate: Allocate): Promise<void> {
    const { pageBytes } = this.extent();
    await this.#turns.alone(async () => {
      this.#checkIsUsable();
      await this.#environment.forgetPrevious();
      await this.#environment.rest();
      // An older meta page on the disk could lead to other pages.
      await file.datasync().catch((error: unknown) => {
        this.#failure = error;
        throw error;
      });
      for (const { from, bytes } of await unusedRanges(file, pageBytes, () => this.#checkIsUsable())) {
        for (let at = 0; at < bytes; at += FREED_AT_ONCE) {
          this.#checkIsUsable();
          await deallocate(file.fd, from + at, Math.min(FREED_AT_ONCE, bytes - at));
        }
      }
    });
  }

  async #replace(): Promise<void> {
    const old = this.#environment;
    const folder = join(this.#directory, COPY_NAME);
    let next: Environment | undefined;
    try {
      await removeCopy(this.#directory);
      const opened = await Environment.open(folder, old.extent().inUse, this.#values, this.#room);
      next = opened;
      const copy = new EntryCopy(old, opened, this.#values, this.#watch, this.sizes);
      this.#copy = copy;
      while (this.#environment === old) {
        await this.#turns.alone(async () => {
          this.#checkIsUsable();
          if (await copy.step()) await this.#switchTo(opened, folder);
        });
      }
    } finally {
      this.#copy = null;
      if (this.#environment === old) await next?.close();
      await removeCopy(this.#directory);
    }
  }

  async #switchTo(next: Environment, folder: string): Promise<void> {
    // Opened first, because afterwards a lack of descriptors could not be undone.
    const directory = await open(this.#directory, "r");
    try {
      for (const name of [LOCK_NAME, DATA_NAME])
        await rename(join(folder, name), join(this.#directory, name));
      next.movedTo(this.#directory);
      this.#environment = next;
      this.#copy = null;
      await directory.sync().catch((error: unknown) => {
        this.#failure = error;
        throw error;
      });
    } finally {
      await directory.close();
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    // Its caller gets the error.
    await Promise.allSettled([this.#defragmenting]);
    await this.#environment.close();
  }
}

/** Closing would unmap and free the whole file on this thread, so other threads shorten it first. */
async function discard(environment: Environment, file: FileHandle): Promise<void> {
  await environment.rest();
  try {
    const { nlink, size } = await file.stat();
    // Somebody may have linked the file, to keep it.
    for (let left = size; nlink === 0 && left > METAS_BYTES;) {
      left = Math.max(METAS_BYTES, left - FREED_AT_ONCE);
      await file.truncate(left);
    }
  } finally {
    await environment.close();
  }
}
