// The messages of the kernel's FUSE protocol, version 7.31. A later kernel also asks for `statx`, whatever the version.

import type { AttributeChanges } from "../files/contents.js";
import type { FileErrorCode } from "../files/file-error.js";
import type { DiskSpace } from "../store/disk-space.js";
import {
  CHUNK_BYTES,
  type Entry,
  type Inode,
  MAX_INODE,
  MAX_NAME_BYTES,
  Mode,
  typeOf,
} from "../store/records.js";
import {
  ATTR,
  ATTR_OUT,
  DIRENT,
  ENTRY_OUT,
  IN_HEADER,
  INIT_OUT,
  OUT_HEADER,
  SETATTR_IN,
  STATFS_OUT,
  STATX,
  STATX_OUT,
} from "./structures.js";

export const MAJOR = 7;
const MINOR = 31;
export const MAX_WRITE_BYTES = 256 << 10;
const PAGE_BYTES = 4096;
/** The unit of `st_blocks`. */
const SECTOR_BYTES = 512;
/** `STATX_BASIC_STATS` and `STATX_BTIME`. */
const STATX_FIELDS = 0xfff;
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
  fallocate: 43,
  rename2: 45,
  statx: 52,
} as const;

/** The kernel does these alone once it has been told `ENOSYS`, and no program notices. */
export const LEFT_TO_KERNEL = {
  open: 14,
  flush: 25,
  opendir: 27,
  access: 34,
  create: 35,
  interrupt: 36,
  poll: 40,
  lseek: 46,
  copyFileRange: 47,
  syncfs: 50,
  copyFileRange64: 53,
} as const;

/** For these, a program gets an error, or an empty answer. */
export const LACKING = {
  setxattr: 21,
  getxattr: 22,
  listxattr: 23,
  removexattr: 24,
  bmap: 37,
  ioctl: 39,
  tmpfile: 51,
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
  EOPNOTSUPP: 95,
};

/** The writeback cache is not among them, because the kernel must not answer a write that we have not seen (M3). */
const FEATURES = { asyncRead: 1, bigWrites: 1 << 5, maxPages: 1 << 22, cacheSymlinks: 1 << 23 };
const Changed = { mode: 1, uid: 2, gid: 4, size: 8, atime: 16, mtime: 32, atimeNow: 128, mtimeNow: 256 };

/** The header of a request, and a cursor in the body that follows it. */
export class Request {
  readonly #bytes: Buffer;
  #at = 0;
  readonly header: ReturnType<typeof IN_HEADER.read>;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.header = this.take(IN_HEADER);
  }

  take<Values>(structure: { readonly bytes: number; read(from: Buffer, start: number): Values }): Values {
    const values = structure.read(this.#bytes, this.#at);
    this.#at += structure.bytes;
    return values;
  }

  /** Up to the next zero. Each character stands for one byte. */
  name(): string {
    const name = this.#bytes.toString("latin1", this.#at, this.#bytes.indexOf(0, this.#at));
    this.#at += name.length + 1;
    return name;
  }

  rest(): Uint8Array {
    return this.#bytes.subarray(this.#at);
  }
}

export function decodeChanges(request: Request): AttributeChanges {
  const { valid, size, mode, uid, gid, ...times } = request.take(SETATTR_IN);
  const has = (flag: number): boolean => (valid & flag) !== 0;
  const atime = times.atimeSeconds * NANOSECONDS + BigInt(times.atimeNanoseconds);
  const mtime = times.mtimeSeconds * NANOSECONDS + BigInt(times.mtimeNanoseconds);
  return {
    ...(has(Changed.mode) && { mode }),
    ...(has(Changed.uid) && { uid }),
    ...(has(Changed.gid) && { gid }),
    ...(has(Changed.size) && { size }),
    ...(has(Changed.atime) && { atime: has(Changed.atimeNow) ? "now" : atime }),
    ...(has(Changed.mtime) && { mtime: has(Changed.mtimeNow) ? "now" : mtime }),
  };
}

/** The kernel takes an answer only in one write. */
export function encodeAnswer(unique: bigint, errno: number, body: Uint8Array): Uint8Array {
  return Buffer.concat([
    OUT_HEADER.encode({ length: OUT_HEADER.bytes + body.length, error: -errno, unique }),
    body,
  ]);
}

