// Planted bugs in the comparison of histories (G12), which `npm run sim -- server` must find.
import type { Mutant } from "./mutant.js";

const FORKS = "src/library/replica/peers/forks.ts";

export const FORK_MUTANTS: readonly Mutant[] = [
  {
    name: "G12 not compared",
    what: "members with different histories work together",
    file: FORKS,
    find: "if (Number.isFinite(first))",
    replace: "if (false)",
    caughtBy: { search: "server", scenario: "forked-history", check: "oneHistory" },
  },
  {
    name: "G12 not saved",
    what: "a member starts without the history of its saved state",
    file: "src/library/replica/startup/open-directory.ts",
    find: "history: meta.history,",
    replace: "",
    caughtBy: { search: "server", scenario: "forked-history", check: ["oneHistory", "archivesAgain"] },
  },
  {
    name: "G12 no landmarks",
    what: "a history forgets the first command after a restart",
    file: "src/library/replica/state/history.ts",
    find: "isLandmark = true;",
    replace: "",
    caughtBy: { tests: "src/library/replica/state/history.test.ts" },
  },
  {
    name: "G12 witness",
    what: "a witness gets no history from the leader",
    file: "src/library/replica/state/witness-state.ts",
    find: "noted: null, periods, roster, history",
    replace: "noted: null, periods, roster",
    caughtBy: { search: "server", check: "progress" },
  },
  {
    name: "G12 leader behind",
    what: "a leader does not fetch the chosen values that only a follower has",
    file: "src/library/replica/engine/running.ts",
    find: "if (hasValues && upTo > this.#core.chosenUpTo)",
    replace: "if (false)",
    caughtBy: { search: "server", check: "progress" },
  },
  {
    name: "G12 no majority",
    what: "a member gives up its history for that of a single other one",
    file: FORKS,
    find: "this.has(from) && this.#isMajority(majority)",
    replace: "this.has(from)",
    caughtBy: { search: "server", check: "a majority of the cluster has another history" },
  },
];
