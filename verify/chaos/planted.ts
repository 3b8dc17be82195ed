// Temporary copies of the compiled program, with other limits or with a bug that a campaign must find.

import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../test/support/checkout.js";

const SHIPPED = join(ROOT, "bin/synod.js");

interface Edit {
  /** Relative to dist/src. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

interface Plant extends Edit {
  readonly what: string;
}

export const PLANTS: Readonly<Record<string, Plant>> = {
  "no-sync": {
    what: "no file but the log is ever synced",
    file: "library/node/directory/node-disk.js",
    find: "fdatasync(this.#descriptor, done);",
    replace: "setImmediate(done, null);",
  },
  "no-directory-sync": {
    what: "directories are never synced",
    file: "library/node/directory/make-directory.js",
    find: "await directory.sync();",
    replace: "",
  },
  "no-birth-sync": {
    what: "the names of new directories are never synced",
    file: "library/node/directory/make-directory.js",
    find: "await syncWay(way);",
    replace: "void way;",
  },
  "no-log-sync": {
    what: "the log is never synced",
    file: "library/node/directory/node-disk.js",
    find: "constants.O_WRONLY | constants.O_DSYNC",
    replace: "constants.O_WRONLY",
  },
  "failed-read-ends": {
    what: "a read that fails ends the process",
    file: "library/wal/unreadable.js",
    find: "if (isIoError(error))\n            return null;",
    replace: "",
  },
};

/** A log of 64 KiB files, two of which are kept: a replica that was away for a moment needs a snapshot. */
const SMALL_LOG: readonly Edit[] = [
  {
    file: "library/wal/wal.js",
    find: "SEGMENT_BYTES = 16 * 1024 * 1024",
    replace: "SEGMENT_BYTES = 64 * 1024",
  },
  { file: "library/replica/engine/running.js", find: "TAIL_SEGMENTS = 4", replace: "TAIL_SEGMENTS = 2" },
];

/**
 * A scrub that reads everything every two seconds from the start on, so that damage is found while the replica runs.
 */
const QUICK_SCRUB: readonly Edit[] = [
  { file: "library/replica/health/scrubber.js", find: "PASS_MS = 12 * 3_600_000", replace: "PASS_MS = 2000" },
  {
    file: "library/replica/health/scrubber.js",
    find: "FIRST_AFTER_MS = 60_000",
    replace: "FIRST_AFTER_MS = 300",
  },
];

/** How the program differs from the released one. */
export interface Changes {
  readonly planted: string | null;
  readonly hasSmallLog: boolean;
  readonly hasQuickScrub: boolean;
}

/** The program to run: unchanged, or a copy in `folder` with the replacements. */
export function programWith({ planted, hasSmallLog, hasQuickScrub }: Changes, folder: string): string {
  const edits = [
    ...(hasSmallLog ? SMALL_LOG : []),
    ...(hasQuickScrub ? QUICK_SCRUB : []),
    ...(planted === null ? [] : [PLANTS[planted]!]),
  ];
  if (edits.length === 0) return SHIPPED;
  const copy = join(folder, "planted");
  for (const part of ["dist/src", "package.json"]) {
    cpSync(join(ROOT, part), join(copy, part), { recursive: true });
  }
  symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"));
  for (const { file, find, replace } of edits) {
    const path = join(copy, "dist/src", file);
    const pieces = readFileSync(path, "utf8").split(find);
    if (pieces.length !== 2)
      throw new Error(`${file}: "${find}" is there ${pieces.length - 1} times, must be once`);
    writeFileSync(path, pieces.join(replace));
  }
  return join(copy, "dist/src/cli/main.js");
}
