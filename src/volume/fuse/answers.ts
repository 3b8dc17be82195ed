// Answers the kernel's requests from a file system: bytes in, bytes out. Whatever is not listed gets `ENOSYS`, after
// which the kernel does it alone, as for opening, flushing and locking, or refuses it, as for extended attributes.
import { bytesOfLatin1 } from "../../base/latin1.js";
import type { IfTaken, NewFile, Place } from "../files/directories.js";
import { FileError } from "../files/file-error.js";
import type { FileSystem } from "../files/file-system.js";
import { type Entry, Mode } from "../store/records.js";
import {
  decodeChanges,
  ERRNO,
  encodeAnswer,
  encodeAttributes,
  encodeEntry,
  encodeInit,
  encodeListing,
  encodeSpace,
  Fields,
  MAJOR,
  Opcode,
  Request,
} from "./messages.js";

/** From Linux 5.1 on, the kernel can open a directory alone. */
const OLDEST_MINOR = 29;
const O_DSYNC = 0o10000;
const IF_TAKEN: readonly IfTaken[] = ["replace", "refuse", "exchange"];
/** "." and ".." take the first positions of a listing. */
const DOT_ENTRIES = 2;
const SMALLEST_ENTRY_BYTES = 32;
const NOTHING = new Uint8Array(0);

/** Resolves with the body of the answer, or with null if the request gets none. */
type Handler = (files: FileSystem, request: Request) => Promise<Uint8Array | null>;

const HANDLERS: Readonly<Record<keyof typeof Opcode, Handler>> = {
  async init(_, request) {
    if (request.u32() !== MAJOR || request.u32() < OLDEST_MINOR) throw new FileError("EPROTO");
    return encodeInit(request.u32(), request.u32());
  },
  statfs: async (files) => encodeSpace(files.space),
  fsync: sync,
  fsyncdir: sync,

  lookup: async (files, request) => encodeEntry(await files.directories.lookUp(placeIn(request))),
  async forget(files, request) {
    files.forget(request.node, request.u64());
    return null;
  },
  async batchForget(files, request) {
    const count = request.u32();
    request.skip(4);
    for (let i = 0; i < count; i += 1) files.forget(request.u64(), request.u64());
    return null;
  },

  getattr: async (files, { node }) => encodeAttributes(await files.contents.attributes(node)),
  setattr: async (files, request) =>
    encodeAttributes(await files.contents.setAttributes(request.node, decodeChanges(request))),
  readlink: async (files, { node }) => (await files.contents.attributes(node)).target ?? NOTHING,
  read: (files, request) => files.contents.read(request.node, request.skip(8).u64(), request.u32()),
  async write(files, request) {
    const position = request.skip(8).u64();
    const length = request.u32();
    const openFlags = request.skip(12).u32();
    await files.contents.write(request.node, position, request.skip(4).rest());
    // `O_SYNC` includes this flag.
    if ((openFlags & O_DSYNC) !== 0) await files.sync();
    return new Fields(8).u32(length).bytes;
  },

  mknod(files, request) {
    const mode = request.u32();
    const device = request.u32();
    return create(files, request, placeIn(request.skip(8)), { mode, device });
  },
  mkdir(files, request) {
    const mode = Mode.directory | (request.u32() & Mode.permissions);
    return create(files, request, placeIn(request.skip(4)), { mode });
  },
  symlink(files, request) {
    const place = placeIn(request);
    return create(files, request, place, {
      mode: Mode.symlink | 0o777,
      target: bytesOfLatin1(request.name()),
    });
  },
  link: async (files, request) => encodeEntry(await files.directories.link(request.u64(), placeIn(request))),
  unlink: remove,
  rmdir: remove,
  rename: (files, request) => rename(files, request, request.u64(), "replace"),
  async rename2(files, request) {
    const directory = request.u64();
    const ifTaken = IF_TAKEN[request.u32()];
    if (ifTaken === undefined) throw new FileError("EINVAL");
    return rename(files, request.skip(4), directory, ifTaken);
  },

  async readdir(files, request) {
    const after = request.skip(8).u64();
    const maxBytes = request.u32();
    const limit = Math.ceil(maxBytes / SMALLEST_ENTRY_BYTES);
    const { directory, entries } = await files.directories.list(
      request.node,
      Math.max(0, after - DOT_ENTRIES),
      limit,
    );
    const dots: Entry[] = [
      { name: ".", inode: directory.id, type: Mode.directory, position: 1 },
      { name: "..", inode: directory.parent, type: Mode.directory, position: DOT_ENTRIES },
    ];
    const others = entries.map((entry) => ({ ...entry, position: entry.position + DOT_ENTRIES }));
    return encodeListing([...dots.slice(after), ...others], maxBytes);
  },
};

/** The kernel, `df` and the keeper cause these, so they do not show that a program uses the volume (M19). */
const NO_TOUCH: ReadonlySet<number> = new Set([
  Opcode.init,
  Opcode.statfs,
  Opcode.getattr,
  Opcode.fsyncdir,
  Opcode.forget,
  Opcode.batchForget,
]);

const BY_OPCODE = new Map<number, Handler>(
  Object.entries(Opcode).map(([name, opcode]) => [opcode, HANDLERS[name as keyof typeof Opcode]]),
);

/**
 * Resolves with null if the request gets no answer. `bytes` must stay unchanged until then. If it rejects, the file
 * system is in an unknown state, and its owner has to give up.
 */
export async function answer(files: FileSystem, bytes: Uint8Array): Promise<Uint8Array | null> {
  const request = new Request(bytes);
  const handler = BY_OPCODE.get(request.opcode);
  if (handler === undefined) return encodeAnswer(request.unique, ERRNO.ENOSYS, NOTHING);
  if (!NO_TOUCH.has(request.opcode)) files.touch();
  try {
    const body = await handler(files, request);
    return body && encodeAnswer(request.unique, 0, body);
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return encodeAnswer(request.unique, ERRNO[error.code], NOTHING);
  }
}

function placeIn(request: Request): Place {
  return { directory: request.node, name: request.name() };
}

async function sync(files: FileSystem): Promise<Uint8Array> {
  await files.sync();
  return NOTHING;
}

async function create(
  files: FileSystem,
  { uid, gid }: Request,
  place: Place,
  file: Omit<NewFile, "uid" | "gid">,
): Promise<Uint8Array> {
  return encodeEntry(await files.directories.create(place, { ...file, uid, gid }));
}

async function remove(files: FileSystem, request: Request): Promise<Uint8Array> {
  await files.directories.remove(placeIn(request));
  return NOTHING;
}

async function rename(
  files: FileSystem,
  request: Request,
  directory: number,
  ifTaken: IfTaken,
): Promise<Uint8Array> {
  await files.directories.rename(placeIn(request), { directory, name: request.name() }, ifTaken);
  return NOTHING;
}
