// Bugs by which `snapshot copy-back` would damage live data. Each has a test with its name.
import type { Mutant } from "./mutant.js";

const ROWS = "src/cli/copy-back/rows";
const caughtBy = { tests: `${ROWS}/copy-rows.system.test.ts` };

export const COPY_BACK_MUTANTS: readonly Mutant[] = [
  {
    name: "copy-back replaces",
    what: "the schema's ON CONFLICT REPLACE may delete a live row",
    file: `${ROWS}/writing.ts`,
    find: '"OR ABORT"',
    replace: '""',
    caughtBy,
  },
  {
    name: "copy-back fires triggers",
    what: "triggers fire again for rows that come back",
    file: `${ROWS}/writing.ts`,
    find: "silenced = options.triggers ? []",
    replace: "silenced = tables.length > 0 ? []",
    caughtBy,
  },
  {
    name: "copy-back skips the index",
    what: "rows come back without their entries in a full-text index",
    file: `${ROWS}/writing.ts`,
    find: "standIns = options.triggers ? []",
    replace: "standIns = tables.length > 0 ? []",
    caughtBy,
  },
  {
    name: "copy-back adopts children",
    what: "any row with the parent's id is the parent",
    file: `${ROWS}/obstacles.ts`,
    find: "if (this.#catalog.trusted.includes(parent))",
    replace: "if (this.#options)",
    caughtBy,
  },
  {
    name: "copy-back cascades updates",
    what: "a value is overwritten although live rows refer to it",
    file: `${ROWS}/obstacles.ts`,
    find: "...this.#referrers(staging, moment)",
    replace: "...this.#referrers(staging, moment).slice(0, 0)",
    caughtBy,
  },
  {
    name: "copy-back overwrites children",
    what: "rows that only a cascade has reached are overwritten too",
    file: `${ROWS}/comparison.ts`,
    find: '`, "insert")',
    replace: '`, this.#options.overwrite ? "overwrite" : "insert")',
    caughtBy,
  },
  {
    name: "copy-back checks once",
    what: "rows are as they were compared when the lock is taken",
    file: `${ROWS}/staging-table.ts`,
    find: "this.forEachPage(marking, spans)",
    replace: "this.forEachPage(marking, [])",
    caughtBy,
  },
  {
    name: "copy-back outlives its stream",
    what: "the statements of the transaction may run on a new stream",
    file: `${ROWS}/session.ts`,
    find: "SELECT 1 FROM ",
    replace: "SELECT 1 -- ",
    caughtBy,
  },
  {
    name: "copy-back puts blindly",
    what: "a key is put whatever its revision is by then",
    file: "src/cli/copy-back/keys/copy-keys.ts",
    find: "compare: keys.map(",
    replace: "compare: keys.slice(1).map(",
    caughtBy: { tests: "src/cli/copy-back/keys/copy-keys.search.test.ts" },
  },
];
