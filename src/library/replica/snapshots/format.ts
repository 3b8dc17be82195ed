// The bytes of a snapshot file (docs/internals/format.md): a first sector that describes the file, then frames with
// checksums. Rule: a frame is valid only at its own position, and a file only if its frames match the overall checksum.
import { ByteReader, ByteWriter, bytesEqual, u32At } from "../../../base/bytes.js";
import { crc32 } from "../../../base/crc32.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { DiskFile } from "../../wal/disk.js";
import { readPart } from "../../wal/unreadable.js";

export const SECTOR = 512;
export const FORMAT = 1;
const MAGIC = 0x464e5953;

export const FRAME_HEAD = 12;
/** The largest frame, including its header. */
export const FRAME_BYTES = 256 * 1024;
/** The smallest file: its first sector, no metadata and an empty state. */
export const SMALLEST_FILE = SECTOR + 2 * FRAME_HEAD;

/** Frames come in this order: one or more of `META`, any number of `STATE`, one `LAST`. */
export const META = 1;
export const STATE = 2;
export const LAST = 3;
export type FrameKind = typeof META | typeof STATE | typeof LAST;

/** Identifies a snapshot: two files that agree in all three have the same content. */
export interface SnapshotInfo {
  /** The file has the state after this slot. */
  readonly slot: Slot;
  /** Length of the file. */
  readonly bytes: number;
  /** Checksum over the checksums of all frames. */
  readonly sum: number;
}

/** A snapshot file is damaged and must not be used. */
export class SnapshotDamaged extends Error {
  override readonly name = "SnapshotDamaged";
  readonly code = "SNAPSHOT_DAMAGED";
}

export interface FirstSector extends SnapshotInfo {
  readonly format: number;
  readonly frames: number;
}

export function wholeSector(info: SnapshotInfo, frames: number): FirstSector {
  return { format: FORMAT, slot: info.slot, bytes: info.bytes, sum: info.sum, frames };
}

export function isSame(a: SnapshotInfo, b: SnapshotInfo): boolean {
  return a.slot === b.slot && a.bytes === b.bytes && a.sum === b.sum;
}

export function encodeFirstSector(first: FirstSector): Uint8Array {
  const writer = new ByteWriter(SECTOR);
  writer.u32(MAGIC);
  writer.u32(0);
  writer.u32(first.format);
  writer.u53(first.slot);
  writer.u53(first.bytes);
  writer.u32(first.frames);
  writer.u32(first.sum);
  writer.raw(new Uint8Array(SECTOR - writer.length));
  const bytes = writer.finish();
  writer.patchU32(4, crc32(bytes, 0, 8));
  return bytes;
}

/** Null: damaged. If the format is unknown, only `format` has a meaning. */
export function decodeFirstSector(bytes: Uint8Array): FirstSector | null {
  if (bytes.length !== SECTOR) return null;
  const reader = new ByteReader(bytes);
  const magic = reader.u32();
  const crc = reader.u32();
  if (magic !== MAGIC || crc !== crc32(bytes, 0, 8)) return null;
  const first = {
    format: reader.u32(),
    slot: reader.u53(),
    bytes: reader.u53(),
    frames: reader.u32(),
    sum: reader.u32(),
  };
  return reader.failed ? null : first;
}

/** Writes the header of a frame whose data is already in place. */
export function sealFrame(frame: Uint8Array, kind: FrameKind, number: number): void {
  const view = new DataView(frame.buffer, frame.byteOffset, FRAME_HEAD);
  view.setUint32(4, frame.length - FRAME_HEAD, true);
  view.setUint32(8, kind, true);
  view.setUint32(0, crc32(frame, number, 4), true);
}

/** `bytes` includes the header. Nothing is checked. */
export function headOfFrame(frame: Uint8Array): { readonly bytes: number; readonly kind: number } {
  return { bytes: FRAME_HEAD + u32At(frame, 4), kind: u32At(frame, 8) };
}

/** Whether these are the bytes of a file's frame with this number. */
export function isIntactFrame(frame: Uint8Array, number: number): boolean {
  return crc32(frame, number, 4) === u32At(frame, 0);
}

/** Adds a frame to the checksum over all frames before it. */
export function addToSum(sum: number, frame: Uint8Array): number {
  return crc32(frame, sum, 0, 4);
}

