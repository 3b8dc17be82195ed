// The disk of a database that is only in memory.
import { assert } from "../../../base/assert.js";
import { nextTurn } from "../../../runtime/timers.js";
import type { PageDisk, StoredFile, TemporaryFile } from "./disk.js";
import { type ByteFile, ScratchFile } from "./scratch-file.js";

const NEVER_SPILLS = { memoryBytes: Number.POSITIVE_INFINITY };

export class MemoryFolder implements PageDisk {
  readonly #files = new Map<string, ScratchFile>();

  async list(): Promise<string[]> {
    return [...this.#files.keys()];
  }

  async open(name: string): Promise<StoredFile> {
    if (!this.#files.has(name)) this.#files.set(name, new ScratchFile(this, NEVER_SPILLS));
    const file = this.contentOf(name);
    return {
      path: name,
      read: file.read,
      size: async () => file.size,
      write: async (position, bytes) => file.write(position, bytes),
      truncate: async (size) => file.truncate(size),
      async sync() {},
      async close() {},
    };
  }

  /** For synchronous use of a file that exists. Closing it does nothing. */
  contentOf(name: string): ByteFile {
    const file = this.#existing(name);
    return {
      get size() {
        return file.size;
      },
      read: (position, into) => file.read(position, into),
      write: (position, bytes) => file.write(position, bytes),
      truncate: (size) => file.truncate(size),
      close() {},
    };
  }

  #existing(name: string): ScratchFile {
    const file = this.#files.get(name);
    assert(file !== undefined, "the file exists");
    return file;
  }

  openTemporary(): TemporaryFile {
    return Object.assign(new ScratchFile(this, NEVER_SPILLS), { path: "a scratch file in memory" });
  }

  async rename(from: string, to: string): Promise<void> {
    this.#files.set(to, this.#existing(from));
    this.#files.delete(from);
  }

  async remove(name: string): Promise<void> {
    this.#files.delete(name);
  }

  async syncDirectory(): Promise<void> {}

  freeBytes(): number {
    return Number.MAX_SAFE_INTEGER;
  }

  pause(): Promise<void> {
    return nextTurn();
  }
}
