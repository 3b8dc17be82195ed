// Bugs in `createDatabase`: in trials, reruns, entries, and what a session is told.
import type { Mutant } from "./mutant.js";

const STATE = "src/sqlite/create-database/machine/database-state.ts";
const SESSIONS = "src/sqlite/create-database/sessions";
const WRITERS = "src/sqlite/shared/writers";

const BUGS: readonly Mutant[] = [
  {
    name: "database rerun not compared",
    what: "a transaction goes on from another state without comparing its results",
    file: `${SESSIONS}/transaction.ts`,
    find: "!== fingerprint)",
    replace: "=== null)",
  },
  {
    name: "database reads not rerun",
    what: "in another state, only the writes of a transaction run again",
    file: `${SESSIONS}/transaction.ts`,
    find: "isSameState ? this.#logged : this.#all",
    replace: "this.#logged",
  },
  {
    name: "database trial in digest",
    what: "a trial leaves its rows in the digest",
    file: STATE,
    find: "sum: rows.state.sum,",
    replace: "get sum() { return rows.state.sum; },",
  },
  {
    name: "database trial in schema",
    what: "a trial that has changed the schema leaves its statements and triggers behind",
    file: STATE,
    find: "if (this.#schemaChanges > schemaChanges)",
    replace: "if (false)",
  },
  {
    name: "database trial in rowid",
    what: "a transaction sees the last rowid of an earlier trial",
    file: STATE,
    find: "this.file.last.reset(rowid);",
    replace: "",
  },
  {
    name: "database trial saved",
    what: "the periodic commit saves an open trial",
    file: STATE,
    find: "commit(held, beforeWriting) {",
    replace:
      "commit(held, beforeWriting) { if (this.#trial) this.file.rows.state.sum = this.#trial.mark.sum; this.#trial = null;",
  },
  {
    name: "database trial read",
    what: "a read sees the rows of an open transaction",
    file: `${SESSIONS}/batch.ts`,
    find: "state.endTrial();",
    replace: "",
  },
  {
    name: "database stale begin",
    what: "a read-only transaction begins without catching up",
    file: `${SESSIONS}/open-transaction.ts`,
    find: "await sessions.access.catchUp();",
    replace: "",
  },
  {
    name: "database stale turn",
    what: "a writer begins without catching up, as long as its replica believes that it has the lock",
    file: `${WRITERS}/write-gate.ts`,
    find: "mark > this.#freshMark",
    replace: "false",
  },
  {
    name: "database stale failure",
    what: "a write that fails on trial is answered from a state that may be old",
    file: `${SESSIONS}/writers.ts`,
    find: "async #isLatest(base) {",
    replace: "async #isLatest(base) { return true;",
  },
  {
    name: "database commit twice",
    what: "a commit whose outcome is unknown is proposed again",
    file: `${SESSIONS}/committer.ts`,
    find: "this.#access.replica.propose(bytes)",
    replace: "this.#access.replica.propose(bytes).catch(() => false)",
  },
  {
    name: "database base ignored",
    what: "an entry is applied although another has come after its trial",
    file: STATE,
    find: "if (entry.base !== this.commits)",
    replace: "if (false)",
  },
  {
    name: "database failure forgotten",
    what: "a transaction that was rolled back behind its client's back can be committed",
    file: `${SESSIONS}/open-transaction.ts`,
    find: "throw this.#failure;",
    replace: "this.#failure = null;",
  },
  {
    name: "database turn not fenced",
    what: "a migrator writes although another replica has written since it looked",
    file: `${WRITERS}/write-gate.ts`,
    find: "entry.base !== exclusion.expected",
    replace: "false",
  },
  {
    name: "database no grace",
    what: "a new leader grants the lock before its holder can claim it",
    file: `${WRITERS}/lock-keeper.ts`,
    find: "clock.now() + GRACE_MS",
    replace: "0",
  },
  {
    name: "database begin dropped",
    what: "a call may begin what its closing stream then drops",
    file: "src/sqlite/shared/hrana/stream.ts",
    find: "this.#refuseUnfinished(results);",
    replace: ";",
  },
  {
    name: "database lost transaction resumed",
    what: "a stream that has lost its transaction goes on in autocommit",
    file: "src/sqlite/shared/hrana/service.ts",
    find: ": stateIn(baton)",
    replace: ": stateIn(baton) ?? undefined",
  },
  {
    name: "database gone client served",
    what: "a client that has given up stays in the queue of writers",
    file: `${SESSIONS}/session.ts`,
    find: "this.#sessions.writers.dropGone();",
    replace: "",
  },
  {
    name: "database reservation ignored",
    what: "the lock goes to others while a migration blocks its holder",
    file: `${WRITERS}/lock-keeper.ts`,
    find: "owner === 0 ?",
    replace: "true ?",
  },
  {
    name: "database room not asked",
    what: "a migration is proposed although a replica has no room for its copy",
    file: `${SESSIONS}/committer.ts`,
    find: "roomBytes > 0",
    replace: "false",
  },
  {
    name: "database dropped key unchecked",
    what: "a transaction may violate a deferred key if it drops that key",
    file: STATE,
    find: "mayHaveDroppedKey ||",
    replace: "",
  },
  {
    name: "database old violations kept",
    what: "the violations in an entry of 0.5.0 fail the next commit of the file",
    file: STATE,
    find: "file.keys.forgetViolations()",
    replace: "null",
  },
  {
    name: "database half an entry",
    what: "an entry that differs from its trial keeps its first steps",
    file: STATE,
    find: "if (difference === null)",
    replace: "if (true)",
  },
];

export const DATABASE_MUTANTS: readonly Mutant[] = BUGS.map((bug) => ({
  ...bug,
  search: "sessions",
  needsSqlite: true,
}));
