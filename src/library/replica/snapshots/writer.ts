// Writes long files, such as snapshots, and syncs them in steps: a single long sync would delay those of the log.
import type { DiskFile } from "../../wal/disk.js";
import { settled } from "../../wal/promise-file.js";
import {
  addToSum,
  FRAME_BYTES,
  FRAME_HEAD,
  type FrameKind,
  LAST,
  META,
  SECTOR,
  STATE,
  sealFrame,
} from "./format.js";

const STEP_BYTES = 1 << 20;
/** Initial size of the buffer for a frame. */
const FIRST_BYTES = 1 << 12;

/**
 * A file that is synced in steps. Each step is written while the previous one is synced, so at most twice `STEP_BYTES`
 * are not on disk. Rule: the file is never closed during a sync: its descriptor could then belong to another file.
 */
export class SteppedFile {
  readonly #file: DiskFile;
  #unsynced = 0;
  /** The sync of the previous step. */
  #syncing: Promise<void> = Promise.resolve();

  constructor(file: DiskFile) {
    this.#file = file;
  }

  async write(position: number, bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      if (this.#unsynced >= STEP_BYTES) await this.#beginSync();
      const piece = bytes.subarray(at, at + STEP_BYTES - this.#unsynced);
      const to = position + at;
      await settled((done) => this.#file.write(to, piece, done));
      this.#unsynced += piece.length;
      at += piece.length;
    }
  }

  async #beginSync(): Promise<void> {
    await this.#syncing;
    this.#unsynced = 0;
    this.#syncing = settled((done) => this.#file.sync(done));
    // The next step reports a failure.
    this.#syncing.catch(() => {});
  }

  /** Resolves when everything written is on disk. Rejects if any step could not be synced. */
  async sync(): Promise<void> {
    await this.#beginSync();
    await this.#syncing;
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#syncing]);
    await this.#file.close();
  }
}

/** Divides its input into frames that are as large as possible. */
class FrameWriter {
  readonly #file: SteppedFile;
  /** It grows, because the snapshots of a new cluster are much shorter than a full frame. */
  #frame: Uint8Array;
  /** The previous frame, which is written while this one is filled. */
  #other: Uint8Array;
  #filled: number;
  written: Promise<void> = Promise.resolve();
  position: number;
  frames = 0;
  sum = 0;

  constructor(file: SteppedFile) {
    this.#file = file;
    this.#frame = new Uint8Array(FIRST_BYTES);
    this.#other = new Uint8Array(FIRST_BYTES);
    this.#filled = FRAME_HEAD;
    this.position = SECTOR;
  }

  async add(kind: FrameKind, bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      // A full frame is written when the next byte comes: until then it may be the last one.
      if (this.#filled === FRAME_BYTES) await this.end(kind);
      const piece = bytes.subarray(at, at + FRAME_BYTES - this.#filled);
      this.#reserve(this.#filled + piece.length);
      this.#frame.set(piece, this.#filled);
      this.#filled += piece.length;
      at += piece.length;
    }
  }

  #reserve(length: number): void {
    if (length <= this.#frame.length) return;
    const grown = new Uint8Array(Math.min(FRAME_BYTES, Math.max(length, 2 * this.#frame.length)));
    grown.set(this.#frame.subarray(0, this.#filled));
    this.#frame = grown;
  }

  async end(kind: FrameKind): Promise<void> {
    const frame = this.#frame.subarray(0, this.#filled);
    sealFrame(frame, kind, this.frames);
    await this.written;
    this.written = this.#file.write(this.position, frame);
    // The next frame reports a failure.
    this.written.catch(() => {});
    [this.#frame, this.#other] = [this.#other, this.#frame];
    this.#filled = FRAME_HEAD;
    this.position += frame.length;
    this.frames += 1;
    this.sum = addToSum(this.sum, frame);
  }
}

/** Writes and syncs everything but the first sector. */
export async function writeFrames(
  file: SteppedFile,
  meta: Uint8Array,
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ readonly bytes: number; readonly frames: number; readonly sum: number }> {
  const writer = new FrameWriter(file);
  try {
    await writer.add(META, meta);
    await writer.end(META);
    // The state is not read for a disk that takes nothing.
    await writer.written;
    for await (const chunk of chunks) await writer.add(STATE, chunk);
    await writer.end(LAST);
  } finally {
    await writer.written;
  }
  await file.sync();
  return { bytes: writer.position, frames: writer.frames, sum: writer.sum };
}
