// What a volume consists of: inodes, the entries of directories, and the chunks of files. These are stored formats.

export const ROOT = 1;
export const CHUNK_BYTES = 4096;
/** A chunk's key has its index in the low bits, and its inode above them. */
export const INDEX_BITS = 30;
export const MAX_CHUNKS = 2 ** INDEX_BITS;
export const MAX_INODE = 2 ** (63 - INDEX_BITS) - 1;
export const MAX_FILE_BYTES = MAX_CHUNKS * CHUNK_BYTES;
export const MAX_NAME_BYTES = 255;
/** A listing starts here, above all entries. */
export const TOP_POSITION = Number.MAX_SAFE_INTEGER;

/** The bits of a mode, as in `stat`. */
export const Mode = {
  type: 0o170000,
  directory: 0o040000,
  file: 0o100000,
  symlink: 0o120000,
  setGid: 0o2000,
  permissions: 0o7777,
} as const;

/** A change replaces the whole record, so a batch that is being committed stays as it is. */
export interface Inode {
  /** It is never used again. */
  readonly id: number;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** At 0, it is deleted once the kernel has forgotten it. */
  readonly links: number;
  readonly device: number;
  /** Of a directory: the number of its entries. */
  readonly size: number;
  /** The four times are in nanoseconds since 1970. */
  readonly atime: bigint;
  readonly mtime: bigint;
  readonly ctime: bigint;
  /** When it was created. If the first format has stored it, this is its last change in that format. */
  readonly btime: bigint;
  /** Of a symbolic link. */
  readonly target: Uint8Array | null;
  /** Of a directory: the one that contains it. */
  readonly parent: number;
  /** Of a directory: the position of its newest entry. */
  readonly lastPosition: number;
  /** The chunks from this index on are left from before a truncation. They count as zeros until they are deleted. */
  readonly staleFrom: number | null;
  /** How many chunks it has, without stale ones. Null if the first format has stored it, or too many were to count. */
  readonly chunks: number | null;
}

export interface Entry {
  /** Each character stands for one byte. */
  readonly name: string;
  readonly inode: number;
  /** The type bits of that inode's mode. */
  readonly type: number;
  /**
   * A listing goes from the highest position to the lowest, which is at least 1. So it ends, however many entries are
   * added meanwhile. A name keeps its position when a rename gives it another inode.
   */
  readonly position: number;
}

export function typeOf({ mode }: Pick<Inode, "mode">): number {
  return mode & Mode.type;
}

export function isDirectory(inode: Pick<Inode, "mode">): boolean {
  return typeOf(inode) === Mode.directory;
}

export function chunkCount(bytes: number): number {
  return Math.ceil(bytes / CHUNK_BYTES);
}

/** The chunks from this index on are missing or stale. */
export function endOfChunks({ size, staleFrom }: Inode): number {
  return Math.min(chunkCount(size), staleFrom ?? MAX_CHUNKS);
}

/** It has no links yet, apart from that of a directory to itself. */
export function newInode(
  id: number,
  { mode, uid, gid }: Pick<Inode, "mode" | "uid" | "gid">,
  now: bigint,
): Inode {
  const links = isDirectory({ mode }) ? 1 : 0;
  const times = { atime: now, mtime: now, ctime: now, btime: now };
  return {
    id,
    mode,
    uid,
    gid,
    links,
    device: 0,
    size: 0,
    ...times,
    target: null,
    parent: ROOT,
    lastPosition: 0,
    staleFrom: null,
    chunks: 0,
  };
}
