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
} from "node:fs";
import type { FilePorts } from "../files/context.js";
import { FileSystem } from "../files/file-system.js";
import { commitAsOwner } from "../store/owner-commit.js";
import { CHUNK_BYTES, ROOT } from "../store/records.js";
import { ANYONE, amendTenure } from "../store/tenure.js";
import { upgradeVolume } from "../store/upgrade.js";
import { ACCESS_LIST, modeWithout } from "./access-lists.js";
import { type Copied, CopyFailed } from "./copying.js";
import { type LocalPath, LocalPaths, shownPath, topPath } from "./local-paths.js";

const CLAIM = { epoch: 1, claim: "import", member: ANYONE, relayPort: 0, timeoutMs: 0 };
const PIECE_BYTES = 64 * CHUNK_BYTES;
const ZEROS = Buffer.alloc(PIECE_BYTES);

const MAX_NAMED_PATHS = 10;

/** Neither follows a symbolic link. */
export interface ExtendedAttributes {
  namesOf(path: Buffer): string[];
  valueOf(path: Buffer, name: string): Buffer;
}

export interface Source {
  /** It must be without links. */
  readonly directory: string;
  /** That of the machine on which the program has run. */
  readonly hostname: string;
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
}

/** Rejects with `CopyFailed`, `FileError`, or the error of a file. */
export async function importFiles(
  ports: FilePorts,
  { directory, hostname, attributes }: Source,
): Promise<Imported> {
  const root = topPath(directory);
  const files = await FileSystem.takeOver(ports, CLAIM, { uid: 0, gid: 0 });
  // The new replica is the only member, so it need not wait for others to know the format.
  await commitAsOwner(ports, (run) => upgradeVolume(run, { epoch: CLAIM.epoch, hostname }));
  const before = fingerprintOf(root);
  const copy = new Import(files, attributes);
  await copy.fill(ROOT, root, lstatSync(directory, { bigint: true })).finally(() => copy.paths.close());
  if (fingerprintOf(root) !== before)
    throw new CopyFailed(
      `${directory} has changed during the import: stop the program that uses it, and import again`,
    );
  await files.sync();
  await commitAsOwner(ports, (run) => amendTenure(run, CLAIM.epoch, { successor: ANYONE }));
  return copy.copied;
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
  readonly #attributes: ExtendedAttributes;
  readonly paths = new LocalPaths();
  readonly copied: Imported = {
    files: 0,
    bytes: 0,
    skipped: [],
    dropped: new Map(),
    narrowed: { count: 0, paths: [] },
  };

  constructor(files: FileSystem, attributes: ExtendedAttributes) {
    this.#attributes = attributes;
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
    const names = this.#attributes.namesOf(path.bytes);
    for (const name of names) {
      if (!dropped.has(name)) dropped.set(name, { count: 0, paths: [] });
      addTo(dropped.get(name)!, path);
    }
    if (!names.includes(ACCESS_LIST)) return mode;
    const narrower = modeWithout(this.#attributes.valueOf(path.bytes, ACCESS_LIST), mode);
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
      for (let position = 0; ; ) {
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
