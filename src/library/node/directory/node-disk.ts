// Accesses a data directory as a `Disk`, with mode 0700 for the directory and 0600 for files. A failed write or sync is
// reported once and never retried here (Rebello et al., "Can Applications Recover from fsync Failures?").
import { constants } from "node:fs";
import { readdir, statfs } from "node:fs/promises";
import { join } from "node:path";
import { assert } from "../../../base/assert.js";
import { lacksDescriptors } from "../../../base/no-descriptors.js";
import { isNoSpace } from "../../../base/no-space.js";
import type { Disk, DiskCallback, DiskFile } from "../../wal/disk.js";
import { isLogFile } from "../../wal/member-files.js";
import { type FileCalls, POOL_CALLS, settle } from "./file-calls.js";
import { removeFile, renameFile, syncDirectory } from "./file-names.js";
import { makeDirectory } from "./make-directory.js";

/** Node.js accepts less than 2 GiB per call. */
const MOST = 2 ** 30;
const PREFILL_BYTES = 32 << 10;

/**
 * Only Linux promises that a write through such a descriptor is as durable as `fdatasync` makes it. For that call,
 * Node.js uses `F_FULLFSYNC` on macOS and `FlushFileBuffers` on Windows, which both empty the disk's cache.
 */
const WRITE_THROUGH = process.platform === "linux" ? constants.O_WRONLY | constants.O_DSYNC : null;

export class NodeDisk implements Disk {
  readonly path: string;
  readonly #isReadOnly: boolean;
  /** These serve what a commit waits for. Snapshots stay in the pool, since their long syncs would delay the log. */
  readonly #logCalls: FileCalls;

  private constructor(path: string, isReadOnly: boolean, logCalls: FileCalls = POOL_CALLS) {
    this.path = path;
    this.#isReadOnly = isReadOnly;
    this.#logCalls = logCalls;
  }

  /** Creates the directory if necessary. */
  static async open(path: string): Promise<NodeDisk> {
    await makeDirectory(path);
    return NodeDisk.in(path);
  }

  /** For a directory on which this process has called `makeDirectory`. */
  static in(path: string, logCalls?: FileCalls): NodeDisk {
    return new NodeDisk(path, false, logCalls);
  }

  /** For an existing directory, in which nothing can be changed. */
  static forReading(path: string): NodeDisk {
    return new NodeDisk(path, true);
  }

  #change(): void {
    assert(!this.#isReadOnly, "a directory that is opened for reading cannot be changed");
  }

  async list(): Promise<string[]> {
    const entries = await readdir(this.path, { withFileTypes: true });
    return entries
      .filter((entry) => entry.isFile())
      .map((entry) => entry.name)
      .sort();
  }

  /**
   * Not `readFile`: if a sector of a small file is unreadable, it returns the part before it as if it were the whole
   * file.
   */
  async read(name: string): Promise<Uint8Array> {
    const file = await this.#open(POOL_CALLS, name, "r");
    try {
      return await file.read(0, await file.size());
    } finally {
      await file.close();
    }
  }

  async open(name: string, create: boolean): Promise<DiskFile> {
    if (create) this.#change();
    const flags = create ? "wx+" : this.#isReadOnly ? "r" : "r+";
    return this.#open(isLogFile(name) ? this.#logCalls : POOL_CALLS, name, flags);
  }

  async #open(calls: FileCalls, name: string, flags: string): Promise<DiskFile> {
    const descriptor = await settle<number>((done) => calls.open(join(this.path, name), flags, done));
    return new NodeFile(calls, this.path, name, descriptor);
  }

  async rename(from: string, to: string): Promise<void> {
    this.#change();
    await renameFile(join(this.path, from), join(this.path, to));
  }

  async remove(name: string): Promise<void> {
    this.#change();
    await removeFile(join(this.path, name));
  }

  syncDirectory(): Promise<void> {
    const calls = this.#logCalls;
    return syncDirectory(this.path, async (path, flags) => {
      const descriptor = await settle<number>((done) => calls.open(path, flags, done));
      return {
        sync: () => settle((done) => calls.fsync(descriptor, done)),
        close: () => settle((done) => calls.close(descriptor, done)),
      };
    });
  }

  async freeBytes(): Promise<number> {
    const { bavail, bsize } = await statfs(this.path);
    return bavail * bsize;
  }
}

