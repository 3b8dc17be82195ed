// The life of the machine's database on disk: it is opened, committed, copied, replaced, and given up if it is damaged.
// Rule: after a commit the database's file alone has the state, so a snapshot is that file.
import { type FileHandle, open } from "node:fs/promises";
import { isNoSpace, noSpace } from "../base/no-space.js";
import { SINCE } from "../base/protocol-versions.js";
import { messageOf } from "../base/thrown.js";
import {
  type DurableState,
  MachineMismatch,
  StateClosed,
  StateCorrupt,
  type StatePlace,
} from "../library/machine/machine.js";
import { DataDirectoryError } from "../library/wal/data-directory-error.js";
import { DatabaseFolder } from "./database-folder.js";
import { localErrorOf } from "./driver.js";
import { chunksOf, FrozenFile, loggedPagesOf } from "./frozen-file.js";
import { importDatabase } from "./import-database.js";
import { type Sqlite, SqlState } from "./sql-state.js";

/** The estimate of what was written may be far too high, and more would slow down callers. */
const MOST_WRITTEN_BYTES = 32 << 20;
const NOTHING = new Uint8Array(0);

/** What the database needs of `namedCommands`. */
export interface Commands {
  progress(): Uint8Array;
  checkProgress(progress: Uint8Array): void;
  resume(progress: Uint8Array): void;
  /** Executes an encoded command. */
  execute(command: Uint8Array): unknown;
}

interface OnDisk {
  readonly folder: DatabaseFolder;
  readonly mustSync: boolean;
  /** Open as long as the database is, because closing any descriptor of a file ends the process's locks on it. */
  file: FileHandle;
}

export class DurableDatabase implements DurableState {
  /** A commit blocks the process, so it is small. */
  readonly commitAfter = { bytes: 4 << 20, ms: 250 };
  readonly snapshotsLastCommit = true;
  readonly #sqlite: Sqlite;
  readonly #migrations: readonly string[];
  readonly #commands: Commands;
  /** In memory until `openIn`; null after `close`. */
  #state: SqlState | null;
  #disk: OnDisk | null = null;
  /** Commands and changes of `isUpgraded`, to repeat if a commit finds the disk full and loses its transaction. */
  #uncommitted: (Uint8Array | boolean)[] = [];
  #hasFallback = false;
  #commandBytes = 0;
  /** Set while a part of the last commit is only in the write-ahead log. */
  #lackOfSpace: Error | null = null;
  #snapshots: FrozenFile[] = [];
  #snapshotCount = 0;

  /** Throws if one of the `migrations` fails. */
  constructor(sqlite: Sqlite, migrations: readonly string[], commands: Commands) {
    this.#sqlite = sqlite;
    this.#migrations = migrations;
    this.#commands = commands;
    this.#state = this.#open(":memory:", false);
    this.#state.isUpgraded = true;
    this.#state.start(migrations);
  }

