// Wrong readings of the rules of discovery (G5 to G8).
import type { Mutant } from "./mutant.js";

const FOUNDING = "src/library/replica/discovery/founding.ts";
const CLIENT = "src/library/replica/discovery/discovery-client.ts";
const AUTO_MEMBERSHIP = "src/library/replica/discovery/auto-membership.ts";
const GOALS = "src/library/replica/members/goals.ts";

const BUGS: readonly Mutant[] = [
  {
    name: "G5 silent",
    what: "a cluster is formed although a listed address has not answered",
    file: FOUNDING,
    find: "if (silence !== null)",
    replace: "if (false)",
  },
  {
    name: "G5 majority",
    what: "a majority of the size is enough to form a cluster",
    file: FOUNDING,
    find: "if (all.length < size)",
    replace: "if (2 * all.length <= size)",
  },
  {
    name: "G5 forgets",
    what: "a member forgets a cluster that it has seen",
    file: CLIENT,
    find: "if (running.length > 0)",
    replace: "if (false)",
  },
  {
    name: "G6 alone",
    what: "a founder starts without waiting for the pledges of the others",
    file: FOUNDING,
    find: 'if (those("missing").length > 0)',
    replace: "if (false)",
  },
  {
    name: "G6 lost",
    what: "a founder waits for a disk that is lost",
    file: FOUNDING,
    find: "if (card === undefined && cards.some((one) => one.name === name))",
    replace: "if (false)",
  },
  {
    name: "G6 forgotten",
    what: "a restart forgets the pledge",
    file: "src/library/replica/startup/identify.ts",
    find: "return directory;",
    replace: "return { ...directory, identity: { ...directory.identity, genesisCrc: 0 } };",
  },
  {
    name: "G7 address",
    what: "a new member takes the place of whoever had its address",
    file: GOALS,
    find: "staying.filter((member) => member.name === name)",
    replace: "staying.filter((member) => member.name === name || member.address === address)",
  },
  {
    name: "G7 added",
    what: "a member that has lost its disk is added, and its old vote stays",
    file: GOALS,
    find: "...(old === undefined ? {} : { replaces: old.id }),",
    replace: "",
  },
  {
    name: "G8 moved",
    what: "members are looked for only where the roster has them",
    file: AUTO_MEMBERSHIP,
    find: "void this.#search();",
    replace: ";",
  },
  {
    name: "G8 size",
    what: "a member that stays away is removed before another one has come",
    file: AUTO_MEMBERSHIP,
    find: "isVoter ? hasSpare :",
    replace: "isVoter ? true :",
  },
];

export const DISCOVERY_MUTANTS: readonly Mutant[] = BUGS.map((bug) => ({
  ...bug,
  program: "verify/server/main.ts",
}));
