// Bugs for the two searches of `openDatabase`, by the rules of docs/internals/database.md.
import type { Mutant } from "./mutant.js";

const PAGES = "src/database/pages";

const BUGS: readonly Mutant[] = [
  {
    name: "pages any base",
    what: "rule 1: an entry is applied to whatever state it finds",
    file: `${PAGES}/state/page-state.ts`,
    find: "entry.base !== id)",
    replace: "false)",
  },
  {
    name: "pages journal unsynced",
    what: "rule 2: blocks change in place before their journal is durable",
    file: `${PAGES}/saved/journal.ts`,
    find: "await file.sync();",
    replace: "",
  },
  {
    name: "pages no intent",
    what: "rule 2: a start does not know that a save was in progress",
    file: `${PAGES}/saved/saved-file.ts`,
    find: 'await this.#writeHead("intent", head);',
    replace: "",
  },
  {
    name: "pages file unsynced",
    what: "rule 2: the head is written before the blocks are durable",
    file: `${PAGES}/files/copying.ts`,
    find: "if (unsynced > 0)",
    replace: "if (false)",
  },
  {
    name: "pages names unsynced",
    what: "rule 2: a save counts on files whose names are not durable",
    file: `${PAGES}/saved/saved-file.ts`,
    find: "await this.generation.syncNames();",
    replace: "",
  },
  {
    name: "pages unchecked",
    what: "rule 3: a block from the disk is not compared with its checksum",
    file: `${PAGES}/files/disk.ts`,
    find: "=== sum)",
    replace: "!== null)",
  },
  {
    name: "pages unchecked in worker",
    what: "rule 3: a worker does not check what it reads by itself",
    file: `${PAGES}/state/shared-table.ts`,
    find: " && crc32(into) === sum",
    replace: "",
  },
  {
    name: "pages damage kept",
    what: "rule 3: a replica starts again with the file that it has found damaged",
    file: `${PAGES}/store.ts`,
    find: "this.#damaged = state;",
    replace: "",
  },
  {
    name: "pages pinned version dropped",
    what: "rule 4: a commit drops the unsaved version that a reader needs",
    file: `${PAGES}/state/unsaved.ts`,
    find: "chain[i + 1]?.version ?? version",
    replace: "each.version + 1",
  },
  {
    name: "pages overwritten",
    what: "rule 4: a save overwrites blocks that a reader needs",
    file: `${PAGES}/state/page-state.ts`,
    find: "await this.#preserve(snapshot, changed);",
    replace: "",
  },
  {
    name: "pages truncated",
    what: "rule 4: a save cuts off blocks that a reader needs",
    file: `${PAGES}/state/page-state.ts`,
    find: "range(blockCount(snapshot.size), this.saved.blocks)",
    replace: "[]",
  },
  {
    name: "pages evicted silently",
    what: "rule 4: a reader whose old versions were dropped goes on",
    file: `${PAGES}/state/pins.ts`,
    find: "if (pin.isEvicted)",
    replace: "if (false)",
  },
  {
    name: "pages newer in worker",
    what: "rule 4: a worker takes a block that is newer than its snapshot",
    file: `${PAGES}/state/shared-table.ts`,
    find: "changedAt > version",
    replace: "false",
  },
  {
    name: "pages replaced under reader",
    what: "rule 4: an installed snapshot closes the state that a reader has pinned",
    file: `${PAGES}/store.ts`,
    find: " && each.pins.isEmpty",
    replace: "",
  },
  {
    name: "pages chosen is applied",
    what: "rule 5: an entry counts as applied once it is chosen",
    file: `${PAGES}/proposing/commit.ts`,
    find: 'isApplied ? "applied" : "skipped"',
    replace: '"applied"',
  },
  {
    name: "pages unknown is skipped",
    what: "rule 5: an entry without an answer counts as skipped",
    file: `${PAGES}/proposing/commit.ts`,
    find: '{ kind: "unknown", error }',
    replace: '{ kind: "skipped" }',
  },
  {
    name: "pages pieces mixed",
    what: "rule 6: a piece continues those of another transaction",
    file: `${PAGES}/state/page-state.ts`,
    find: "staged?.id !== entry.id || staged.pieces",
    replace: "staged?.pieces",
  },
  {
    name: "pages pieces unsaved",
    what: "rule 6: a save leaves out the staged pieces",
    file: `${PAGES}/saved/saved-file.ts`,
    find: "staged !== null && summary.staged !== null",
    replace: "false",
  },
  {
    name: "pages pieces hide later commit",
    what: "rule 6: the blocks of a large transaction hide those of a later small one",
    file: `${PAGES}/state/unsaved.ts`,
    find: "small.version > large.version",
    replace: "false",
  },
  {
    name: "pages damage is refusal",
    what: "rule 7: an error of the disk in `apply` counts as a refusal",
    file: `${PAGES}/store.ts`,
    find: "error instanceof MalformedEntry",
    replace: "true",
  },
  {
    name: "pages no pause",
    what: "rule 7: execution goes on however much is unsaved",
    file: `${PAGES}/store.ts`,
    find: "this.pauseAboveBytes = this.sizes.mostUnsavedBytes;",
    replace: "",
  },
  {
    name: "pages truncated shows again",
    what: "what a transaction has cut off is back when the file grows again",
    file: `${PAGES}/changes/overlay.ts`,
    find: "layer.floor = Math.min(layer.floor, count);",
    replace: "",
  },
];

/** These show only to clients that send SQL. */
const SQL_BUGS: readonly Mutant[] = [
  {
    name: "pages skip ignored",
    what: "rule 5: a client gets the results of an entry that was skipped",
    file: "src/database/sessions/attempt.ts",
    find: 'outcome.kind === "skipped"',
    replace: "false",
  },
  {
    name: "pages unknown repeated",
    what: "rule 5: a statement runs again although its entry may have been applied",
    file: "src/database/sessions/writers.ts",
    find: "results[index]?.hasCommitted === false",
    replace: "true",
  },
  {
    name: "pages stale read",
    what: "a read does not wait for what was committed before it",
    file: "src/database/sessions/context.ts",
    find: "await this.catchUp();",
    replace: "",
  },
  {
    name: "pages rowid left behind",
    what: "a stream gets the last rowid of whoever had the connection before",
    file: "src/database/engine/carried-values.ts",
    find: "api.sqlite3_set_last_insert_rowid(db, values.rowid);",
    replace: "",
  },
  {
    name: "pages trigger unnamed",
    what: "an entry does not name the tables that triggers change",
    file: "src/database/engine/authorizer.ts",
    find: 'if (schema === "main")',
    replace: 'if (schema === "main" && !isIndirect)',
  },
];

export const PAGE_MUTANTS: readonly Mutant[] = [
  ...BUGS.map((bug) => ({ ...bug, program: "verify/database/pages/main.ts --seeds 1-300" })),
  ...SQL_BUGS.map((bug) => ({
    ...bug,
    program: "verify/database/sql/main.ts --seeds 1-300",
    needsSqlite: true,
  })),
];
