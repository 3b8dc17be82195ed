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
import { printableLine } from "../../base/printable.js";
import type { Connection } from "../store/connection.js";
import { CHUNK_BYTES, chunkCount, type Inode, MAX_CHUNKS, Mode, ROOT, typeOf } from "../store/records.js";
import { Tables } from "../store/tables.js";
import { readTenure } from "../store/tenure.js";
import { type Copied, CopyFailed, pathIn } from "./copying.js";

const ENTRIES_AT_ONCE = 256;
const CHUNKS_AT_ONCE = 256;
const SET_IDS = 0o6000;
/** Windows has further separators. */
const NO_COMPONENT = process.platform === "win32" ? /^\.{0,2}$|[/\\:\0]/ : /^\.{0,2}$|[/\0]/;

/** Rejects with `CopyFailed`, `NotAVolume`, or the error of a file. */
export async function extractFiles(connection: Connection, directory: string): Promise<Copied> {
  await readTenure(connection);
  const extraction = new Extraction(new Tables(connection.read), directory);
  await extraction.add(ROOT, Buffer.from(directory));
  extraction.closeDirectories();
  return extraction.copied;
}

class Extraction {
  readonly #tables: Tables;
  readonly #root: string;
  /** The first paths of files with several names. */
  readonly #linked = new Map<number, Buffer>();
  /** They get their modes last, children first, because a mode may forbid what is still to be done there. */
  readonly #directories = new Map<number, { readonly path: Buffer; readonly inode: Inode }>();
  readonly copied: Copied = { files: 0, bytes: 0, skipped: [] };

  constructor(tables: Tables, root: string) {
    this.#tables = tables;
    this.#root = root;
  }

  async add(id: number, path: Buffer): Promise<void> {
    const inode = await this.#tables.inode(id);
    if (inode === null || this.#directories.has(id)) throw this.#damaged(path);
    const type = typeOf(inode);
    if (type === Mode.directory) return this.#addDirectory(inode, path);
    if (id === ROOT) throw this.#damaged(path);
    if (type !== Mode.file && type !== Mode.symlink) return void this.copied.skipped.push(this.#shown(path));
    this.copied.files += 1;
    const linked = this.#linked.get(id);
    if (linked !== undefined) return linkSync(linked, path);
    // On some systems, a hard link to a symbolic link would be one to its target.
    if (type === Mode.file && inode.links > 1) this.#linked.set(id, path);
    if (type === Mode.file) await this.#write(inode, path);
    else symlinkSync(Buffer.from(inode.target ?? []), path);
    setAttributes(inode, path);
  }

  closeDirectories(): void {
    for (const { inode, path } of [...this.#directories.values()].reverse()) {
      syncDirectory(path);
      setAttributes(inode, path);
    }
  }

  async #addDirectory(inode: Inode, path: Buffer): Promise<void> {
    mkdirSync(path, 0o700);
    this.#directories.set(inode.id, { path, inode });
    for (let after = 0; ; ) {
      const entries = await this.#tables.entriesAfter(inode.id, after, ENTRIES_AT_ONCE);
      if (entries.length === 0) return;
      for (const { name, inode: id, position } of entries) {
        if (NO_COMPONENT.test(name)) throw this.#damaged(pathIn(path, name));
        await this.add(id, pathIn(path, name));
        after = position;
      }
    }
  }

  async #write({ id, size, staleFrom }: Inode, path: Buffer): Promise<void> {
    const descriptor = openSync(path, "wx", 0o600);
    try {
      const last = Math.min(chunkCount(size), staleFrom ?? MAX_CHUNKS) - 1;
      for (let first = 0; first <= last; ) {
        const chunks = await this.#tables.chunks(id, first, last, CHUNKS_AT_ONCE);
        if (chunks.size === 0) break;
        for (const [index, chunk] of chunks) {
          for (let done = 0; done < chunk.length; )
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

  #shown(path: Buffer): string {
    return printableLine(`.${path.toString().slice(this.#root.length)}`);
  }

  #damaged(path: Buffer): CopyFailed {
    return new CopyFailed(
      `the backup has an entry that no volume can have (${this.#shown(path)}): use another one`,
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