  #open(path: string, mustSync: boolean): SqlState {
    return new SqlState({
      sqlite: this.#sqlite,
      path,
      mustSync,
      beforeEarlyCommit: () => this.#keepFallback(),
    });
  }

  /** The file still has the last commit, but closing or recovering the database would change that. */
  #keepFallback(): void {
    if (this.#disk === null || this.#hasFallback) return;
    if (this.#lackOfSpace !== null) throw this.#lackOfSpace;
    const { folder, file } = this.#disk;
    try {
      folder.keepFallback(chunksOf(file));
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      throw noSpace(
        `a migration that drops a table needs a copy of ${folder.current}: free some space on its disk`,
        error,
      );
    }
    this.#hasFallback = true;
  }

  /** A new database is upgraded unless its cluster is older. One with a state never goes back. */
  useProtocol(protocolVersion: number): void {
    const isUpgraded = protocolVersion >= SINCE.plainSqlite;
    if (isUpgraded === this.state.isUpgraded || (!isUpgraded && this.held().slot > 0)) return;
    this.state.isUpgraded = isUpgraded;
    this.#uncommitted.push(isUpgraded);
  }

  get state(): SqlState {
    if (this.#state === null) throw new StateClosed("the database is closed");
    return this.#state;
  }

  #opened(): OnDisk {
    if (this.#disk !== null) return this.#disk;
    throw new TypeError("this machine has no files yet: give it to a replica, or call durable.openIn");
  }

  async openIn({ dataDir, mustSync, tell }: StatePlace): Promise<void> {
    if (dataDir === "")
      throw new TypeError("sqliteMachine keeps its database in a directory: use dataDir instead of storage");
    if (this.#disk !== null || this.#state === null || this.#uncommitted.length > 0)
      throw new TypeError("this state machine has been used before: create a new one for each replica");
    const folder = await DatabaseFolder.open(dataDir, mustSync);
    let state: SqlState;
    try {
      state = this.#openCurrent(folder, mustSync);
    } catch (error) {
      const cause = error instanceof StateCorrupt ? error.cause : error;
      if (localErrorOf(cause) !== "damaged") throw explained(error, folder.current);
      await folder.giveUp();
      await folder.tidy();
      tell(`the database was damaged (${messageOf(cause)}), and has been set aside as ${folder.damaged}`);
      state = this.#openCurrent(folder, mustSync);
    }
    try {
      await folder.sync();
      this.#disk = { folder, mustSync, file: await open(folder.current, "r") };
    } catch (error) {
      state.close();
      throw error;
    }
    this.#state.close();
    this.#state = state;
    // The file of a new database does not say so.
    if (this.held().slot === 0) this.#uncommitted = [true];
  }

  #openCurrent(folder: DatabaseFolder, mustSync: boolean): SqlState {
    const state = this.#open(folder.current, mustSync);
    try {
      if (state.held !== null && state.held.slot > 0) this.#commands.resume(state.held.progress);
      else {
        state.isUpgraded = true;
        state.start(this.#migrations);
        state.commit({ slot: 0, meta: NOTHING, progress: this.#commands.progress() }, () => {});
      }
      return state;
    } catch (error) {
      state.close();
      throw error;
    }
  }

  /** Call this before a command is executed. */
  executes(command: Uint8Array): void {
    this.#uncommitted.push(command);
    this.#commandBytes += command.length;
  }

  held(): { readonly slot: number; readonly meta: Uint8Array } {
    return this.state.held ?? { slot: 0, meta: NOTHING };
  }

  uncommittedBytes(): number {
    return this.#commandBytes + Math.min(this.#state?.writtenBytes ?? 0, MOST_WRITTEN_BYTES);
  }

  async commit(slot: number, meta: Uint8Array): Promise<void> {
    const { folder } = this.#opened();
    let isLogged = false;
    try {
      this.state.commit({ slot, meta, progress: this.#commands.progress() }, () => {
        isLogged = true;
        this.#uncommitted = [];
        this.#commandBytes = 0;
        this.#snapshots = this.#snapshots.filter(({ isOver }) => !isOver);
        const pages = this.#snapshots.length === 0 ? [] : loggedPagesOf(folder.current);
        for (const snapshot of this.#snapshots) snapshot.save(pages);
      });
      this.#lackOfSpace = null;
    } catch (error) {
      if (isNoSpace(error) && isLogged) this.#lackOfSpace = error;
      else if (isNoSpace(error)) this.#executeAgain();
      throw error;
    }
    if (!this.#hasFallback) return;
    this.#hasFallback = false;
    await folder.dropFallback();
  }

  #executeAgain(): void {
    this.#commands.resume(this.state.held!.progress);
    for (const command of this.#uncommitted) {
      try {
        if (typeof command === "boolean") this.state.isUpgraded = command;
        else this.#commands.execute(command);
      } catch (error) {
        // Any other error is a refusal, which the caller has got already.
        if (error instanceof StateCorrupt || error instanceof MachineMismatch) throw error;
      }
    }
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const { folder, file } = this.#opened();
    this.#snapshotCount += 1;
    const snapshot = new FrozenFile(file, folder.pagesOf(this.#snapshotCount));
    if (this.#lackOfSpace !== null) snapshot.fail(this.#lackOfSpace);
    this.#snapshots.push(snapshot);
    return snapshot;
  }

  importDatabase(chunks: AsyncIterable<Uint8Array>, given: number | undefined): Promise<void> {
    const { mustSync } = this.#opened();
    const options = { sqlite: this.#sqlite, migrations: this.#migrations, given, mustSync };
    return this.restore(chunks, (path) => importDatabase(path, options));
  }

  /** Queries are answered from the old database until the new one is open. */
  async restore(chunks: AsyncIterable<Uint8Array>, convert?: (path: string) => Promise<void>): Promise<void> {
    const disk = this.#opened();
    const { folder, mustSync } = disk;
    await this.#endSnapshots();
    try {
      await folder.receive(chunks);
      await convert?.(folder.incoming);
      this.#checkIncoming(disk);
    } catch (error) {
      await folder.tidy();
      throw localErrorOf(error) === "full" ? noSpace(`no space left for ${folder.incoming}`, error) : error;
    }
    try {
      await folder.adopt();
      const [old, oldFile] = [this.state, disk.file];
      const file = await open(folder.current, "r");
      disk.file = file;
      this.#state = this.#open(folder.current, mustSync);
      this.#commands.resume(this.#state.held!.progress);
      this.#uncommitted = [];
      this.#commandBytes = 0;
      this.#lackOfSpace = null;
      this.#hasFallback = false;
      old.close();
      await oldFile.close();
      await folder.tidy();
    } catch (error) {
      // The code ENOSPC is dropped: the replica would try again, but the old state is gone.
      throw new Error(`cannot switch to ${folder.current}: ${messageOf(error)}`, { cause: error });
    }
  }

  #checkIncoming({ folder, mustSync }: OnDisk): void {
    const state = this.#open(folder.incoming, mustSync);
    state.close();
    if (state.held === null) throw new Error("it is not a database of sqliteMachine");
    this.#commands.checkProgress(state.held.progress);
  }

  /** The replica also calls this after errors that have left the file intact. */
  async condemn(): Promise<void> {
    if (this.#state?.isDamaged === true) await this.#disk?.folder.giveUp();
  }

  async close(): Promise<void> {
    const state = this.#state;
    if (state === null) return;
    this.#state = null;
    await this.#endSnapshots();
    try {
      state.close();
    } finally {
      await this.#disk?.file.close();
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
