// The folder of the pages on a disk in memory, which it may share with a log. Beside the faults of that disk, it has
// those that matter only to a store that overwrites: a torn sector of garbage, and no space for an overwrite.
import assert from "node:assert/strict";
import { noSpace } from "../../src/base/no-space.js";
import type { Random } from "../../src/base/random.js";
import type { PageDisk, StoredFile, TemporaryFile } from "../../src/database/blocks/files/disk.js";
import type { DiskCallback } from "../../src/library/wal/disk.js";
import type { MemoryDisk } from "../../src/library/wal/memory-disk.js";

export const FOLDER = "database/";
const SECTOR = 512;

/** A process that has died changes nothing, and gets no more answers. */
interface Process {
  readonly isAlive: boolean;
  soon(task: () => void): void;
}

const IMMORTAL: Process = { isAlive: true, soon: queueMicrotask };

export class MemoryPageDisk implements PageDisk {
  readonly #memory: MemoryDisk;
  readonly #process: Process;
  #unsynced: { readonly path: string; readonly position: number; readonly length: number }[] = [];
  #temporaries = 0;
  openFiles = 0;
  /** Called before each change of a stored file. It may end the process. */
  beforeChange = (_path: string): void => {};
  /** Whether the next write finds no space, as even an overwrite can on ZFS or Btrfs. */
  refusesWrite = (_path: string): boolean => false;

  constructor(memory: MemoryDisk, process = IMMORTAL) {
    this.#memory = memory;
    this.#process = process;
  }

  get names(): string[] {
    return this.#memory.names().flatMap((path) => (path.startsWith(FOLDER) ? path.slice(FOLDER.length) : []));
  }

  async list(): Promise<string[]> {
    return this.names;
  }

  async #change<T>(path: string, change: () => T | Promise<T>): Promise<T> {
    if (this.#process.isAlive) this.beforeChange(path);
    return this.#process.isAlive ? change() : new Promise(() => {});
  }

  async open(name: string): Promise<StoredFile> {
    const path = FOLDER + name;
    const file = await this.#change(path, () => this.#memory.openDirect(path));
    let isOpen = true;
    const use = <T>(work: () => T): T => {
      assert.ok(isOpen, `${path} is used after it was closed`);
      return work();
    };
    const change = (work: () => void | Promise<void>): Promise<void> => this.#change(path, () => use(work));
    this.openFiles += 1;
    return {
      path,
      read: (position, into) => use(() => file.readNow(position, into)),
      size: () => use(() => file.size()),
      write: (position, bytes) =>
        change(() => {
          if (this.refusesWrite(path)) throw noSpace(path);
          if (bytes.length > 0) this.#unsynced.push({ path, position, length: bytes.length });
          return completion((done) => file.write(position, bytes, done));
        }),
      truncate: (size) => change(() => file.truncate(size)),
      sync: () =>
        change(async () => {
          await completion((done) => file.sync(done));
          this.#unsynced = this.#unsynced.filter((write) => write.path !== path);
        }),
      close: async () =>
        use(() => {
          isOpen = false;
          this.openFiles -= 1;
        }),
    };
  }

  openTemporary(): TemporaryFile {
    if (!this.#process.isAlive) throw noSpace("the process has died");
    this.#temporaries += 1;
    const path = `${FOLDER}scratch-${this.#temporaries}`;
    const file = this.#memory.openDirect(path);
    return {
      path,
      read: file.readNow,
      write: file.writeNow,
      close: () => {
        if (this.#process.isAlive) void this.#memory.remove(path);
      },
    };
  }

  rename(from: string, to: string): Promise<void> {
    return this.#change(FOLDER + from, () => this.#memory.rename(FOLDER + from, FOLDER + to));
  }

  remove(name: string): Promise<void> {
    const path = FOLDER + name;
    return this.#change(path, () => (this.#memory.has(path) ? this.#memory.remove(path) : undefined));
  }

  syncDirectory(): Promise<void> {
    return this.#change(FOLDER, () => this.#memory.syncDirectory());
  }

  freeBytes(): number {
    return Math.max(0, this.#memory.quota - this.#memory.used);
  }

  pause(): Promise<void> {
    return new Promise((resolve) => this.#process.soon(resolve));
  }

  /** Call this after a power failure. Fills a sector that was being written with garbage, and returns its file. */
  tear(random: Random): string | null {
    const write = this.#unsynced[random.below(Math.max(1, this.#unsynced.length))];
    if (write === undefined || !this.#memory.has(write.path)) return null;
    const offset = random.below(2) * random.below(write.length);
    const from = Math.floor((write.position + offset) / SECTOR) * SECTOR;
    this.#memory.bytesOf(write.path).fill(1 + random.below(255), from, from + SECTOR);
    return write.path;
  }
}

function completion(start: (done: DiskCallback) => void): Promise<void> {
  return new Promise((resolve, reject) => start((error) => (error === null ? resolve() : reject(error))));
}
