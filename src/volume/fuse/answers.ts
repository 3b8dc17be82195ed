// Answers the kernel's requests from a file system: bytes in, bytes out. Whatever is not listed gets `ENOSYS`, after
// which the kernel does it alone, as for opening, flushing and locking, or refuses it, as for extended attributes.
import type { Timers } from "../../base/clock.js";
import { bytesOfLatin1 } from "../../base/latin1.js";
import type { IfTaken, NewFile, Place } from "../files/directories.js";
import { FileError, type FileErrorCode } from "../files/file-error.js";
import type { FileSystem } from "../files/file-system.js";
import { type Entry, Mode, TOP_POSITION } from "../store/records.js";
import {
  decodeChanges,
  ERRNO,
  encodeAnswer,
  encodeAttributes,
  encodeEntry,
  encodeInit,
  encodeListing,
  encodeSpace,
  encodeStatx,
  LACKING,
  LEFT_TO_KERNEL,
  MAJOR,
  Opcode,
  Request,
} from "./messages.js";
import {
  BATCH_FORGET_IN,
  FALLOCATE_IN,
  FORGET_IN,
  FORGET_ONE,
  INIT_IN,
  LINK_IN,
  MKDIR_IN,
  MKNOD_IN,
  READ_IN,
  RENAME_IN,
  RENAME2_IN,
  WRITE_IN,
  WRITE_OUT,
} from "./structures.js";

/** From Linux 5.1 on, the kernel can open a directory alone. */
const OLDEST_MINOR = 29;
const O_DSYNC = 0o10000;
const Fallocate = { keepSize: 1, punchHole: 2, zeroRange: 16 };
const IF_TAKEN: readonly IfTaken[] = ["replace", "refuse", "exchange"];
/** "." and ".." take the first positions of a listing. */
const DOT_ENTRIES = 2;
const SMALLEST_ENTRY_BYTES = 32;
const NOTHING = new Uint8Array(0);

/** Resolves with the body of the answer, or with null if the request gets none. */
type Handler = (files: FileSystem, request: Request) => Promise<Uint8Array | null>;

const HANDLERS: Readonly<Record<keyof typeof Opcode, Handler>> = {
  async init(_, request) {
    const { major, minor, maxReadAhead, flags } = request.take(INIT_IN);
    if (major !== MAJOR || minor < OLDEST_MINOR) throw new FileError("EPROTO");
    return encodeInit(maxReadAhead, flags);
  },
  statfs: async (files) => encodeSpace(files.space),
  fsync: sync,
  fsyncdir: sync,

  lookup: async (files, request) => encodeEntry(await files.directories.lookUp(placeIn(request))),
  async forget(files, request) {
    files.forget(request.header.node, request.take(FORGET_IN).lookups);
    return null;
  },
  async batchForget(files, request) {
    for (let left = request.take(BATCH_FORGET_IN).count; left > 0; left -= 1) {
      const { node, lookups } = request.take(FORGET_ONE);
      files.forget(node, lookups);
    }
    return null;
  },

  getattr: async (files, { header: { node } }) => encodeAttributes(await files.contents.attributes(node)),
  statx: async (files, { header: { node } }) => encodeStatx(await files.contents.attributes(node)),
  setattr: async (files, request) =>
    encodeAttributes(await files.contents.setAttributes(request.header.node, decodeChanges(request))),
  readlink: async (files, { header: { node } }) => (await files.contents.attributes(node)).target ?? NOTHING,
  read(files, request) {
    const { offset, size } = request.take(READ_IN);
    return files.contents.read(request.header.node, offset, size);
  },
  async write(files, request) {
    const { offset, size, openFlags } = request.take(WRITE_IN);
    await files.contents.write(request.header.node, offset, request.rest());
    // `O_SYNC` includes this flag.
    if ((openFlags & O_DSYNC) !== 0) await files.sync();
    return WRITE_OUT.encode({ size });
  },
  async fallocate(files, request) {
    const { offset, length, mode } = request.take(FALLOCATE_IN);
    const { keepSize, punchHole, zeroRange } = Fallocate;
    if ((mode & ~(keepSize | punchHole | zeroRange)) !== 0) throw new FileError("EOPNOTSUPP");
    await files.contents.allocate(request.header.node, {
      position: offset,
      length,
      zeroes: (mode & (punchHole | zeroRange)) !== 0,
      extends: (mode & keepSize) === 0,
    });
    return NOTHING;
  },

  mknod(files, request) {
    const { mode, device } = request.take(MKNOD_IN);
    return create(files, request, placeIn(request), { mode, device });
  },
  mkdir(files, request) {
    const mode = Mode.directory | (request.take(MKDIR_IN).mode & Mode.permissions);
    return create(files, request, placeIn(request), { mode });
  },
  symlink(files, request) {
    const place = placeIn(request);
    return create(files, request, place, {
      mode: Mode.symlink | 0o777,
      target: bytesOfLatin1(request.name()),
    });
  },
  link: async (files, request) =>
    encodeEntry(await files.directories.link(request.take(LINK_IN).oldNode, placeIn(request))),
  unlink: remove,
  rmdir: remove,
  rename: (files, request) => rename(files, request, request.take(RENAME_IN).newDirectory, "replace"),
  async rename2(files, request) {
    const { newDirectory, flags } = request.take(RENAME2_IN);
    const ifTaken = IF_TAKEN[flags];
    if (ifTaken === undefined) throw new FileError("EINVAL");
    return rename(files, request, newDirectory, ifTaken);
  },

  async readdir(files, request) {
    const { offset, size: maxBytes } = request.take(READ_IN);
    const limit = Math.ceil(maxBytes / SMALLEST_ENTRY_BYTES);
    const { directory, entries } = await files.directories.list(
      request.header.node,
      offset > DOT_ENTRIES ? offset - DOT_ENTRIES : TOP_POSITION,
      limit,
    );
    const dots: Entry[] = [
      { name: ".", inode: directory.id, type: Mode.directory, position: 1 },
      { name: "..", inode: directory.parent, type: Mode.directory, position: DOT_ENTRIES },
    ];
    const others = entries.map((entry) => ({ ...entry, position: entry.position + DOT_ENTRIES }));
    return encodeListing([...dots.slice(offset), ...others], maxBytes);
  },
};

