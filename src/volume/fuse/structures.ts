// The structures of `linux/fuse.h` that a volume uses, each under its name there without `fuse_`.
import { Structure } from "./structure.js";

export const IN_HEADER = new Structure(
  { length: "u32", opcode: "u32", unique: "i64", node: "u64", uid: "u32", gid: "u32" },
  40,
);
export const OUT_HEADER = new Structure({ length: "u32", error: "u32", unique: "i64" });

export const INIT_IN = new Structure({ major: "u32", minor: "u32", maxReadAhead: "u32", flags: "u32" });
export const INIT_OUT = new Structure(
  {
    major: "u32",
    minor: "u32",
    maxReadAhead: "u32",
    flags: "u32",
    maxBackground: "u16",
    congestionThreshold: "u16",
    maxWrite: "u32",
    timeGranularity: "u32",
    maxPages: "u16",
  },
  64,
);

export const FORGET_IN = new Structure({ lookups: "u64" });
export const BATCH_FORGET_IN = new Structure({ count: "u32" }, 8);
export const FORGET_ONE = new Structure({ node: "u64", lookups: "u64" });

export const MKNOD_IN = new Structure({ mode: "u32", device: "u32" }, 16);
export const MKDIR_IN = new Structure({ mode: "u32" }, 8);
export const LINK_IN = new Structure({ oldNode: "u64" });
export const RENAME_IN = new Structure({ newDirectory: "u64" });
export const RENAME2_IN = new Structure({ newDirectory: "u64", flags: "u32" }, 16);

/** Also that of a listing. */
export const READ_IN = new Structure({ handle: "u64", offset: "u64", size: "u32" }, 40);
export const WRITE_IN = new Structure(
  { handle: "u64", offset: "u64", size: "u32", writeFlags: "u32", lockOwner: "u64", openFlags: "u32" },
  40,
);
export const WRITE_OUT = new Structure({ size: "u32" }, 8);
export const FALLOCATE_IN = new Structure({ handle: "u64", offset: "u64", length: "u64", mode: "u32" }, 32);

export const SETATTR_IN = new Structure(
  {
    valid: "u32",
    padding: "u32",
    handle: "u64",
    size: "u64",
    lockOwner: "u64",
    atimeSeconds: "i64",
    mtimeSeconds: "i64",
    ctimeSeconds: "i64",
    atimeNanoseconds: "u32",
    mtimeNanoseconds: "u32",
    ctimeNanoseconds: "u32",
    mode: "u32",
    unused: "u32",
    uid: "u32",
    gid: "u32",
  },
  88,
);

export const ATTR = new Structure(
  {
    id: "u64",
    size: "u64",
    blocks: "u64",
    atimeSeconds: "i64",
    mtimeSeconds: "i64",
    ctimeSeconds: "i64",
    atimeNanoseconds: "u32",
    mtimeNanoseconds: "u32",
    ctimeNanoseconds: "u32",
    mode: "u32",
    links: "u32",
    uid: "u32",
    gid: "u32",
    device: "u32",
    blockBytes: "u32",
  },
  88,
);
/** `ATTR` follows these two. */
export const ENTRY_OUT = new Structure(
  { node: "u64", generation: "u64", entryValidSeconds: "u64", attributesValidSeconds: "u64" },
  40,
);
export const ATTR_OUT = new Structure({ validSeconds: "u64" }, 16);

/** `STATX` follows. */
export const STATX_OUT = new Structure({ validSeconds: "u64" }, 32);
export const STATX = new Structure(
  {
    mask: "u32",
    blockBytes: "u32",
    attributes: "u64",
    links: "u32",
    uid: "u32",
    gid: "u32",
    mode: "u16",
    spare: "u16",
    id: "u64",
    size: "u64",
    blocks: "u64",
    attributesMask: "u64",
    atimeSeconds: "i64",
    atimeNanoseconds: "u32",
    atimeReserved: "u32",
    btimeSeconds: "i64",
    btimeNanoseconds: "u32",
    btimeReserved: "u32",
    ctimeSeconds: "i64",
    ctimeNanoseconds: "u32",
    ctimeReserved: "u32",
    mtimeSeconds: "i64",
    mtimeNanoseconds: "u32",
    mtimeReserved: "u32",
    deviceMajor: "u32",
    deviceMinor: "u32",
  },
  256,
);

export const STATFS_OUT = new Structure(
  {
    blocks: "u64",
    freeBlocks: "u64",
    availableBlocks: "u64",
    inodes: "u64",
    freeInodes: "u64",
    blockBytes: "u32",
    maxNameBytes: "u32",
    fragmentBytes: "u32",
  },
  80,
);

/** The name follows, padded with zeros to a multiple of 8 bytes. */
export const DIRENT = new Structure({ id: "u64", offset: "u64", nameBytes: "u32", type: "u32" });
