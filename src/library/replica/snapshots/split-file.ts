// A snapshot that is received as several files, so that each can be deleted as soon as the machine has taken its bytes.
// The snapshot and the new state then need the room of one copy between them. The next start deletes what is left.
import { concatBytes } from "../../../base/bytes.js";
import type { Disk, DiskCallback, DiskFile } from "../../wal/disk.js";
import { settled } from "../../wal/promise-file.js";
import type { SnapshotInfo } from "./format.js";
import { partName } from "./names.js";

const PARTS = 32;

interface Span {
  readonly part: DiskFile;
  /** In the part. */
  readonly position: number;
  readonly length: number;
}

export class SplitFile implements DiskFile {
  readonly name: string;
  readonly #disk: Disk;
  readonly #bytes: number;
  readonly #partBytes: number;
  /** By their number, which their names have in place of a slot. */
  readonly #parts = new Map<number, DiskFile>();
  readonly #unsynced = new Set<DiskFile>();

  private constructor(disk: Disk, { slot, bytes }: SnapshotInfo) {
    this.name = `of slot ${slot}`;
    this.#disk = disk;
    this.#bytes = bytes;
    this.#partBytes = Math.ceil(bytes / PARTS);
  }

  static async create(disk: Disk, info: SnapshotInfo): Promise<SplitFile> {
    const file = new SplitFile(disk, info);
    try {
      for (let number = 0; number < PARTS; number += 1)
        file.#parts.set(number, await disk.open(partName(number), true));
      return file;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /** That of the complete snapshot. */
  async size(): Promise<number> {
    return this.#bytes;
  }

  async read(position: number, length: number): Promise<Uint8Array> {
    const found: Uint8Array[] = [];
    for (const span of this.#spans(position, length)) {
      const bytes = await span.part.read(span.position, span.length);
      found.push(bytes);
      if (bytes.length < span.length) break;
    }
    return found.length === 1 ? found[0]! : concatBytes(found);
  }

  write(position: number, bytes: Uint8Array, done: DiskCallback): void {
    this.#write(position, bytes).then(() => done(null), done);
  }

  async #write(position: number, bytes: Uint8Array): Promise<void> {
    let rest = bytes;
    for (const span of this.#spans(position, bytes.length)) {
      await settled((done) => span.part.write(span.position, rest.subarray(0, span.length), done));
      this.#unsynced.add(span.part);
      rest = rest.subarray(span.length);
    }
  }

  sync(done: DiskCallback): void {
    this.#sync().then(() => done(null), done);
  }

  async #sync(): Promise<void> {
    const parts = [...this.#unsynced];
    this.#unsynced.clear();
    for (const part of parts) await settled((done) => part.sync(done));
  }

  /** Frees the parts that end at or before `position`. */
  async dropBefore(position: number): Promise<void> {
    const before = this.#parts.size;
    for (const [number, part] of this.#parts) {
      if ((number + 1) * this.#partBytes > position) break;
      this.#parts.delete(number);
      await part.close();
      await this.#disk.remove(part.name);
    }
    // Some file systems free the space only after this.
    if (this.#parts.size < before) await this.#disk.syncDirectory();
  }

  /** Deletes it. */
  close(): Promise<void> {
    return this.dropBefore(Number.POSITIVE_INFINITY);
  }

  *#spans(from: number, length: number): Generator<Span> {
    const end = Math.min(from + length, this.#bytes);
    for (let at = from; at < end;) {
      const position = at % this.#partBytes;
      const part = this.#parts.get(Math.floor(at / this.#partBytes))!;
      const span = { part, position, length: Math.min(end - at, this.#partBytes - position) };
      yield span;
      at += span.length;
    }
  }
}
