// Temporary copies of the compiled program, with other limits or with a bug that a campaign must find.

import { PROGRAM } from "../../test/support/checkout.js";
import { type Edit, patchedTree } from "../../test/support/patched-tree.js";

interface Plant extends Edit {
  readonly what: string;
}

export const PLANTS: Readonly<Record<string, Plant>> = {
  "no-sync": {
    what: "no file but the log is ever synced",
    file: "src/library/node/directory/node-disk.ts",
    find: "fdatasync(this.#descriptor, done);",
    replace: "setImmediate(done, null);",
  },
  "no-directory-sync": {
    what: "directories are never synced",
    file: "src/library/node/directory/file-names.ts",
    find: "await directory.sync();",
    replace: "",
  },
  "no-birth-sync": {
    what: "the names of new directories are never synced",
    file: "src/library/node/directory/make-directory.ts",
    find: "await syncWay(way);",
    replace: "void way;",
  },
  "no-log-sync": {
    what: "the log is never synced",
    file: "src/library/node/directory/node-disk.ts",
    find: "constants.O_WRONLY | constants.O_DSYNC",
    replace: "constants.O_WRONLY",
  },
  "failed-read-ends": {
    what: "a read that fails ends the process",
    file: "src/library/wal/unreadable.ts",
    find: "if (isIoError(error))\n            return null;",
    replace: "",
  },
};

/** A log of 64 KiB files, two of which are kept: a replica that was away for a moment needs a snapshot. */
const SMALL_LOG: readonly Edit[] = [
  {
    file: "src/library/wal/wal.ts",
    find: "SEGMENT_BYTES = 16 * 1024 * 1024",
    replace: "SEGMENT_BYTES = 64 * 1024",
  },
  { file: "src/library/replica/engine/running.ts", find: "TAIL_SEGMENTS = 4", replace: "TAIL_SEGMENTS = 2" },
];

/**
 * A scrub that reads everything every two seconds from the start on, so that damage is found while the replica runs.
 */
const QUICK_SCRUB: readonly Edit[] = [
  {
    file: "src/library/replica/health/scrubber.ts",
    find: "PASS_MS = 12 * 3_600_000",
    replace: "PASS_MS = 2000",
  },
  {
    file: "src/library/replica/health/scrubber.ts",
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
  return edits.length === 0 ? PROGRAM : patchedTree(edits, folder).program;
}
