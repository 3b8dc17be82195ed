// Bugs in what an operator sees and kills, and in who may do so.
import type { Mutant } from "./mutant.js";

const SESSION_WORK = "src/database/replica/sessions/session-work.ts";
const SESSION = "src/database/replica/sessions/session.ts";
const ACTIVITY = { tests: "src/database/activity.test.ts" };

export const ADMIN_MUTANTS: readonly Mutant[] = [
  {
    name: "kill idle",
    what: "after a kill, the rest of the transaction commits statement by statement",
    file: SESSION_WORK,
    find: 'endTransaction(killedByOperator());\n        return "killed";',
    replace: 'endTransaction(null);\n        return "killed";',
    caughtBy: ACTIVITY,
  },
  {
    name: "kill running",
    what: "a transaction survives a kill that comes too late for its statement",
    file: SESSION_WORK,
    find: "if (!isAutocommit)",
    replace: "if (false)",
    caughtBy: ACTIVITY,
  },
  {
    name: "kill unknown",
    what: "a kill turns an unknown outcome into a rollback",
    file: SESSION_WORK,
    find: 'code !== "SQLITE_BUSY")',
    replace: "code === undefined)",
    caughtBy: ACTIVITY,
  },
  {
    name: "kill late",
    what: "a connection keeps its id from one transaction to the next",
    file: SESSION,
    find: "if (!this.#hasOpenTransaction)\n            openWork.delete(this.#work);",
    replace: "",
    caughtBy: ACTIVITY,
  },
  {
    name: "kill sync",
    what: "a synchronous transaction does not hear of its kill",
    file: "src/database/replica/serving/sync-turn.ts",
    find: "if (this.#attempt !== null)\n            this.#parts.shared.killTurn();",
    replace: "",
    caughtBy: ACTIVITY,
  },
  {
    name: "admin rights",
    what: "a client's token can kill and remove",
    file: "src/library/admin/routes.ts",
    find: 'leastCaller: "admin",',
    replace: 'leastCaller: "client",',
    caughtBy: { tests: "src/library/admin/routes.test.ts" },
  },
];
