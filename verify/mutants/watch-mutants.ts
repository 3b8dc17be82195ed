// Planted bugs in watches, and in what compactions leave for them.
import type { Mutant } from "./mutant.js";

const INDEX = "src/server/kv/state/key-index.ts";
const WATCHES = "src/server/kv/watch/watches.ts";

export const WATCH_MUTANTS: readonly Mutant[] = [
  {
    name: "M47 watched",
    what: "a compaction removes the deletion at its own revision",
    file: INDEX,
    find: "if ((mark & 1) === 0 || page.mains[at] === revision)",
    replace: "if ((mark & 1) === 0)",
    also: [
      {
        file: INDEX,
        find: "if (isTombstone && this.#runs.main(run + count) < revision)",
        replace: "if (isTombstone)",
      },
    ],
    caughtBy: { search: "cluster", scenario: "compactions", check: ["watchReliable", "watchResumable"] },
  },
  {
    name: "M48 split",
    what: "a slice of the history may end within a revision",
    file: "src/server/kv/watch/history-slice.ts",
    find: "return this.#at.main > this.#main || !this.#continues();",
    replace: "return true;",
    caughtBy: { search: "cluster", scenario: "tiny-sizes", check: "watchAtomic" },
  },
  {
    name: "M48 repeated",
    what: "a watch starts one revision too early",
    file: WATCHES,
    find: "Math.max(start, FIRST_REVISION + 1)",
    replace: "Math.max(start - 1, FIRST_REVISION + 1)",
    caughtBy: { search: "cluster", check: "watchUnique" },
  },
  {
    name: "M48 skipped",
    what: "a watch that takes nothing for a while goes on with the next events",
    file: WATCHES,
    find: "watch.next = batch.firstRevision;",
    replace: "watch.next = upTo + 1;",
    caughtBy: { search: "cluster", check: "watchReliable" },
  },
  {
    name: "M48 compacted",
    what: "a slow watch goes on after the revisions that were compacted meanwhile",
    file: WATCHES,
    find: "if (watch.next >= compactRevision)",
    replace: "watch.next = Math.max(watch.next, compactRevision);\nif (true)",
    caughtBy: { search: "cluster", scenario: "compactions", check: "watchReliable" },
  },
  {
    name: "M48 progress",
    what: "progress is reported to watches that have not caught up",
    file: WATCHES,
    find: "if (!isCurrent || watch.progressFrom > this.#toldUpTo)",
    replace: "if (false)",
    caughtBy: { search: "cluster", check: "watchBookmarkable" },
  },
  {
    name: "M48 future",
    what: "a watch from a revision in the future gets all changes from now on",
    file: WATCHES,
    find: "Math.max(start, FIRST_REVISION + 1)",
    replace: "Math.min(Math.max(start, FIRST_REVISION + 1), revision + 1)",
    caughtBy: { search: "cluster", check: "watchUnique" },
  },
  {
    name: "M48 snapshot",
    what: "when a snapshot is installed, its whole history is new to every watch",
    file: WATCHES,
    find: "watch.next = Math.max(watch.next, this.#toldUpTo + 1);",
    replace: "watch.next = Math.max(2, this.#now().store.compactRevision);",
    caughtBy: { search: "cluster", scenario: "interrupted-snapshots", check: "watchUnique" },
  },
  {
    name: "M48 installed",
    what: "watches miss the changes that a snapshot brings",
    file: WATCHES,
    find: "watch.next = Math.max(watch.next, this.#toldUpTo + 1);",
    replace: "watch.next = this.revision + 1;",
    caughtBy: { search: "cluster", scenario: "interrupted-snapshots", check: "watchReliable" },
  },
];
