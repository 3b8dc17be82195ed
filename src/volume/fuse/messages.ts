// The messages of the kernel's FUSE protocol, version 7.31, on machines that are little-endian. Their layouts are those
// of the structures in `linux/fuse.h`, which the comments name.

import { concatBytes } from "../../base/bytes.js";
import { latin1OfBytes, writeLatin1 } from "../../base/latin1.js";
import type { AttributeChanges } from "../files/contents.js";
import type { FileErrorCode } from "../files/file-error.js";
import type { DiskSpace } from "../store/disk-space.js";
import { CHUNK_BYTES, type Entry, type Inode, MAX_INODE, MAX_NAME_BYTES } from "../store/records.js";

export const MAJOR = 7;
const MINOR = 31;
export const MAX_WRITE_BYTES = 256 << 10;
const PAGE_BYTES = 4096;
const REQUEST_HEADER_BYTES = 40;
const ANSWER_HEADER_BYTES = 16;
const NANOSECONDS = 1_000_000_000n;
/** All changes pass through this kernel, so what it has cached stays true. */
const VALID_SECONDS = 10 * 365 * 86_400;

export const Opcode = {
  lookup: 1,
  forget: 2,
  getattr: 3,
  setattr: 4,
  readlink: 5,
  symlink: 6,
  mknod: 8,
  mkdir: 9,
  unlink: 10,
  rmdir: 11,
  rename: 12,
  link: 13,
  read: 15,
  write: 16,
  statfs: 17,
  fsync: 20,
  init: 26,
  readdir: 28,
  fsyncdir: 30,
  batchForget: 42,
  rename2: 45,
} as const;

/** The numbers of Linux on x86 and Arm. */
export const ERRNO: Readonly<Record<FileErrorCode, number>> = {
  ENOENT: 2,
  EEXIST: 17,
  EINVAL: 22,
  EFBIG: 27,
  ENOSPC: 28,
  ENAMETOOLONG: 36,
  ENOSYS: 38,
  ENOTEMPTY: 39,
  EPROTO: 71,
};

/** The writeback cache is not among them, because the kernel must not answer a write that we have not seen (M3). */
const FEATURES = { asyncRead: 1, bigWrites: 1 << 5, maxPages: 1 << 22, cacheSymlinks: 1 << 23 };
const Changed = { mode: 1, uid: 2, gid: 4, size: 8, atime: 16, mtime: 32, atimeNow: 128, mtimeNow: 256 };

/** `fuse_in_header`, and a cursor in the body that follows it. */
export class Request {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 4;
  readonly opcode: number;
  readonly unique: bigint;
  readonly node: number;
  readonly uid: number;
  readonly gid: number;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.opcode = this.u32();
    this.unique = this.i64();
    this.node = this.u64();
    this.uid = this.u32();
    this.gid = this.u32();
    this.#at = REQUEST_HEADER_BYTES;
  }

  skip(bytes: number): this {
    this.#at += bytes;
    return this;
  }

  u32(): number {
    return this.#view.getUint32(this.skip(4).#at - 4, true);
  }

  i64(): bigint {
    return this.#view.getBigInt64(this.skip(8).#at - 8, true);
  }

  /** Beyond 2^53 it is rounded, but still beyond every limit. */
  u64(): number {
    return this.u32() + this.u32() * 2 ** 32;
  }

  /** Up to the next zero. Each character stands for one byte. */
  name(): string {
    const name = latin1OfBytes(this.#bytes, this.#at, this.#bytes.indexOf(0, this.#at));
    this.skip(name.length + 1);
    return name;
  }

  rest(): Uint8Array {
    return this.#bytes.subarray(this.#at);
  }
}

/** Fills a structure from its beginning. What is left out stays zero. */
export class Fields {
  readonly bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;

  constructor(length: number) {
    this.bytes = new Uint8Array(length);
    this.#view = new DataView(this.bytes.buffer);
  }

  u16(...values: number[]): this {
    for (const value of values) this.#view.setUint16(this.#take(2), value, true);
    return this;
  }

  u32(...values: number[]): this {
    for (const value of values) this.#view.setUint32(this.#take(4), value, true);
    return this;
  }

  u64(...values: (number | bigint)[]): this {
    for (const value of values) this.#view.setBigUint64(this.#take(8), BigInt(value), true);
    return this;
  }

  name(name: string): this {
    writeLatin1(this.bytes, this.#take(name.length), name);
    return this;
  }

  #take(bytes: number): number {
    this.#at += bytes;
    return this.#at - bytes;
  }
}

