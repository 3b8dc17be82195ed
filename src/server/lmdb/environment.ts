// One open file of lmdb. Rule: room is found before a write begins, and a write that fails for any other reason than
// lack of room is the last one.
import type { Database } from "lmdb";
import { isNoSpace } from "../../base/no-space.js";
import { firstMapBytes } from "./address-space.js";
import { answered } from "./answer.js";
import { type LmdbStats, openDatabase, threadsOf } from "./database.js";
import { damaged, isOfDamage, notOpened, reading } from "./errors.js";
import { leaveOpenAtExit } from "./exit.js";
import { type Change, type Extent, Growth, type RoomSource } from "./growth.js";
import { TAG_END, TAG_HEAD } from "./keys.js";
import { inRoom } from "./no-space.js";
import { makeRoomForFiles } from "./room.js";
import type { WriteThreads } from "./threads.js";
import type { ValueCopies } from "./values.js";
import { LmdbWrites, sizeOf } from "./writes.js";

export class Environment {
  readonly db: Database<Uint8Array, Uint8Array>;
  readonly #threads: WriteThreads;
  readonly #room: RoomSource;
  #directory: string;
  #growth: Growth;
  /** A write has failed, after which lmdb never confirms a flush or a close. */
  #hasFailed = false;
  /** The last write failed for lack of space. lmdb confirms flushes again after the next successful write. */
  #hadNoRoom = false;

  private constructor(directory: string, values: ValueCopies, room: RoomSource, mapBytes: number) {
    this.db = openDatabase(directory, values, mapBytes);
    this.#threads = threadsOf(this.db);
    this.#room = room;
    this.#directory = directory;
    this.#growth = new Growth(directory, room, () => this.extent());
  }

  /** Opens or creates the file in `directory`, with a map for at least `bytes`. */
  static async open(
    directory: string,
    bytes: number,
    values: ValueCopies,
    room: RoomSource,
  ): Promise<Environment> {
    const mapBytes = firstMapBytes(directory, bytes, room.spareAddressSpace());
    await makeRoomForFiles(directory);
    try {
      return new Environment(directory, values, room, mapBytes);
    } catch (error) {
      throw await notOpened(directory, error);
    }
  }

  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Called when the files are in another directory. No write may be in progress. */
  movedTo(directory: string): void {
    this.#directory = directory;
    this.#growth = new Growth(directory, this.#room, () => this.extent());
  }

  writing(change: Change, write: () => Promise<void>, bytes = sizeOf(change.added)): Promise<void> {
    return this.#growth.within(change, (isDiskFull) => this.#attempt(bytes, write, isDiskFull));
  }

  /**
   * After a write of about `bytes` that failed for lack of space, lmdb continues. After any other failure it does not.
   */
  async #attempt(bytes: number, write: () => Promise<void>, isDiskFull: boolean): Promise<void> {
    try {
      await inRoom(this.#directory, bytes, write, isDiskFull);
      this.#hadNoRoom = false;
    } catch (error) {
      this.#hadNoRoom = isNoSpace(error);
      if (this.#hadNoRoom) throw error;
      this.#hasFailed = true;
      leaveOpenAtExit();
      throw isOfDamage(error) ? damaged(error) : error;
    }
  }

  /** A failed write does not mean that stored data is damaged, although lmdb accepts no more writes. */
  answered(answer: Promise<unknown>): Promise<void> {
    return answered(answer, () => {
      try {
        // Only a new transaction reports that lmdb has given up.
        this.db.resetReadTxn();
        this.db.getBinary(Buffer.of(TAG_HEAD));
      } catch (error) {
        throw new Error(`lmdb stopped after a failed write: ${(error as Error).message}`, {
          cause: error,
        });
      }
    });
  }

  extent(): Extent {
    const stats = this.db.getStats() as LmdbStats;
    const { pageSize: pageBytes, mapSize: mapBytes } = stats;
    // The file begins with two meta pages.
    const pages = 2 + stats.treeBranchPageCount + stats.treeLeafPageCount + stats.overflowPages;
    return { total: (stats.lastPageNumber + 1) * pageBytes, inUse: pages * pageBytes, pageBytes, mapBytes };
  }

  /**
   * lmdb keeps the pages of the state before its last transaction, which may have removed most of the data. Writing the
   * head once more ends that, if there is space for it.
   */
  async forgetPrevious(): Promise<void> {
    const key = Buffer.of(TAG_HEAD);
    this.db.resetReadTxn();
    const head = reading(() => this.db.getBinary(key));
    if (head === undefined) return;
    try {
      await this.writing({ added: [{ sealed: head }], removed: 0 }, () => {
        const writes = new LmdbWrites();
        writes.add(this.db.put(key, head));
        return this.answered(Promise.all([writes.done(), this.db.flushed]));
      });
    } catch (error) {
      if (!isNoSpace(error)) throw error;
    }
  }

  /** Resolves when everything is flushed, and lmdb does nothing with the file until the next write. */
  async rest(): Promise<void> {
    // Nothing is changed, so no space is needed.
    const writes = new LmdbWrites();
    if (this.#hadNoRoom) writes.add(this.db.remove(Buffer.of(TAG_END)));
    await this.answered(writes.done());
    this.#hadNoRoom = false;
    await this.answered(this.db.flushed);
    await this.answered(this.#threads.allEnded());
  }

  async close(): Promise<void> {
    if (this.#hasFailed) return;
    await this.rest();
    await this.db.close();
  }
}
