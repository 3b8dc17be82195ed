// Writes the files of a volume into a new directory. Rule: nothing is written outside of it, whatever the tables say.
// Each name is one component, and is created only where nothing exists, so no path ever leads through a link.
import {
  chmodSync,
  closeSync,
  fsyncSync,
  ftruncateSync,
  lchownSync,
  linkSync,
  lutimesSync,
  mkdirSync,
  openSync,
  symlinkSync,
  writeSync,
} from "node:fs";
import { latin1OfBytes } from "../../base/latin1.js";
import { printableLine } from "../../base/printable.js";
import type { Connection } from "../store/connection.js";
import {
  CHUNK_BYTES,
  endOfChunks,
  type Inode,
  isDirectory,
  Mode,
  ROOT,
  TOP_POSITION,
  typeOf,
} from "../store/records.js";
import { Tables } from "../store/tables.js";
import { readTenure } from "../store/tenure.js";
import { type Copied, CopyFailed } from "./copying.js";
import { type LocalPath, LocalPaths, shownPath, topPath } from "./local-paths.js";

const ENTRIES_AT_ONCE = 256;
const CHUNKS_AT_ONCE = 256;
const MAX_SHOWN_NAMES = 20;
const SET_IDS = 0o6000;
/** Windows has further separators. */
const NO_COMPONENT = process.platform === "win32" ? /^\.{0,2}$|[/\\:\0]/ : /^\.{0,2}$|[/\0]/;

/**
 * Writes what is at `inner`, a path in the volume, to the new path `to`. Rejects with `CopyFailed`, `NotAVolume`, or
 * the error of a file.
 */
export async function extractFiles(read: Connection["read"], inner: string, to: string): Promise<Copied> {
  await readTenure({ read });
  const tables = new Tables(read);
  const id = await find(tables, inner);
  const extraction = new Extraction(tables);
  try {
    await extraction.add(id, topPath(to));
    extraction.closeDirectories();
  } finally {
    extraction.paths.close();
  }
  return extraction.copied;
}

/** It follows no symbolic link. */
async function find(tables: Tables, inner: string): Promise<number> {
  let id = ROOT;
  let passed = ".";
  for (const name of inner.split("/").filter((each) => each !== "" && each !== ".")) {
    const entry = await tables.entry(id, latin1OfBytes(Buffer.from(name)));
    if (entry === null) throw await notFound(tables, id, passed, name);
    if (![Mode.directory, Mode.file, Mode.symlink].some((type) => type === entry.type))
      throw new CopyFailed(`${printableLine(inner)} is a special file, which has no content to save`);
    id = entry.inode;
    passed = `${passed}/${name}`;
  }
  return id;
}

async function notFound(tables: Tables, id: number, path: string, name: string): Promise<CopyFailed> {
  const inode = await tables.inode(id);
  if (inode === null || !isDirectory(inode))
    return new CopyFailed(
      `${printableLine(path)} is not a directory in this backup, and links are not followed`,
    );
  const entries = await tables.entriesBelow(id, TOP_POSITION, MAX_SHOWN_NAMES + 1);
  const names = entries
    .slice(0, MAX_SHOWN_NAMES)
    .map((entry) => Buffer.from(entry.name, "latin1").toString());
  const others = `${names.sort().join(", ") || "nothing"}${entries.length > MAX_SHOWN_NAMES ? " and more" : ""}`;
  return new CopyFailed(
    printableLine(
      `this backup has no ${path}/${name}: give a path that begins at the top of the volume, or use another backup. In ${path} it has ${others}`,
    ),
  );
}

class Extraction {
  readonly #tables: Tables;
  readonly paths = new LocalPaths();
  /** The first paths of files with several names. */
  readonly #linked = new Map<number, Buffer>();
  /** They get their modes last, children first, because a mode may forbid what is still to be done there. */
  readonly #directories = new Map<number, { readonly path: LocalPath; readonly inode: Inode }>();
  readonly copied: Copied = { files: 0, bytes: 0, skipped: [] };

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  async add(id: number, path: LocalPath): Promise<void> {
    const inode = await this.#tables.inode(id);
    if (inode === null || this.#directories.has(id)) throw this.#damaged(path);
    const type = typeOf(inode);
    if (type === Mode.directory) return this.#addDirectory(inode, path);
    if (id === ROOT) throw this.#damaged(path);
    if (type !== Mode.file && type !== Mode.symlink) return void this.copied.skipped.push(shownPath(path));
    this.copied.files += 1;
    const linked = this.#linked.get(id);
    if (linked !== undefined) return linkSync(linked, path.bytes);
    // On some systems, a hard link to a symbolic link would be one to its target.
    if (type === Mode.file && inode.links > 1) this.#linked.set(id, path.bytes);
    if (type === Mode.file) await this.#write(inode, path.bytes);
    else symlinkSync(Buffer.from(inode.target ?? []), path.bytes);
    setAttributes(inode, path.bytes);
  }

  closeDirectories(): void {
    for (const { inode, path } of [...this.#directories.values()].reverse()) {
      syncDirectory(path.bytes);
      setAttributes(inode, path.bytes);
    }
  }

  async #addDirectory(inode: Inode, path: LocalPath): Promise<void> {
    mkdirSync(path.bytes, 0o700);
    this.#directories.set(inode.id, { path, inode });
    for (let below = TOP_POSITION; ;) {
      const entries = await this.#tables.entriesBelow(inode.id, below, ENTRIES_AT_ONCE);
      if (entries.length === 0) return;
      for (const { name, inode: id, position } of entries) {
        if (NO_COMPONENT.test(name)) throw this.#damaged(this.paths.in(path, name));
        await this.add(id, this.paths.in(path, name));
        below = position;
      }
    }
  }

  async #write(inode: Inode, path: Buffer): Promise<void> {
    const { id, size } = inode;
    const descriptor = openSync(path, "wx", 0o600);
    try {
      const last = endOfChunks(inode) - 1;
      for (let first = 0; first <= last;) {
        const chunks = await this.#tables.chunks(id, first, last, CHUNKS_AT_ONCE);
        if (chunks.size === 0) break;
        for (const [index, chunk] of chunks) {
          for (let done = 0; done < chunk.length;)
            done += writeSync(descriptor, chunk, done, chunk.length - done, index * CHUNK_BYTES + done);
          first = index + 1;
        }
      }
      ftruncateSync(descriptor, size);
      fsyncSync(descriptor);
      this.copied.bytes += size;
    } finally {
      closeSync(descriptor);
    }
  }

  #damaged(path: LocalPath): CopyFailed {
    return new CopyFailed(
      `the backup has an entry that no volume can have (${shownPath(path)}): use another one`,
    );
  }
}

/** Only root can give a file away, and nobody else must get a program that runs with their rights. */
function setAttributes(inode: Inode, path: Buffer): void {
  const { mode, uid, gid, atime, mtime } = inode;
  const isRoot = process.getuid?.() === 0;
  if (isRoot) lchownSync(path, uid, gid);
  if (typeOf(inode) !== Mode.symlink) chmodSync(path, mode & Mode.permissions & (isRoot ? ~0 : ~SET_IDS));
  // Node.js takes a negative number for the present time, but not a string.
  const seconds = (time: bigint): string => String(Number(time) / 1e9);
  lutimesSync(path, seconds(atime), seconds(mtime));
}

function syncDirectory(path: Buffer): void {
  if (process.platform === "win32") return;
  const descriptor = openSync(path, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