export interface Frame {
  readonly kind: FrameKind;
  readonly position: number;
  /** The bytes in the file, including the header. */
  readonly raw: Uint8Array;
}

export function payloadOf(frame: Frame): Uint8Array {
  return frame.raw.subarray(FRAME_HEAD);
}

/** Checks frames one after the other, from the first on. */
export class FrameRow {
  /** Where the next frame begins. */
  position: number;
  /** The number of frames so far, and their checksum. */
  frames = 0;
  sum = 0;
  #lastKind: FrameKind | null = null;

  constructor() {
    this.position = SECTOR;
  }

  /** Whether the frames so far are the complete snapshot `info`. */
  isAt(info: SnapshotInfo): boolean {
    return this.#lastKind === LAST && this.position === info.bytes && this.sum === info.sum;
  }

  /**
   * Takes the next frame from the beginning of `bytes`. Null: it is not valid. Undefined: more bytes are needed.
   */
  take(bytes: Uint8Array): Frame | null | undefined {
    if (bytes.length < FRAME_HEAD) return undefined;
    const { bytes: length, kind } = headOfFrame(bytes);
    if (length > FRAME_BYTES || !this.#mayFollow(kind)) return null;
    if (length > bytes.length) return undefined;
    const frame = { kind, position: this.position, raw: bytes.subarray(0, length) };
    if (!isIntactFrame(frame.raw, this.frames)) return null;
    this.#lastKind = kind;
    this.position += length;
    this.frames += 1;
    this.sum = addToSum(this.sum, frame.raw);
    return frame;
  }

  #mayFollow(kind: number): kind is FrameKind {
    if (this.#lastKind === null) return kind === META;
    if (this.#lastKind === META) return kind === META || kind === STATE || kind === LAST;
    return this.#lastKind === STATE && (kind === STATE || kind === LAST);
  }
}

/** Reads the frames of a file until one is damaged or missing. */
export class FrameWalk extends FrameRow {
  readonly #file: DiskFile;
  readonly #end: number;

  constructor(file: DiskFile, end: number) {
    super();
    this.#file = file;
    this.#end = end;
  }

  /** `into`: reuses this memory of `FRAME_BYTES`, so the frame is valid only until the next call. */
  async next(into?: Uint8Array): Promise<Frame | null> {
    const most = Math.min(FRAME_BYTES, this.#end - this.position);
    const bytes = await readPart(this.#file, this.position, most, into);
    return this.take(bytes) ?? null;
  }
}

/**
 * Reads and checks all frames of `file`. Throws `SnapshotDamaged` at the first damaged one, and at the end if they are
 * not those of `info`. `areKept`: the caller may keep the frames; otherwise each is valid until the next.
 */
export async function* framesOf(file: DiskFile, info: SnapshotInfo, areKept: boolean): AsyncGenerator<Frame> {
  const size = await file.size();
  if (size !== info.bytes) throw damaged(file.name, `it has ${size} bytes instead of ${info.bytes}`);
  const walk = new FrameWalk(file, info.bytes);
  const allocate = () => new Uint8Array(Math.min(FRAME_BYTES, size));
  const memory: Uint8Array[] = [];
  // The next frame is read while the caller uses this one.
  const read = (): Promise<Frame | null> | null => {
    if (walk.position >= info.bytes) return null;
    if (!areKept) memory[walk.frames % 2] ??= allocate();
    const reading = walk.next(memory[walk.frames % 2] ?? allocate());
    // A failure is reported when the frame is requested.
    reading.catch(() => {});
    return reading;
  };
  let reading = read();
  try {
    while (reading !== null) {
      const frame = await reading;
      if (frame === null) throw damaged(file.name, `no intact frame at byte ${walk.position}`);
      reading = read();
      yield frame;
    }
  } finally {
    await Promise.allSettled([reading]);
  }
  if (!walk.isAt(info)) throw damaged(file.name, "its frames are not those of this snapshot");
}

export async function checkFirstSector(file: DiskFile, first: FirstSector): Promise<void> {
  const found = await readPart(file, 0, SECTOR);
  if (!bytesEqual(found, encodeFirstSector(first))) {
    throw damaged(file.name, "its first sector has changed since it was first read");
  }
}

export function damaged(name: string, what: string): SnapshotDamaged {
  return new SnapshotDamaged(`the snapshot ${name} is damaged: ${what}`);
}