/** For a kernel that offers these features. */
export function encodeInit(maxReadAhead: number, offered: number): Uint8Array {
  return INIT_OUT.encode({
    major: MAJOR,
    minor: MINOR,
    maxReadAhead,
    flags: Object.values(FEATURES).reduce((all, feature) => all | feature) & offered,
    maxWrite: MAX_WRITE_BYTES,
    timeGranularity: 1,
    maxPages: MAX_WRITE_BYTES / PAGE_BYTES,
  });
}

/** The kernel also caches that a name does not exist. */
export function encodeEntry(inode: Inode | null): Uint8Array {
  return Buffer.concat([
    ENTRY_OUT.encode({
      node: inode?.id ?? 0,
      entryValidSeconds: VALID_SECONDS,
      attributesValidSeconds: VALID_SECONDS,
    }),
    ATTR.encode(inode === null ? {} : attributesOf(inode)),
  ]);
}

export function encodeAttributes(inode: Inode): Uint8Array {
  return Buffer.concat([ATTR_OUT.encode({ validSeconds: VALID_SECONDS }), ATTR.encode(attributesOf(inode))]);
}

export function encodeStatx(inode: Inode): Uint8Array {
  const { device, btime } = inode;
  const statx = STATX.encode({
    ...attributesOf(inode),
    mask: STATX_FIELDS,
    btimeSeconds: secondsOf(btime),
    btimeNanoseconds: nanosecondsOf(btime),
    // The 12 bits of the major number lie between the low 8 and the high 12 of the minor one.
    deviceMajor: (device >>> 8) & 0xfff,
    deviceMinor: (device & 0xff) | ((device >>> 20) << 8),
  });
  return Buffer.concat([STATX_OUT.encode({ validSeconds: VALID_SECONDS }), statx]);
}

function attributesOf(inode: Inode): Parameters<typeof ATTR.encode>[0] {
  const { id, size, chunks, atime, mtime, ctime, mode, links, uid, gid, device } = inode;
  // A program such as tar skips a file without blocks, so one whose count is unknown must not report too few.
  const usedBytes = typeOf(inode) === Mode.file && chunks !== null ? chunks * CHUNK_BYTES : size;
  return {
    id,
    size,
    blocks: Math.ceil(usedBytes / SECTOR_BYTES),
    atimeSeconds: secondsOf(atime),
    atimeNanoseconds: nanosecondsOf(atime),
    mtimeSeconds: secondsOf(mtime),
    mtimeNanoseconds: nanosecondsOf(mtime),
    ctimeSeconds: secondsOf(ctime),
    ctimeNanoseconds: nanosecondsOf(ctime),
    mode,
    links,
    uid,
    gid,
    device,
    blockBytes: CHUNK_BYTES,
  };
}

/** Before 1970, the seconds are rounded down, and the nanoseconds are still positive. */
function secondsOf(time: bigint): bigint {
  return (time - BigInt(nanosecondsOf(time))) / NANOSECONDS;
}

function nanosecondsOf(time: bigint): number {
  return Number(((time % NANOSECONDS) + NANOSECONDS) % NANOSECONDS);
}

/** An inode needs no more room than a block. */
export function encodeSpace({ totalBytes, freeBytes }: DiskSpace): Uint8Array {
  const blocks = Math.floor(totalBytes / CHUNK_BYTES);
  const freeBlocks = Math.floor(freeBytes / CHUNK_BYTES);
  return STATFS_OUT.encode({
    blocks,
    freeBlocks,
    availableBlocks: freeBlocks,
    inodes: Math.min(blocks, MAX_INODE),
    freeInodes: Math.min(freeBlocks, MAX_INODE),
    blockBytes: CHUNK_BYTES,
    maxNameBytes: MAX_NAME_BYTES,
    fragmentBytes: CHUNK_BYTES,
  });
}

/** As many entries as fit. A listing continues at the `position` of the last one. */
export function encodeListing(entries: readonly Entry[], maxBytes: number): Uint8Array {
  const parts: Uint8Array[] = [];
  let room = maxBytes;
  for (const { name, inode, type, position } of entries) {
    const padded = name.padEnd(8 * Math.ceil(name.length / 8), "\0");
    room -= DIRENT.bytes + padded.length;
    if (room < 0) break;
    parts.push(
      DIRENT.encode({ id: inode, offset: position, nameBytes: name.length, type: type >> 12 }),
      Buffer.from(padded, "latin1"),
    );
  }
  return Buffer.concat(parts);
}
