// Bugs in `connectDatabase`, and in the tokens of the database's port.
import type { Mutant } from "./mutant.js";

const ROUTER = "src/database/client/router.ts";
const CONNECTION = "src/database/client/routed-connection.ts";
const MISSES = "src/database/client/misses.ts";
const IN_FAILOVER = { tests: "src/database/failover.test.ts" };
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
    replace: "this.#enter(AUTOCOMMIT); if (false) {",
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
    name: "client gateway",
    what: "a proxy's 504 is taken as proof that nothing has run",
    file: MISSES,
    find: "{ verdict: LOST, code: BUSY },\n];",
    replace: "{ verdict: TURNED_AWAY, code: BUSY },\n];",
    caughtBy: {
      search: "database",
      scenario: "port-clients",
      check: ["commitsOnce", "keepsRollbacks", "likeSqlite"],
    },
  },
  {
    name: "client throttled",
    what: "a proxy's 429 goes to the program, although another attempt would succeed",
    file: MISSES,
    find: "[421, 425, 429], verdict: TURNED_AWAY",
    replace: "[421, 425, 429], verdict: REFUSED",
    caughtBy: { search: "database", scenario: "port-clients", check: "retries" },
  },
  {
    name: "client closing",
    what: "the CLOSED of a replica goes to a program whose client is open",
    file: ROUTER,
    find: 'code === "CLOSED"',
    replace: 'code === ""',
    caughtBy: { search: "database", scenario: "port-clients", check: "retries" },
  },
  {
    name: "client closed",
    what: "a script that a closing replica has committed in part is sent again",
    file: "src/database/client/effects.ts",
    find: 'commitsInParts ? ["SQLITE_BUSY"] : OF_SICK_REPLICA',
    replace: "OF_SICK_REPLICA",
    caughtBy: IN_FAILOVER,
  },
  {
    name: "client cut off",
    what: "the wait at a replica that is cut off uses up the time for a failover",
    file: ROUTER,
    find: "deadline += clock.now() - chosenAt",
    replace: "deadline += 0",
    caughtBy: IN_FAILOVER,
  },
  {
    name: "client error page",
    what: "a proxy's 404 for a replica that has died is taken as proof that nothing has run",
    file: MISSES,
    find: "[3, 404, 405]",
    replace: "[3]",
    caughtBy: IN_FAILOVER,
  },
  {
    name: "request memory",
    what: "a large statement of the lock's holder waits for the writers that wait for it",
    file: "src/sql/api/request-memory.ts",
    find: "sender === LOCK_HOLDER || ",
    replace: "",
    caughtBy: { tests: "src/sql/api/request-memory.test.ts" },
  },
  {
    name: "token workers",
    what: "one token takes the spare readers too",
    file: "src/database/replica/workers/thread-pool.ts",
    find: "SPARE_READERS - this.#readersOf(owner)",
    replace: "SPARE_READERS",
    caughtBy: IN_ONE_THREAD,
  },
  {
    name: "token memory",
    what: "the answers of one token take the memory of all",
    file: "src/database/replica/sessions/memory-shares.ts",
    find: "otherBytes === 0 ?",
    replace: "otherBytes >= 0 ?",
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