class NodeFile implements DiskFile {
  readonly name: string;
  readonly #calls: FileCalls;
  readonly #path: string;
  readonly #descriptor: number;
  /** The same file, opened for `writeAndSync` when that is first called. */
  #through: number | null = null;

  constructor(calls: FileCalls, directory: string, name: string, descriptor: number) {
    this.name = name;
    this.#calls = calls;
    this.#path = join(directory, name);
    this.#descriptor = descriptor;
  }

  size(): Promise<number> {
    return settle((done) => this.#calls.size(this.#descriptor, done));
  }

  async read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    const bytes =
      into?.subarray(0, length) ??
      new Uint8Array(Math.min(length, Math.max(0, (await this.size()) - position)));
    let at = 0;
    while (at < bytes.length) {
      const from = at;
      const count = await settle<number>((done) =>
        this.#calls.read(this.#descriptor, bytes.subarray(from, from + MOST), position + from, done),
      );
      if (count === 0) break;
      at += count;
    }
    return bytes.subarray(0, at);
  }

  write(position: number, bytes: Uint8Array, done: DiskCallback): void {
    this.#writeFrom(this.#descriptor, position, bytes, 0, done);
  }

  /**
   * Linux caches a file in units as large as the writes that created it, and every later write and sync goes through
   * all blocks of its unit. With units of 1 MB, that doubles the CPU time for a short batch.
   */
  prefill(position: number, bytes: Uint8Array, done: DiskCallback): void {
    const pieces = Math.max(1, Math.ceil(bytes.length / PREFILL_BYTES));
    let left = pieces;
    let failure: Error | null = null;
    for (let at = 0; at < pieces * PREFILL_BYTES; at += PREFILL_BYTES) {
      this.write(position + at, bytes.subarray(at, at + PREFILL_BYTES), (error) => {
        // The caller tries again on a full disk, which must not hide a worse error.
        if (error !== null && (failure === null || isNoSpace(failure))) failure = error;
        left -= 1;
        if (left === 0) done(failure);
      });
    }
  }

  /** A write may be incomplete; then the rest is written next. */
  #writeFrom(
    descriptor: number,
    position: number,
    bytes: Uint8Array,
    from: number,
    done: DiskCallback,
  ): void {
    this.#calls.write(descriptor, bytes.subarray(from, from + MOST), position + from, (error, count) => {
      if (error) done(error);
      else if (count === 0 && from < bytes.length) done(new Error(`${this.name}: nothing could be written`));
      else if (from + count < bytes.length) this.#writeFrom(descriptor, position, bytes, from + count, done);
      else done(null);
    });
  }

  /** A trip to another thread less than `write` and `sync`: single writes take about a tenth less time. */
  writeAndSync(position: number, bytes: Uint8Array, done: DiskCallback): void {
    if (this.#through !== null) {
      this.#writeFrom(this.#through, position, bytes, 0, done);
    } else if (WRITE_THROUGH === null) {
      this.#writeThenSync(position, bytes, done);
    } else {
      this.#calls.open(this.#path, WRITE_THROUGH, (error, descriptor) => {
        if (error === null) {
          this.#through = descriptor;
          this.#writeFrom(descriptor, position, bytes, 0, done);
        } else if (lacksDescriptors(error)) this.#writeThenSync(position, bytes, done);
        else done(error);
      });
    }
  }

  #writeThenSync(position: number, bytes: Uint8Array, done: DiskCallback): void {
    this.write(position, bytes, (error) => (error === null ? this.sync(done) : done(error)));
  }

  sync(done: DiskCallback): void {
    this.#calls.fdatasync(this.#descriptor, done);
  }

  async close(): Promise<void> {
    const descriptors = this.#through === null ? [this.#descriptor] : [this.#through, this.#descriptor];
    this.#through = null;
    for (const descriptor of descriptors) {
      await settle((done) => this.#calls.close(descriptor, done));
    }
  }
}