/** `fuse_setattr_in`. */
export function decodeChanges(request: Request): AttributeChanges {
  const changed = request.u32();
  const has = (flag: number): boolean => (changed & flag) !== 0;
  const size = request.skip(12).u64();
  const atimeSeconds = request.skip(8).i64();
  const mtimeSeconds = request.i64();
  const atime = atimeSeconds * NANOSECONDS + BigInt(request.skip(8).u32());
  const mtime = mtimeSeconds * NANOSECONDS + BigInt(request.u32());
  const mode = request.skip(4).u32();
  const uid = request.skip(4).u32();
  const gid = request.u32();
  return {
    ...(has(Changed.mode) && { mode }),
    ...(has(Changed.uid) && { uid }),
    ...(has(Changed.gid) && { gid }),
    ...(has(Changed.size) && { size }),
    ...(has(Changed.atime) && { atime: has(Changed.atimeNow) ? "now" : atime }),
    ...(has(Changed.mtime) && { mtime: has(Changed.mtimeNow) ? "now" : mtime }),
  };
}

/** `fuse_out_header`, with the body. The kernel takes an answer only in one write. */
export function encodeAnswer(unique: bigint, errno: number, body: Uint8Array): Uint8Array {
  const { bytes } = new Fields(ANSWER_HEADER_BYTES + body.length)
    .u32(ANSWER_HEADER_BYTES + body.length, -errno)
    .u64(unique);
  bytes.set(body, ANSWER_HEADER_BYTES);
  return bytes;
}

/** `fuse_init_out`, for a kernel that offers these features. */
export function encodeInit(readAheadBytes: number, offered: number): Uint8Array {
  const features = Object.values(FEATURES).reduce((all, feature) => all | feature) & offered;
  const timeStepNs = 1;
  const fields = new Fields(64).u32(MAJOR, MINOR, readAheadBytes, features).u16(0, 0);
  return fields.u32(MAX_WRITE_BYTES, timeStepNs).u16(MAX_WRITE_BYTES / PAGE_BYTES).bytes;
}

/** `fuse_entry_out`. The kernel also caches that a name does not exist. */
export function encodeEntry(inode: Inode | null): Uint8Array {
  const fields = new Fields(128).u64(inode?.id ?? 0, 0, VALID_SECONDS, VALID_SECONDS).u32(0, 0);
  return inode === null ? fields.bytes : withAttributes(fields, inode);
}

/** `fuse_attr_out`. */
export function encodeAttributes(inode: Inode): Uint8Array {
  return withAttributes(new Fields(104).u64(VALID_SECONDS).u32(0, 0), inode);
}

/** `fuse_attr`. */
function withAttributes(fields: Fields, inode: Inode): Uint8Array {
  const { id, size, atime, mtime, ctime, mode, links, uid, gid, device } = inode;
  const times = [atime, mtime, ctime].map((time) => {
    const nanoseconds = ((time % NANOSECONDS) + NANOSECONDS) % NANOSECONDS;
    return { seconds: (time - nanoseconds) / NANOSECONDS, nanoseconds: Number(nanoseconds) };
  });
  fields.u64(id, size, Math.ceil(size / 512), ...times.map(({ seconds }) => seconds));
  return fields.u32(
    ...times.map(({ nanoseconds }) => nanoseconds),
    mode,
    links,
    uid,
    gid,
    device,
    CHUNK_BYTES,
  ).bytes;
}

/** `fuse_statfs_out`. An inode needs no more room than a block. */
export function encodeSpace({ totalBytes, freeBytes }: DiskSpace): Uint8Array {
  const total = Math.floor(totalBytes / CHUNK_BYTES);
  const free = Math.floor(freeBytes / CHUNK_BYTES);
  const fields = new Fields(80).u64(total, free, free, Math.min(total, MAX_INODE), Math.min(free, MAX_INODE));
  return fields.u32(CHUNK_BYTES, MAX_NAME_BYTES, CHUNK_BYTES).bytes;
}

/** A `fuse_dirent` for as many entries as fit. A listing continues at the `position` of the last one. */
export function encodeListing(entries: readonly Entry[], maxBytes: number): Uint8Array {
  const parts: Uint8Array[] = [];
  let room = maxBytes;
  for (const { name, inode, type, position } of entries) {
    const length = 24 + 8 * Math.ceil(name.length / 8);
    room -= length;
    if (room < 0) break;
    parts.push(
      new Fields(length)
        .u64(inode, position)
        .u32(name.length, type >> 12)
        .name(name).bytes,
    );
  }
  return concatBytes(parts);
}
