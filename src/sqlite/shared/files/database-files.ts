// The life of a database on disk: it is opened, committed, copied, replaced, and given up if it is damaged.
// Rule: after a commit the database's file alone has the state, so a snapshot is that file.

import { existsSync, statSync } from "node:fs";
import { type FileHandle, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { lacksDescriptors } from "../../../base/no-descriptors.js";
import { isNoSpace, noSpace } from "../../../base/no-space.js";
import { messageOf } from "../../../base/thrown.js";
import { DataDirectoryError, StateClosed, StateCorrupt } from "../../../library/for-products/errors.js";
import type { StatePlace } from "../../../library/for-products/machines.js";
import { localErrorOf } from "../native/driver.js";
import { DatabaseFolder } from "./database-folder.js";
import { chunksOf, FrozenFile, loggedPagesOf } from "./frozen-file.js";

interface Closable {
  close(): void;
}

/** The content of a database, or a function that writes one. */
type Source = AsyncIterable<Uint8Array> | ((path: string) => void);

interface Replacement {
  /** Throws if the file that was received cannot be used. */
  check(path: string): void | Promise<void>;
  /** Opens the new database, and closes the old one. */
  switchTo(path: string): void;
}

export class DatabaseFiles {
  readonly folder: DatabaseFolder;
  readonly mustSync: boolean;
  /** Open as long as the database is, because closing any descriptor of a file ends the process's locks on it. */
  #file: FileHandle;
  /** Set while a part of the last commit is only in the write-ahead log. */
  #lackOfSpace: Error | null = null;
  #snapshots: FrozenFile[] = [];
  #snapshotCount = 0;
  #isReplacing = false;

  private constructor(folder: DatabaseFolder, mustSync: boolean, file: FileHandle) {
    this.folder = folder;
    this.mustSync = mustSync;
    this.#file = file;
  }

  /** Opens the database in the folder `name`. If `connect` finds it damaged, it gets an empty one. */
  static async open<Database extends Closable>(
    { dataDir, mustSync, tell, waitForDescriptors }: StatePlace,
    name: string,
    connect: (path: string) => Database,
  ): Promise<[DatabaseFiles, Database]> {
    const folder = await DatabaseFolder.open(dataDir, name, mustSync, waitForDescriptors);
    const isEmpty = statSync(folder.current, { throwIfNoEntry: false })?.size === 0;
    if (isEmpty && existsSync(folder.damaged))
      tell(`the database was damaged, and has been set aside as ${folder.damaged}`);
    let database: Database;
    try {
      database = await folder.whenSqliteCanOpen(() => connect(folder.current));
    } catch (error) {
      const cause = error instanceof StateCorrupt ? error.cause : error;
      if (localErrorOf(cause) !== "damaged") throw explained(error, folder.current);
      await folder.giveUp();
      await folder.tidy();
      tell(`the database was damaged (${messageOf(cause)}), and has been set aside as ${folder.damaged}`);
      database = await folder.whenSqliteCanOpen(() => connect(folder.current));
    }
    try {
      await folder.sync();
      return [new DatabaseFiles(folder, mustSync, await folder.openFile(folder.current, "r")), database];
    } catch (error) {
      database.close();
      throw error;
    }
  }

  /** `write` commits, calls `onLogged`, and checkpoints. */
  commit(write: (onLogged: () => void) => void): void {
    let isLogged = false;
    try {
      write(() => {
        isLogged = true;
        this.#snapshots = this.#snapshots.filter(({ isOver }) => !isOver);
        const pages = this.#snapshots.length === 0 ? [] : this.#loggedPages();
        for (const snapshot of this.#snapshots) snapshot.save(pages);
      });
      this.#lackOfSpace = null;
    } catch (error) {
      if (isNoSpace(error) && isLogged) this.#lackOfSpace = error;
      throw error;
    }
  }

  /** A commit cannot wait for a descriptor, so the snapshots that would need these pages are given up. */
  #loggedPages(): Iterable<number> {
    try {
      return loggedPagesOf(this.folder.current);
    } catch (error) {
      if (!lacksDescriptors(error)) throw error;
      for (const snapshot of this.#snapshots) snapshot.fail(error);
      return [];
    }
  }

  /** The size of the last commit. */
  get bytes(): number {
    return statSync(this.folder.current, { throwIfNoEntry: false })?.size ?? 0;
  }

  /** The last commit, to be read at once. */
  chunks(): Iterable<Uint8Array> {
    if (this.#lackOfSpace !== null) throw this.#lackOfSpace;
    return chunksOf(this.#file);
  }

  /** The last commit, to be read while later ones are made. */
  snapshot(): AsyncIterable<Uint8Array> {
    this.#snapshotCount += 1;
    const snapshot = new FrozenFile(this.#file, this.folder.pagesOf(this.#snapshotCount));
    if (this.#lackOfSpace !== null) snapshot.fail(this.#lackOfSpace);
    this.#snapshots.push(snapshot);
    return snapshot;
  }

  /** Calls `findDamage` with a temporary file that has the `chunks` of a snapshot, and rejects if it names any. */
  async checkSnapshot(
    chunks: AsyncIterable<Uint8Array>,
    findDamage: (path: string) => Promise<string | null>,
  ): Promise<void> {
    const { folder } = this;
    const place = dirname(folder.current);
    // Filling the disk would stop the log too.
    if (folder.room() < (await this.#file.stat()).size)
      throw new Error(`checking it takes a copy of the database in ${place}: free some space on that disk`);
    let damage: string | null;
    try {
      await writeFile(folder.checked, chunks);
      damage = await findDamage(folder.checked);
    } catch (error) {
      const cause = error instanceof StateCorrupt ? error.cause : error;
      if (localErrorOf(cause) !== "damaged") throw cause;
      damage = messageOf(cause);
    } finally {
      await folder.removeChecked();
    }
    if (damage === null) return;
    throw new Error(
      `${folder.current} is damaged (${damage.replaceAll("\n", " ")}), so the earlier backups stay: stop this process, and move ` +
        `${place} away, which the next start copies from the rest of the cluster. If there is none, restore a backup`,
    );
  }

  /** Whether the file is being copied or replaced. It must not shrink meanwhile. */
  get isInUse(): boolean {
    return this.#isReplacing || this.#snapshots.some(({ isOver }) => !isOver);
  }

  /** The old database can be read until the new one is open. */
  async replace(source: Source, replacement: Replacement): Promise<void> {
    this.#isReplacing = true;
    try {
      await this.#replace(source, replacement);
    } finally {
      this.#isReplacing = false;
    }
  }

  async #replace(source: Source, { check, switchTo }: Replacement): Promise<void> {
    const { folder } = this;
    await this.#endSnapshots();
    try {
      await (typeof source === "function" ? folder.create(source) : folder.receive(source));
      await folder.whenSqliteCanOpen(() => check(folder.incoming));
    } catch (error) {
      await folder.tidy();
      throw localErrorOf(error) === "full" ? noSpace(`no space left for ${folder.incoming}`, error) : error;
    }
    try {
      await folder.adopt();
      const oldFile = this.#file;
      const file = await folder.openFile(folder.current, "r");
      try {
        await folder.whenSqliteCanOpen(() => {
          this.#file = file;
          switchTo(folder.current);
          this.#lackOfSpace = null;
        });
      } finally {
        await (this.#file === file ? oldFile : file).close();
      }
      await folder.tidy();
    } catch (error) {
      // The code ENOSPC is dropped: the replica would try again, but the old state is gone.
      throw new Error(`cannot switch to ${folder.current}: ${messageOf(error)}`, { cause: error });
    }
  }

  async close(database: Closable): Promise<void> {
    await this.#endSnapshots();
    try {
      database.close();
    } finally {
      await this.#file.close();
    }
  }

  async #endSnapshots(): Promise<void> {
    for (const snapshot of this.#snapshots.splice(0)) {
      if (!snapshot.isOver)
        snapshot.fail(new StateClosed("the database was closed or replaced during a snapshot"));
      await snapshot.return();
    }
  }
}

function explained(error: unknown, path: string): unknown {
  const kind = localErrorOf(error);
  if (kind === null) return error;
  if (kind === "full") return noSpace(`no space left for ${path}`, error);
  return new DataDirectoryError(
    `cannot open ${path} (${messageOf(error)}): close other programs that use it, and check its permissions`,
    { cause: error },
  );
}
