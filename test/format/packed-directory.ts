// Directories of real members, compressed for the repository file by file, because they consist mostly of zeros.
import {
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";

const SUFFIX = ".br";
const BLOCK_BYTES = 1 << 16;
const ZEROS: Buffer = Buffer.alloc(BLOCK_BYTES);

/** Leaves out files that hold no data and may be removed at any time. */
export function packDirectory(from: string, to: string): void {
  for (const entry of readdirSync(from, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || entry.name === "reserve" || entry.name === "lock.mdb") continue;
    const path = join(entry.parentPath, entry.name);
    const packed = join(to, path.slice(from.length)) + SUFFIX;
    mkdirSync(dirname(packed), { recursive: true });
    writeFileSync(packed, brotliCompressSync(readFileSync(path)));
  }
}

export function unpackDirectory(from: string, to: string): void {
  for (const entry of readdirSync(from, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    const file = join(to, path.slice(from.length, -SUFFIX.length));
    mkdirSync(dirname(file), { recursive: true });
    writeSparse(file, brotliDecompressSync(readFileSync(path)));
  }
}

/** Blocks of zeros take up no disk space. */
function writeSparse(path: string, bytes: Buffer): void {
  const file = openSync(path, "wx", 0o600);
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    const block = bytes.subarray(at, at + BLOCK_BYTES);
    if (!block.equals(ZEROS.subarray(0, block.length))) writeSync(file, block, 0, block.length, at);
  }
  closeSync(file);
  truncateSync(path, bytes.length);
}
