// Compiles lossy-disk.c and bad-sectors.c, and provides the environment variables with which they watch a process.

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../test/support/checkout.js";
import { TABLE_BYTES } from "./bad-sectors.js";
import type { WatchedDirectory } from "./crash-image.js";

const SOURCES = join(ROOT, "verify/chaos");

/** This machine lacks something; the message says what. */
export class Unsuitable extends Error {}

/** Compiles the library in `folder` and returns its path. Throws `Unsuitable`. */
export function compileLossyDisk(folder: string): string {
  if (process.platform !== "linux")
    throw new Unsuitable("chaos needs Linux: it watches files with LD_PRELOAD");
  const library = join(folder, "lossy-disk.so");
  const args = [
    "-std=gnu23",
    "-O2",
    "-Wall",
    "-Wextra",
    "-Werror",
    "-fPIC",
    "-shared",
    "-o",
    library,
    join(SOURCES, "lossy-disk.c"),
    join(SOURCES, "bad-sectors.c"),
    "-ldl",
    "-lpthread",
  ];
  for (const compiler of ["cc", "gcc"]) {
    const { status, error, stderr } = spawnSync(compiler, args, { encoding: "utf8" });
    if ((error as NodeJS.ErrnoException | undefined)?.code === "ENOENT") continue;
    if (status === 0) return library;
    throw new Unsuitable(
      `${compiler} cannot compile lossy-disk.c in ${SOURCES}: install GCC 16 and libc6-dev\n${stderr}`,
    );
  }
  throw new Unsuitable("chaos needs a C compiler: install gcc and libc6-dev");
}

/**
 * The data directory of a member whose `root` is watched. It is two levels below, so that its own name can be lost as
 * well.
 */
export function dataDirIn(root: string): string {
  return join(root, "new", "data");
}

/** The paths for a data directory `name` in `folder`. Creates what must exist before a process starts. */
export function watchedIn(folder: string, name: string): WatchedDirectory {
  const places = { root: join(folder, name), journal: join(folder, `${name}.journal`) };
  const removed = join(folder, `${name}.removed`);
  const bad = join(folder, `${name}.bad`);
  if (!existsSync(removed)) mkdirSync(removed);
  if (!existsSync(bad)) writeFileSync(bad, new Uint8Array(TABLE_BYTES));
  return { ...places, removed, bad };
}

/** `faults` in the notation of lossy-disk.c. */
export function watchedEnvironment(
  library: string,
  { root, journal, removed, bad }: WatchedDirectory,
  faults: readonly string[],
): NodeJS.ProcessEnv {
  return {
    ...process.env,
    LD_PRELOAD: library,
    // io_uring would bypass the preloaded library.
    UV_USE_IO_URING: "0",
    LOSSY_DISK_ROOT: root,
    LOSSY_DISK_JOURNAL: journal,
    LOSSY_DISK_REMOVED: removed,
    LOSSY_DISK_BAD: bad,
    LOSSY_DISK_FAULTS: faults.join(","),
  };
}
