// Builds a file or a tree where no other user can reach it, and gives it its name when it is complete. Root gives files
// away meanwhile, and their new owner could otherwise put a link in their place.
import { chmodSync, lstatSync, mkdirSync, readdirSync, renameSync, rmdirSync, unlinkSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { partNameOf, syncDirectory } from "../../library/for-products/files.js";
import { CopyFailed } from "./copying.js";
import { type LocalPath, LocalPaths, topPath } from "./local-paths.js";

const OWNER_ONLY = 0o700;

/** `make` creates what is at its argument. If it rejects, or the process exits, nothing is left. */
export async function inPrivate<T>(to: string, make: (path: string) => Promise<T>): Promise<T> {
  const target = resolve(to);
  const folder = partNameOf(target);
  const remove = (): void => removeTree(folder);
  mkdirSync(folder, OWNER_ONLY);
  process.on("exit", remove);
  try {
    const made = await make(join(folder, "files"));
    if (lstatSync(target, { throwIfNoEntry: false }) !== undefined)
      throw new CopyFailed(`${to} exists: remove it, or choose another name`);
    move(join(folder, "files"), target);
    await syncDirectory(dirname(target));
    return made;
  } finally {
    process.off("exit", remove);
    remove();
  }
}

/** Only root may give a directory another parent without the permission to write to it. */
function move(from: string, to: string): void {
  const stats = lstatSync(from);
  const isClosed =
    stats.isDirectory() && (stats.mode & OWNER_ONLY) !== OWNER_ONLY && process.getuid?.() !== 0;
  if (isClosed) chmodSync(from, OWNER_ONLY);
  renameSync(from, to);
  if (isClosed) chmodSync(to, stats.mode);
}

/** Unlike `rmSync`, it takes any depth and any modes. */
function removeTree(top: string): void {
  const paths = new LocalPaths();
  const directories: LocalPath[] = [topPath(top)];
  try {
    for (const directory of directories) {
      chmodSync(directory.bytes, OWNER_ONLY);
      for (const name of readdirSync(directory.bytes, "latin1")) {
        const path = paths.in(directory, name);
        if (lstatSync(path.bytes).isDirectory()) directories.push(path);
        else unlinkSync(path.bytes);
      }
    }
    for (const { bytes } of directories.reverse()) rmdirSync(bytes);
  } finally {
    paths.close();
  }
}
