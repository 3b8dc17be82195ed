// Bugs for the search `volume`, by the rules of docs/internals/volume.md.
import type { Mutant } from "./mutant.js";

const FILES = "src/volume/files";
const TABLES = "src/volume/store/tables.ts";
const TERM = "src/volume/ownership/term.ts";

const ofFiles = (check: string | readonly string[], scenario = "takeovers"): Mutant["caughtBy"] => ({
  search: "volume",
  scenario,
  check,
});
const ofOwners = (check: string | readonly string[], scenario = "supervisors"): Mutant["caughtBy"] => ({
  search: "volume",
  scenario,
  check,
});

export const VOLUME_MUTANTS: readonly Mutant[] = [
  {
    name: "volume cut chunks",
    what: "M1: a truncation leaves the chunks that its own batch has written before",
    file: "src/volume/store/batch.ts",
    find: "chunks.delete(index);",
    replace: ";",
    caughtBy: ofFiles(["seenState", "likeModel", "leavesNothing"]),
  },
  {
    name: "volume early sync",
    what: "M2: a sync does not wait for the commit in flight",
    file: `${FILES}/committer.ts`,
    find: "this.#open.batch.bytes > 0 ? this.#open : this.#inFlight",
    replace: "this.#open.batch.bytes > 0 ? this.#open : null",
    caughtBy: ofFiles("keepsConfirmed", "lost-commits"),
  },
  {
    name: "volume no timer",
    what: "M2: a change that nobody waits for is never committed",
    file: `${FILES}/committer.ts`,
    find: "const DELAY_MS = 100;",
    replace: "const DELAY_MS = 1e9;",
    caughtBy: ofFiles(["commitsUnasked", "leavesNothing"]),
  },
  {
    name: "volume open gate",
    what: "M3: an answer leaves before its changes are committed",
    file: TERM,
    find: "const since = clock.now();\n        await this.#files.sync();",
    replace: "const since = clock.now();",
    caughtBy: ofOwners("keepsConfirmed", "stuck-owners"),
  },
  {
    name: "volume gate without lease",
    what: "M6: an owner that has given up still sends what its command has said",
    file: "src/volume/forward/gate.ts",
    find: "!(await safe)",
    replace: "(await safe) === null",
    caughtBy: ofOwners("noStaleAnswer", "stuck-owners"),
  },
  {
    name: "volume any epoch",
    what: "M4: a commit of an earlier owner counts as applied",
    file: TABLES,
    find: "throw new EpochLost();",
    replace: "return 0;",
    caughtBy: ofFiles("keepsConfirmed"),
  },
  {
    name: "volume skips",
    what: "M5: a commit that was busy, or has an unknown outcome, is not repeated",
    file: "src/volume/store/owner-commit.ts",
    find: "return persist(clock, signal, () => connection.transact(work), mayRepeat);",
    replace:
      "return connection.transact(work).catch((error) => (isPassing(error) ? 0 : Promise.reject(error)));",
    caughtBy: ofFiles(["keepsConfirmed", "likeModel"], "lost-commits"),
  },
  {
    name: "volume no wait",
    what: "M6: a successor starts at once",
    file: TERM,
    find: "earlierMs * MAX_DRIFT + MARGIN_MS",
    replace: "0",
    caughtBy: ofOwners("oneCommand", "stuck-owners"),
  },
  {
    name: "volume own timeout",
    what: "M6: a successor waits for its own timeout, and not for that of its predecessor",
    file: TERM,
    find: "? 0 : last.timeoutMs",
    replace: "? 0 : failoverTimeoutMs",
    caughtBy: ofOwners("oneCommand", "stuck-owners"),
  },
  {
    name: "volume no majority",
    what: "M7: a standby takes over as soon as it misses the owner itself",
    file: "src/volume/ownership/owner-watch.ts",
    find: " && 2 * missing.length > voters.length",
    replace: "",
    caughtBy: ofOwners("leavesAlone", "bad-link"),
  },
  {
    name: "volume no successor",
    what: "M7: a release forgets its successor",
    file: TERM,
    find: "this.#successor = successor;",
    replace: "",
    caughtBy: ofOwners("switchesOver", "switchover"),
  },
  {
    name: "volume no turns",
    what: "M8: an owner keeps a command that fails again and again",
    file: TERM,
    find: "failures % FAILURES_PER_TURN === 0",
    replace: "false",
    caughtBy: ofOwners("takesTurns", "broken-release"),
  },
  {
    name: "volume standbys leave",
    what: "M8: standbys exit while the owner, which is stopped with them, still needs a majority",
    file: "src/volume/ownership/supervisor.ts",
    find: "await this.#outlastOwner();",
    replace: ";",
    caughtBy: ofOwners("stopsTogether", "stop-all"),
  },
  {
    name: "volume late owner",
    what: "M8: at a stop, supervisors wait only for the owner that they know, and not for its successor",
    file: "src/volume/ownership/supervisor.ts",
    find: "id !== peers.self && !isWitness",
    replace: "id !== peers.self && id === this.tenure?.member",
    caughtBy: ofOwners("stopsTogether", "late-signal"),
  },
  {
    name: "volume no time for cleanup",
    what: "M15: a successor waits only for the lease, and not for the cleanup",
    file: TERM,
    find: "failoverTimeoutMs + cleanupTimeoutMs",
    replace: "failoverTimeoutMs",
    caughtBy: ofOwners("oneCommand", "containers"),
  },
  {
    name: "volume own hostname",
    what: "M11: each owner gives the command the name of its own machine",
    file: TERM,
    find: "this.#epoch === 1",
    replace: "true",
    caughtBy: ofOwners("oneHostname"),
  },
  {
    name: "volume early format",
    what: "V7: an owner upgrades the volume while a member cannot read the new format",
    file: TERM,
    find: '!(await peers.allKnow("volumeFormat2"))',
    replace: "false",
    caughtBy: ofOwners("waitsForAll", "upgrades"),
  },
  {
    name: "volume stale bytes",
    what: "M10: a file that grows again shows the chunks that are yet to be deleted",
    file: `${FILES}/view.ts`,
    find: "(staleFrom ?? MAX_CHUNKS)",
    replace: "MAX_CHUNKS",
    caughtBy: ofFiles(["likeModel", "seenState"]),
  },
  {
    name: "volume foreign sweep",
    what: "M5: a replaced owner repeats a write, without a pause, until its successor has swept the file",
    file: `${FILES}/sweeper.ts`,
    find: "nextStep(id) {",
    replace: "nextStep(id) { if (!this.#isSweeping) return Promise.resolve();",
    caughtBy: { tests: `${FILES}/owners-on-sqlite.test.ts` },
  },
];
