// Copies a directory into a new volume, which it only reads.
import { createHash } from "node:crypto";
import {
  type BigIntStats,
  closeSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  realpathSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { printableLine } from "../../base/printable.js";
import type { FilePorts } from "../files/context.js";
import type { FileSystem } from "../files/file-system.js";
import { CHUNK_BYTES, ROOT } from "../store/records.js";
import { ACCESS_LIST, modeWithout } from "./access-lists.js";
import { type Copied, CopyFailed } from "./copying.js";
import { createImported, type Origin } from "./imported-volume.js";
import { type LocalPath, LocalPaths, shownPath, topPath } from "./local-paths.js";

const PIECE_BYTES = 64 * CHUNK_BYTES;
const ZEROS = Buffer.alloc(PIECE_BYTES);

const MAX_NAMED_PATHS = 10;

/** Neither follows a symbolic link. */
export interface ExtendedAttributes {
  namesOf(path: Buffer): string[];
  valueOf(path: Buffer, name: string): Buffer;
}

export interface Source extends Origin {
  /** It must be without links. */
  readonly directory: string;
  readonly attributes: ExtendedAttributes;
}

/** The files that had one thing, and the paths of the first few. */
export interface Affected {
  count: number;
  readonly paths: string[];
}

export interface Imported extends Copied {
  /** By the name of the extended attribute that a volume cannot keep. */
  readonly dropped: Map<string, Affected>;
  /** Those whose mode has changed, so that nobody gains access from the loss of their list. */
  readonly narrowed: Affected;
  /** The symbolic links that lead out of the tree, to files that the volume does not get. */
  readonly outwardLinks: { readonly path: string; readonly target: string }[];
}

/** Rejects with `CopyFailed`, `FileError`, or the error of a file. */
export function importFiles(ports: FilePorts, source: Source): Promise<Imported> {
  const { directory } = source;
  const root = topPath(directory);
  return createImported(ports, source, async (files) => {
    const before = fingerprintOf(root);
    const copy = new Import(files, source);
    await copy.fill(ROOT, root, lstatSync(directory, { bigint: true })).finally(() => copy.paths.close());
    if (fingerprintOf(root) !== before)
      throw new CopyFailed(
        `${directory} has changed during the import: stop the program that uses it, and import again`,
      );
    return copy.copied;
  });
}

/** It changes with every name and every file beneath `root`. */
function fingerprintOf(root: LocalPath): string {
  const hash = createHash("sha256");
  const paths = new LocalPaths();
  const waiting = [root];
  try {
    for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
      const stats = lstatSync(path.bytes, { bigint: true });
      hash.update(`${stats.ino} ${stats.size} ${stats.ctimeNs}\n`);
      if (stats.isDirectory())
        for (const name of readdirSync(path.bytes, "latin1")) waiting.push(paths.in(path, name));
    }
  } finally {
    paths.close();
  }
  return hash.digest("hex");
}

class Import {
  readonly #files: FileSystem;
  /** The inodes of files with several names, by their device and number on the disk. */
  readonly #linked = new Map<string, number>();
  readonly #piece = Buffer.alloc(PIECE_BYTES);
  readonly #source: Source;
  readonly paths = new LocalPaths();
  readonly copied: Imported = {
    files: 0,
    bytes: 0,
    skipped: [],
    dropped: new Map(),
    narrowed: { count: 0, paths: [] },
    outwardLinks: [],
  };

  constructor(files: FileSystem, source: Source) {
    this.#source = source;
    this.#files = files;
  }

  /** Gives an inode the content and the attributes of `path`. */
  async fill(id: number, path: LocalPath, stats: BigIntStats): Promise<void> {
    if (stats.isDirectory())
      for (const name of readdirSync(path.bytes, "latin1")) await this.#add(id, this.paths.in(path, name));
    if (stats.isFile()) await this.#write(id, path.bytes);
    await this.#files.contents.setAttributes(id, {
      ...ownershipOf(stats),
      mode: this.#dropAttributes(path, Number(stats.mode)),
      ...(stats.isFile() && { size: Number(stats.size) }),
      atime: stats.atimeNs,
      mtime: stats.mtimeNs,
    });
  }

  /** Returns the mode that the file gets. */
  #dropAttributes(path: LocalPath, mode: number): number {
    const { dropped, narrowed } = this.copied;
    const { attributes } = this.#source;
    const names = attributes.namesOf(path.bytes);
    for (const name of names) {
      if (!dropped.has(name)) dropped.set(name, { count: 0, paths: [] });
      addTo(dropped.get(name)!, path);
    }
    if (!names.includes(ACCESS_LIST)) return mode;
    const narrower = modeWithout(attributes.valueOf(path.bytes, ACCESS_LIST), mode);
    if (narrower !== mode) addTo(narrowed, path);
    return narrower;
  }

  async #add(directory: number, path: LocalPath): Promise<void> {
    const { name } = path;
    const { directories } = this.#files;
    const stats = lstatSync(path.bytes, { bigint: true });
    if (stats.isBlockDevice() || stats.isCharacterDevice())
      return void this.copied.skipped.push(shownPath(path));
    const key = `${stats.dev} ${stats.ino}`;
    const linked = this.#linked.get(key);
    const target = stats.isSymbolicLink() ? readlinkSync(path.bytes, "buffer") : null;
    if (target !== null && leadsOutOf(this.#source, path, `${target}`))
      this.copied.outwardLinks.push({ path: shownPath(path), target: printableLine(`${target}`) });
    const { id } = await (linked === undefined
      ? directories.create({ directory, name }, { ...ownershipOf(stats), target })
      : directories.link(linked, { directory, name }));
    this.#files.forget(id, 1);
    if (!stats.isDirectory()) this.copied.files += 1;
    if (linked !== undefined) return;
    if (stats.nlink > 1n && !stats.isDirectory()) this.#linked.set(key, id);
    await this.fill(id, path, stats);
  }

  async #write(id: number, path: Buffer): Promise<void> {
    const descriptor = openSync(path, "r");
    try {
      for (let position = 0; ;) {
        const piece = this.#piece.subarray(0, readSync(descriptor, this.#piece));
        if (piece.length === 0) return;
        // Zeros become a hole.
        if (!piece.equals(ZEROS.subarray(0, piece.length)))
          await this.#files.contents.write(id, position, piece);
        position += piece.length;
        this.copied.bytes += piece.length;
      }
    } finally {
      closeSync(descriptor);
    }
  }
}

function leadsOutOf({ directory, path: given }: Source, link: LocalPath, target: string): boolean {
  let place: string;
  try {
    place = realpathSync.native(link.bytes);
  } catch {
    // The target is missing or out of reach here, but the program may create it later. So the link's text decides.
    place = resolve(directory, dirname(shownPath(link)), target);
  }
  return ![directory, given].some((top) => join(place, "/").startsWith(join(top, "/")));
}

function addTo(affected: Affected, path: LocalPath): void {
  affected.count += 1;
  if (affected.paths.length < MAX_NAMED_PATHS) affected.paths.push(shownPath(path));
}

function ownershipOf({ mode, uid, gid }: BigIntStats): {
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
} {
  return { mode: Number(mode), uid: Number(uid), gid: Number(gid) };
}
