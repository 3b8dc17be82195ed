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
import { type Copied, CopyFailed, pathIn } from "./copying.js";

const CLAIM = { epoch: 1, claim: "import", member: ANYONE, relayPort: 0, timeoutMs: 0 };
const PIECE_BYTES = 64 * CHUNK_BYTES;
const ZEROS = Buffer.alloc(PIECE_BYTES);

/**
 * `directory` must be without links, and `hostname` is that of the machine on which the program has run. Rejects with
 * `CopyFailed`, `FileError`, or the error of a file.
 */
export async function importFiles(ports: FilePorts, directory: string, hostname: string): Promise<Copied> {
  const root = Buffer.from(directory);
  const files = await FileSystem.takeOver(ports, CLAIM, { uid: 0, gid: 0 });
  // The new replica is the only member, so it need not wait for others to know the format.
  await commitAsOwner(ports, (run) => upgradeVolume(run, { epoch: CLAIM.epoch, hostname }));
  const before = fingerprintOf(root);
  const copy = new Import(files);
  await copy.fill(ROOT, root, lstatSync(root, { bigint: true }));
  if (fingerprintOf(root) !== before)
    throw new CopyFailed(
      `${directory} has changed during the import: stop the program that uses it, and import again`,
    );
  await files.sync();
  await commitAsOwner(ports, (run) => amendTenure(run, CLAIM.epoch, { successor: ANYONE }));
  return copy.copied;
}

/** It changes with every name and every file beneath `path`. */
function fingerprintOf(path: Buffer): string {
  const stats = lstatSync(path, { bigint: true });
  const hash = createHash("sha256").update(`${stats.ino} ${stats.size} ${stats.ctimeNs}`);
  if (stats.isDirectory())
    for (const name of readdirSync(path, "latin1")) hash.update(fingerprintOf(pathIn(path, name)));
  return hash.digest("hex");
}

class Import {
  readonly #files: FileSystem;
  /** The inodes of files with several names, by their device and number on the disk. */
  readonly #linked = new Map<string, number>();
  readonly #piece = Buffer.alloc(PIECE_BYTES);
  readonly copied: Copied = { files: 0, bytes: 0, skipped: [] };

  constructor(files: FileSystem) {
    this.#files = files;
  }

  /** Gives an inode the content and the attributes of `path`. */
  async fill(id: number, path: Buffer, stats: BigIntStats): Promise<void> {
    if (stats.isDirectory())
      for (const name of readdirSync(path, "latin1")) await this.#add(id, name, pathIn(path, name));
    if (stats.isFile()) await this.#write(id, path);
    await this.#files.contents.setAttributes(id, {
      ...ownershipOf(stats),
      ...(stats.isFile() && { size: Number(stats.size) }),
      atime: stats.atimeNs,
      mtime: stats.mtimeNs,
    });
  }

  async #add(directory: number, name: string, path: Buffer): Promise<void> {
    const { directories } = this.#files;
    const stats = lstatSync(path, { bigint: true });
    if (stats.isBlockDevice() || stats.isCharacterDevice())
      return void this.copied.skipped.push(path.toString());
    const key = `${stats.dev} ${stats.ino}`;
    const linked = this.#linked.get(key);
    const target = stats.isSymbolicLink() ? readlinkSync(path, "buffer") : null;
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

function ownershipOf({ mode, uid, gid }: BigIntStats): {
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
} {
  return { mode: Number(mode), uid: Number(uid), gid: Number(gid) };
}
