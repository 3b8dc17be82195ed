// Wrong readings of the rules of discovery (G5 to G11).
import type { Mutant } from "./mutant.js";

const FOUNDING = "src/library/replica/discovery/founding.ts";
const CLIENT = "src/library/replica/discovery/discovery-client.ts";
const AUTO_MEMBERSHIP = "src/library/replica/discovery/auto-membership.ts";
const NETWORK = "src/library/replica/discovery/discovering-network.ts";
const HANDOVER = "src/library/replica/members/vote-handover.ts";
const GOALS = "src/library/replica/members/goals.ts";

export const DISCOVERY_MUTANTS: readonly Mutant[] = [
  {
    name: "G5 silent",
    what: "a cluster is formed although a listed address has not answered",
    file: FOUNDING,
    find: "if (silence !== null)",
    replace: "if (false)",
    caughtBy: { search: "server", scenario: "survivor-is-down", check: "oneCluster" },
  },
  {
    name: "G5 majority",
    what: "a majority of the size is enough to form a cluster",
    file: FOUNDING,
    find: "if (all.length < size)",
    replace: "if (2 * all.length <= size)",
    caughtBy: { search: "server", check: "keepsSize" },
  },
  {
    name: "G5 forgets",
    what: "a member forgets a cluster that it has seen",
    file: CLIENT,
    find: "if (running.length > 0)",
    replace: "if (false)",
    caughtBy: { search: "server", scenario: "survivor-disappears", check: "oneCluster" },
  },
  {
    name: "G6 alone",
    what: "a founder starts without waiting for the pledges of the others",
    file: FOUNDING,
    find: 'if (those("missing").length > 0)',
    replace: "if (false)",
    caughtBy: { tests: "src/library/replica/discovery/founding.test.ts" },
  },
  {
    name: "G6 lost",
    what: "a founder waits for a disk that is lost",
    file: FOUNDING,
    find: "if (card === undefined && cards.some((one) => one.name === name))",
    replace: "if (false)",
    caughtBy: { tests: "src/library/replica/discovery/founding.test.ts" },
  },
  {
    name: "G6 forgotten",
    what: "a restart forgets the pledge",
    file: "src/library/replica/startup/identify.ts",
    find: "return directory;",
    replace: "return { ...directory, identity: { ...directory.identity, genesisCrc: 0 } };",
    caughtBy: { search: "server", scenario: "faults-while-forming", check: "keepsPledge" },
  },
  {
    name: "G7 address",
    what: "a new member takes the place of whoever had its address",
    file: GOALS,
    find: "staying.filter((member) => member.name === name)",
    replace: "staying.filter((member) => member.name === name || member.address === address)",
    caughtBy: { search: "server", scenario: "addresses-change-hands", check: "staysMember" },
  },
  {
    name: "G7 added",
    what: "a member that has lost its disk is added, and its old vote stays",
    file: GOALS,
    find: "...(old === undefined ? {} : { replaces: old.id }),",
    replace: "",
    caughtBy: { search: "server", scenario: "addresses-change-hands", check: "progress" },
  },
  {
    name: "G8 moved",
    what: "members are looked for only where the roster has them",
    file: NETWORK,
    find: "this.#found.set(replica, address);",
    replace: ";",
    caughtBy: { search: "server", scenario: "addresses-change-hands", check: "progress" },
  },
  {
    name: "G8 size",
    what: "a member that stays away is removed before another one has come",
    file: HANDOVER,
    find: "voters.length > policy.size",
    replace: "true",
    caughtBy: { search: "server", check: "readyIsSafe" },
  },
  {
    name: "G9 absent",
    what: "voters that are away keep their votes",
    file: HANDOVER,
    find: "surplus <= 0 ||",
    replace: "true ||",
    caughtBy: { search: "server", scenario: "rolling-replacement", check: "progress" },
  },
  {
    name: "G9 ready",
    what: "a new member is ready before it has a vote",
    file: AUTO_MEMBERSHIP,
    find: "if (!this.#isNew ||",
    replace: "if (true ||",
    caughtBy: { search: "server", scenario: "rolling-replacement", check: "readyIsSafe" },
  },
  {
    name: "G9 resign",
    what: "a member that stops in order keeps its vote",
    file: AUTO_MEMBERSHIP,
    find: "this.#announce(true)",
    replace: "this.#announce(false)",
    caughtBy: { search: "server", scenario: "orderly-replacement", check: "progress" },
  },
  {
    name: "G10 anyone",
    what: "a member connects to any process with its cluster id",
    file: NETWORK,
    find: "if (this.#trusted.get(run) === true)",
    replace: "if (true)",
    caughtBy: { search: "server", check: "neverMix" },
  },
];
