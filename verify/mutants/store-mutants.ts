// Bugs in the store's long work, which only real lmdb or tiny slices show.
import type { Mutant } from "./mutant.js";

export const STORE_MUTANTS: readonly Mutant[] = [
  {
    name: "defragment last key",
    what: "a defragmentation misses a change of the last key that it has copied",
    file: "src/server/lmdb/entry-copy.ts",
    find: "key.compare(this.#last) <= 0",
    replace: "key.compare(this.#last) < 0",
    caughtBy: { search: "store", check: "a defragmentation: " },
  },
  {
    name: "defragment rename",
    what: "the directory is not synced after the copy has been given the file's name",
    file: "src/server/lmdb/store-file.ts",
    find: "directory.sync()",
    replace: "Promise.resolve()",
    caughtBy: { search: "store-crashes", check: "was committed, but the store opens at" },
  },
  {
    name: "index gap",
    what: "the index of a snapshot or checkpoint keeps a put whose delete a compaction has freed meanwhile",
    file: "src/server/kv/persistence/index-checkpoint.ts",
    find: "id === NO_KEY || !index.lastChangeUpTo(id, this.#before)",
    replace: "false",
    also: [{ file: "src/server/kv/legacy/revived-keys.ts", find: "version === 1", replace: "false" }],
    caughtBy: { search: "store", check: "record of revision" },
  },
];
