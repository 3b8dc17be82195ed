// The file of a database as it was after one commit, read while later commits change it. Before they overwrite a page
// that has not been read yet, it is saved in a second file. So commits never wait, and no long checkpoint follows.
// Source: "The Write-Ahead Log" in SQLite's "Database File Format".
import { closeSync, fstatSync, openSync, readSync, writeFileSync } from "node:fs";
import { type FileHandle, rm } from "node:fs/promises";
import { assert } from "../../../base/assert.js";
import { lacksDescriptors, noDescriptors } from "../../../base/no-descriptors.js";
import { PAGE_BYTES } from "../native/connection.js";

const CHUNK_BYTES = 1 << 20;
/** SQLite stores nothing in this page but locks it, and on Windows a lock keeps others from reading. */
const LOCKED_AT = 2 ** 30;
const LOG_HEAD = 32;
const FRAME_HEAD = 24;

/** The bytes of a database's file, read at once. The memory of a chunk is reused for the next one. */
export function* chunksOf({ fd }: FileHandle): Generator<Uint8Array> {
  const { size } = fstatSync(fd);
  const memory = new Uint8Array(Math.min(CHUNK_BYTES, size));
  for (let start = 0; start < size; start += CHUNK_BYTES) {
    const chunk = memory.subarray(0, size - start);
    const skipped = start === LOCKED_AT ? PAGE_BYTES : 0;
    const bytesRead = readSync(
      fd,
      chunk.fill(0, 0, skipped),
      skipped,
      chunk.length - skipped,
      start + skipped,
    );
    assert(skipped + bytesRead === chunk.length, "a database never shrinks while it is read");
    yield chunk;
  }
}

/** The positions of the pages that the next checkpoint of this database may write. */
export function loggedPagesOf(path: string): Set<number> {
  const log = openSync(`${path}-wal`, "r");
  try {
    const positions = new Set<number>();
    const head = Buffer.alloc(LOG_HEAD);
    readSync(log, head, 0, LOG_HEAD, 0);
    const salt = head.readBigUInt64BE(16);
    for (let at = LOG_HEAD; readSync(log, head, 0, FRAME_HEAD, at) === FRAME_HEAD;) {
      // The rest is from before the last checkpoint.
      if (head.readBigUInt64BE(8) !== salt) break;
      positions.add((head.readUInt32BE(0) - 1) * PAGE_BYTES);
      at += FRAME_HEAD + PAGE_BYTES;
    }
    return positions;
  } finally {
    closeSync(log);
  }
}

/** Not a generator, because that would not notice a `return` before its first `next`. */
export class FrozenFile implements AsyncIterableIterator<Uint8Array> {
  readonly #file: FileHandle;
  readonly #size: number;
  readonly #sparePath: string;
  #spare: number | null = null;
  /** Where the saved pages are in the spare file, by their position in the database. */
  readonly #saved = new Map<number, number>();
  #position = 0;
  #chunk: Uint8Array | null = null;
  #failure: unknown = null;

  constructor(file: FileHandle, sparePath: string) {
    this.#file = file;
    this.#size = fstatSync(file.fd).size;
    this.#sparePath = sparePath;
  }

  /** Whether no more of the file will be read. */
  get isOver(): boolean {
    return this.#position >= this.#size || this.#failure !== null;
  }

  /** The next read rejects with `error`. After a lack of descriptors, the replica makes another snapshot later. */
  fail(error: unknown): void {
    this.#failure ??= lacksDescriptors(error) ? noDescriptors(error) : error;
  }

  /** Call this before the pages at these positions are overwritten. If it fails, only the snapshot does. */
  save(positions: Iterable<number>): void {
    const page = new Uint8Array(PAGE_BYTES);
    try {
      for (const position of positions) {
        if (position < this.#position || position >= this.#size || this.#saved.has(position)) continue;
        this.#spare ??= openSync(this.#sparePath, "w+");
        assert(
          readSync(this.#file.fd, page, 0, PAGE_BYTES, position) === PAGE_BYTES,
          "a database never shrinks while it is read",
        );
        writeFileSync(this.#spare, page);
        this.#saved.set(position, this.#saved.size * PAGE_BYTES);
      }
    } catch (error) {
      this.fail(error);
    }
  }

  async next(): Promise<IteratorResult<Uint8Array>> {
    try {
      if (!this.isOver) return { done: false, value: await this.#read() };
    } catch (error) {
      this.fail(error);
    }
    const end = await this.return();
    if (this.#failure !== null) throw this.#failure;
    return end;
  }

  async #read(): Promise<Uint8Array> {
    const start = this.#position;
    this.#chunk ??= new Uint8Array(Math.min(CHUNK_BYTES, this.#size));
    const chunk = this.#chunk.subarray(0, this.#size - start);
    const skipped = start === LOCKED_AT ? PAGE_BYTES : 0;
    chunk.fill(0, 0, skipped);
    const { bytesRead } = await this.#file.read(chunk, skipped, chunk.length - skipped, start + skipped);
    assert(skipped + bytesRead === chunk.length, "a database never shrinks while it is read");
    // Pages that were overwritten during the read have been saved, too.
    for (let at = 0; at < chunk.length; at += PAGE_BYTES) {
      const saved = this.#saved.get(start + at);
      if (saved !== undefined) readSync(this.#spare!, chunk, at, PAGE_BYTES, saved);
    }
    this.#position = start + chunk.length;
    return chunk;
  }

  async return(): Promise<IteratorResult<Uint8Array>> {
    this.#position = this.#size;
    if (this.#spare !== null) {
      closeSync(this.#spare);
      this.#spare = null;
      await rm(this.#sparePath, { force: true });
    }
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
