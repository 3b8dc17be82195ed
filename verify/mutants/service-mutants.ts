// Bugs in `connectDatabase`, and in the tokens of the database's port.
import type { Mutant } from "./mutant.js";

const ROUTER = "src/database/client/router.ts";
const CONNECTION = "src/database/client/routed-connection.ts";
const ON_PORTS = { tests: "src/database/connect-database.test.ts" };
const IN_ONE_THREAD = { tests: "src/database/port.test.ts" };

export const SERVICE_MUTANTS: readonly Mutant[] = [
  {
    name: "client repeats",
    what: "a write whose answer is lost is sent again",
    file: ROUTER,
    find: "possibleCommits(pipeline.requests, false, storedSql)",
    replace: "[]",
    caughtBy: {
      search: "database",
      scenario: "port-clients",
      check: ["commitsOnce", "keepsRollbacks", "likeSqlite"],
    },
  },
  {
    name: "client commit",
    what: "a commit whose answer is lost is said to be rolled back",
    file: ROUTER,
    find: "possibleCommits(pipeline.requests, isOfTransaction(baton), stream.storedSql)",
    replace: "[]",
    caughtBy: { search: "database", scenario: "port-transactions", check: "keepsRollbacks" },
  },
  {
    name: "client unchained",
    what: "all that follows a BEGIN counts as a part of its transaction",
    file: "src/database/client/effects.ts",
    find: "step === 0 || needsSuccessOf(condition, step - 1)",
    replace: "true",
    caughtBy: { tests: "src/database/client/effects.test.ts" },
  },
  {
    name: "client lost",
    what: "the rest of a lost transaction runs on another replica",
    file: CONNECTION,
    find: "if (this.#carried.levels !== null) {",
    replace: "this.#endLostTransaction(false); if (false) {",
    caughtBy: ON_PORTS,
  },
  {
    name: "client temporary",
    what: "the loss of temporary tables goes unnoticed",
    file: CONNECTION,
    find: "baton === null && this.#carried.hasTemporaryObjects",
    replace: "false",
    caughtBy: ON_PORTS,
  },
  {
    name: "client rebuild",
    what: "the guard of a rebuild stays behind on the old replica",
    file: "src/database/replica/sessions/table-rebuild.ts",
    find: "this.#originals.set(name, original);",
    replace: ";",
    caughtBy: IN_ONE_THREAD,
  },
  {
    name: "token read-only",
    what: "a read-only token writes outside a transaction",
    file: "src/database/replica/sessions/session.ts",
    find: 'this.#policy.isReadOnly ? "readOnly" : mode',
    replace: "mode",
    caughtBy: IN_ONE_THREAD,
  },
  {
    name: "token removed",
    what: "a token that turns read-only keeps its rights",
    file: "src/sql/api/port.ts",
    find: " && kept.isReadOnly === isReadOnly",
    replace: "",
    caughtBy: IN_ONE_THREAD,
  },
];
