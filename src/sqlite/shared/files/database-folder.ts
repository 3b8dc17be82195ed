// A folder of a data directory. Rule: the database is the file with the highest number. Another one takes
// its place by getting the next number, so no open file is renamed, and none meets the write-ahead log of another.
import {
  closeSync,
  existsSync,
  fdatasyncSync,
  openSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { type FileHandle, mkdir, open, readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { type WaitForDescriptors, withoutWaiting } from "../../../base/no-descriptors.js";
import {
  checkDescriptors,
  renameFile,
  syncDirectory,
  syncDirectoryNow,
} from "../../../library/for-products/files.js";

const NUMBERED = /^state-(\d+)\.db$/;
const INCOMING = "incoming.db";
const DAMAGED = "damaged.db";
/** A single long sync would delay those of the log. */
const SYNC_BYTES = 4 << 20;
/** SQLite opens the database, its write-ahead log, its shared memory and their folder. As many again are a margin. */
const SQLITE_DESCRIPTORS = 8;

export class DatabaseFolder {
  readonly #path: string;
  readonly #mustSync: boolean;
  readonly #wait: WaitForDescriptors;
  #number = 1;

  private constructor(path: string, mustSync: boolean, wait: WaitForDescriptors) {
    this.#path = path;
    this.#mustSync = mustSync;
    this.#wait = wait;
  }

  static async open(
    dataDir: string,
    name: string,
    mustSync: boolean,
    wait: WaitForDescriptors = withoutWaiting,
  ): Promise<DatabaseFolder> {
    const folder = new DatabaseFolder(join(dataDir, name), mustSync, wait);
    await mkdir(folder.#path, { recursive: true, mode: 0o700 });
    if (mustSync) await wait(() => syncDirectory(dataDir));
    await folder.removeChecked();
    await folder.tidy();
    if (existsSync(folder.#fallback)) {
      await folder.adopt(folder.#fallback);
      await folder.tidy();
    }
    return folder;
  }

  /** The path of the database. */
  get current(): string {
    return this.#numbered(this.#number);
  }

  /** Where `receive` writes. */
  get incoming(): string {
    return join(this.#path, INCOMING);
  }

  /** The last database that was given up. */
  get damaged(): string {
    return join(this.#path, DAMAGED);
  }

  /** For a copy on which migrations are tried. */
  get trial(): string {
    return join(this.#path, "state-trial.db");
  }

  /** For the content of a backup while it is checked. `tidy` may run meanwhile, and leaves it alone. */
  get checked(): string {
    return join(this.#path, "checked.db");
  }

  async removeChecked(): Promise<void> {
    for (const ending of ["", "-wal", "-shm"]) await rm(this.checked + ending, { force: true });
  }

  /** The bytes that are free on its disk, or that a fallback has already. */
  room(): number {
    const { bavail, blocks, bsize } = statfsSync(this.#path);
    // Some network file systems report no size.
    if (blocks === 0) return Number.MAX_SAFE_INTEGER;
    return bavail * bsize + (statSync(this.#fallback, { throwIfNoEntry: false })?.size ?? 0);
  }

  /** While it exists, the next start uses it instead of the database. */
  get #fallback(): string {
    return `${this.current}-fallback`;
  }

  /** For pages that snapshot `number` still needs. */
  pagesOf(number: number): string {
    return join(this.#path, `pages-${number}`);
  }

  #numbered(number: number): string {
    return join(this.#path, `state-${number}.db`);
  }

  openFile(path: string, flags: string): Promise<FileHandle> {
    return this.#wait(() => open(path, flags));
  }

  /** Calls `connect` when SQLite can open a database. Its error would not tell that only descriptors are lacking. */
  async whenSqliteCanOpen<T>(connect: () => T | Promise<T>): Promise<T> {
    await this.#wait(() => checkDescriptors(SQLITE_DESCRIPTORS));
    return connect();
  }

  /** Finds the database, and removes what is left of others. None of those may be open. */
  async tidy(): Promise<void> {
    const names = await this.#wait(() => readdir(this.#path));
    const numbers = names.flatMap((name) => NUMBERED.exec(name)?.[1] ?? []).map(Number);
    this.#number = Math.max(1, ...numbers);
    // What is replaced by nothing may be the only copy.
    if (numbers.includes(this.#number - 1) && (await stat(this.current)).size === 0) {
      const given = this.#numbered(this.#number - 1);
      await rm(`${this.damaged}-wal`, { force: true });
      if (names.includes(`state-${this.#number - 1}.db-wal`))
        await renameFile(`${given}-wal`, `${this.damaged}-wal`);
      await renameFile(given, this.damaged);
    }
    for (const name of names) {
      const path = join(this.#path, name);
      if (/^(?:state-|pages-|incoming\.)/.test(name) && !path.startsWith(this.current))
        await rm(path, { force: true });
    }
  }

  async receive(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const file = await this.openFile(this.incoming, "w");
    try {
      let unsynced = 0;
      for await (const chunk of chunks) {
        await file.writeFile(chunk);
        unsynced += chunk.length;
        if (unsynced < SYNC_BYTES || !this.#mustSync) continue;
        await file.datasync();
        unsynced = 0;
      }
      if (this.#mustSync) await file.sync();
    } finally {
      await file.close();
    }
  }

  /** Like `receive`, for a function that writes the file itself. */
  async create(write: (path: string) => void): Promise<void> {
    write(this.incoming);
    if (!this.#mustSync) return;
    const file = await this.openFile(this.incoming, "r+");
    await file.sync().finally(() => file.close());
  }

  /** Until `dropFallback`, a restart leads to the database in `chunks`. */
  keepFallback(chunks: Iterable<Uint8Array>): void {
    const unfinished = join(this.#path, "state-fallback.new");
    const file = openSync(unfinished, "w");
    try {
      for (const chunk of chunks) writeFileSync(file, chunk);
      if (this.#mustSync) fdatasyncSync(file);
    } catch (error) {
      closeSync(file);
      rmSync(unfinished);
      throw error;
    }
    closeSync(file);
    renameSync(unfinished, this.#fallback);
    if (this.#mustSync) syncDirectoryNow(this.#path);
  }

  async dropFallback(): Promise<void> {
    // At once, because the next migration may make another one meanwhile.
    rmSync(this.#fallback);
    await this.sync();
  }

  /** Makes what was received the database. */
  async adopt(path = this.incoming): Promise<void> {
    await renameFile(path, this.#numbered(this.#number + 1));
    this.#number += 1;
    await this.sync();
  }

  /** Makes an empty file the database. */
  async giveUp(): Promise<void> {
    await (await this.openFile(this.#numbered(this.#number + 1), "w")).close();
    this.#number += 1;
    await this.sync();
  }

  /** Makes the names of the files durable. */
  async sync(): Promise<void> {
    if (this.#mustSync) await this.#wait(() => syncDirectory(this.#path));
  }
}