/** The kernel, `df` and the keeper cause these, so they do not show that a program uses the volume (M19). */
const NO_TOUCH: ReadonlySet<number> = new Set([
  Opcode.init,
  Opcode.statfs,
  Opcode.getattr,
  Opcode.statx,
  Opcode.fsyncdir,
  Opcode.forget,
  Opcode.batchForget,
]);

const NAMES = new Map<number, string>(
  Object.entries({ ...Opcode, ...LEFT_TO_KERNEL, ...LACKING }).map(([name, opcode]) => [opcode, name]),
);

/** What has become of one request. */
export interface Answered {
  /** Its name, such as "write". */
  readonly operation: string;
  readonly error: FileErrorCode | null;
  /** Whether the volume lacks the operation, and the kernel cannot do it alone either. */
  readonly isLacking: boolean;
  readonly ms: number;
}

export interface Observer {
  readonly clock: Pick<Timers, "now">;
  onAnswered(answered: Answered): void;
}

/**
 * Resolves with null if the request gets no answer. `bytes` must stay unchanged until then. If it rejects, the file
 * system is in an unknown state, and its owner has to give up.
 */
export async function answer(
  files: FileSystem,
  bytes: Buffer,
  observer?: Observer,
): Promise<Uint8Array | null> {
  const began = observer?.clock.now() ?? 0;
  const request = new Request(bytes);
  const { opcode, unique } = request.header;
  const operation = NAMES.get(opcode) ?? `opcode ${opcode}`;
  const handler: Handler | undefined = HANDLERS[operation as keyof typeof Opcode];
  let body: Uint8Array | null = NOTHING;
  let error: FileErrorCode | null = handler === undefined ? "ENOSYS" : null;
  try {
    if (handler !== undefined) {
      if (!NO_TOUCH.has(opcode)) files.touch();
      body = await handler(files, request);
    }
  } catch (thrown) {
    if (!(thrown instanceof FileError)) throw thrown;
    error = thrown.code;
  }
  const isLacking = handler === undefined && !(operation in LEFT_TO_KERNEL);
  observer?.onAnswered({ operation, error, isLacking, ms: observer.clock.now() - began });
  return body && encodeAnswer(unique, error === null ? 0 : ERRNO[error], body);
}

function placeIn(request: Request): Place {
  return { directory: request.header.node, name: request.name() };
}

async function sync(files: FileSystem): Promise<Uint8Array> {
  await files.sync();
  return NOTHING;
}

async function create(
  files: FileSystem,
  { header: { uid, gid } }: Request,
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
