// Wrong readings of the rules by which the voters change (V1 to V3).
import type { Mutant } from "./mutant.js";

const MEMBERSHIP = "src/paxos/terms/membership.ts";
const CHANGING = "src/paxos/steps/changing.ts";
const FOLLOWING = "src/paxos/steps/following.ts";
const STEPS = "src/library/replica/members/steps.ts";
const GOALS = "src/library/replica/members/goals.ts";

export const MEMBERS_MUTANTS: readonly Mutant[] = [
  {
    name: "V1 replaces",
    what: "a change applies although it was made for other members",
    file: MEMBERSHIP,
    find: "if (replaces !== from || slot < from)",
    replace: "if (slot < from)",
    caughtBy: { search: "walks", check: "p2c" },
  },
  {
    name: "M40",
    what: "the newest members vote on every slot, also on older ones",
    file: MEMBERSHIP,
    find: "return this.next !== null && slot >= this.next.from ? this.next.membership : this.first;",
    replace: "return this.newest.membership;",
    caughtBy: { search: "walks", check: "watermarksTrue" },
  },
  {
    name: "V1 window",
    what: "a change applies from the next slot on",
    file: MEMBERSHIP,
    find: "{ from: slot + this.alpha, membership }",
    replace: "{ from: slot + 1, membership }",
    caughtBy: { search: "walks", check: "p2c" },
  },
  {
    name: "M41",
    what: "the vote of a learner counts",
    file: MEMBERSHIP,
    find: "return makesPhase2Quorum(membership, countVoters(membership, replicas));",
    replace: "return makesPhase2Quorum(membership, replicas.length);",
    caughtBy: { search: "walks", check: "watermarksTrue" },
  },
  {
    name: "M41 promise",
    what: "the promise of a learner counts",
    file: MEMBERSHIP,
    find: "return countVoters(membership, replicas) >= membership.phase1;",
    replace: "return replicas.length >= membership.phase1;",
    caughtBy: { search: "walks", check: "p2c" },
  },
  {
    name: "F5",
    what: "a read is confirmed by the former members when the new ones already vote",
    file: "src/paxos/steps/serving.ts",
    find: "reads.ride(p.heartbeats.round, slot, p.membership);",
    replace: "reads.ride(p.heartbeats.round, slot, p.memberships.first);",
    caughtBy: { search: "cluster", scenario: "changing-members", check: "progress" },
  },
  {
    name: "V3 synced",
    what: "a leader that was removed hands over before the new members have everything",
    file: CHANGING,
    find: ">= from - 1);",
    replace: ">= 0);",
    caughtBy: { search: "walks", check: "settled" },
  },
  {
    name: "V1 saved",
    what: "who votes is not saved with the state, nor in snapshots",
    file: "src/library/replica/state/meta.ts",
    find: "if (periods !== undefined) {",
    replace: "if (false) {",
    caughtBy: { search: "cluster", scenario: "changing-members", check: "progress" },
  },
  {
    name: "A8 read",
    what: "a damaged replica believes a leader that may be behind",
    file: "src/paxos/steps/voiding.ts",
    find: " && chosenUpTo >= p.damage.ownReadSlot",
    replace: "",
    caughtBy: { search: "walks", scenario: "hidden-ends", check: "voidsOnlyVoid" },
  },
  {
    name: "V5 swap",
    what: "a new member gets its vote, and the one that it replaces keeps its own",
    file: STEPS,
    find: "ready.map(({ replaces }) => replaces)",
    replace: "ready.map(() => 0)",
    caughtBy: { search: "cluster", scenario: "changing-members", check: "onlyAsAsked" },
  },
  {
    name: "V5 twice",
    what: "a replacement that is started twice adds two members for one",
    file: GOALS,
    find: "if (successor !== undefined)",
    replace: "if (false)",
    caughtBy: { search: "cluster", scenario: "double-replacements", check: "onlyAsAsked" },
  },
  {
    name: "V5 ids",
    what: "the id of a removed member is given to a new one",
    file: GOALS,
    find: "const id = roster.nextId;",
    replace: "const id = Math.max(...roster.members.map((member) => member.id)) + 1;",
    caughtBy: { search: "cluster", scenario: "changing-members", check: "idsEnd" },
  },
  {
    name: "F16",
    what: "a member is dropped before the others have everything",
    file: STEPS,
    find: "over.length > 0 && isSettled",
    replace: "over.length > 0",
    caughtBy: { search: "cluster", scenario: "changing-members", check: "dropsNobodyNeeded" },
  },
  {
    name: "V3 voted",
    what: "a replica reports slots that it has only voted for as known to be chosen",
    file: FOLLOWING,
    find: "syncedUpTo: p.durability.durableUpTo,",
    replace:
      "syncedUpTo: Math.max(p.durability.durableUpTo, p.voted?.ballot === m.ballot ? p.voted.upTo : 0),",
    also: [
      {
        file: FOLLOWING,
        find: "const slots = [];",
        replace:
          "const slots = []; if (!p.membership.witness) p.voting = { turn: out.turn, ballot: m.ballot, upTo };",
      },
      {
        file: "src/paxos/steps/proposing.ts",
        find: "p.durability.synced(turn);",
        replace: "if (p.voting?.turn <= turn) p.voted = p.voting; p.durability.synced(turn);",
      },
    ],
    caughtBy: { search: "walks", check: "settled" },
  },
  {
    name: "V3 all",
    what: "a change never settles while one of the new voters is down",
    file: CHANGING,
    find: "if (!canSettle(membership, synced))",
    replace:
      "if (!canSettle(membership, synced) || membership.voters.some((id) => !synced.includes(id) && id !== membership.witness))",
    caughtBy: { search: "cluster", scenario: "failed-replacement", check: "progress" },
  },
  {
    name: "V5 waits",
    what: "no change begins until the last one is settled, even if that waits for the member that is to go",
    file: STEPS,
    find: "if (next !== undefined &&",
    replace: "if (isSettled && next !== undefined &&",
    caughtBy: { search: "cluster", scenario: "losses-beside-witness", check: "progress" },
  },
  {
    name: "V5 chain",
    what: "if a replacement is replaced before it votes, the first member keeps its vote",
    file: GOALS,
    find: "const replaces = (inherited ?? old)?.id;",
    replace: "const replaces = old?.id;",
    also: [{ file: GOALS, find: "inherited === undefined ? view.roster", replace: "true ? view.roster" }],
    caughtBy: { search: "cluster", scenario: "failed-replacement", check: "progress" },
  },
  {
    name: "V8 refusal",
    what: "a member from before the previous release gets a connection",
    file: "src/library/replica/peers/peers.ts",
    find: "Math.max(peer.knownVersion, version) < oldestVersion",
    replace: "false",
    caughtBy: { tests: "test/cluster/versions.test.ts" },
  },
  {
    name: "V8 gate",
    what: "commands are proposed while a member may run an old release",
    file: "src/library/replica/engine/running.ts",
    find: "!this.upgrade.isOpen",
    replace: "false",
    caughtBy: { tests: "test/cluster/versions.test.ts" },
  },
  {
    name: "V8 new cluster",
    what: "a new cluster waits for a member that it has lost at once",
    file: "src/library/replica/members/steps.ts",
    find: "view.skipsAbsent !== true",
    replace: "true",
    caughtBy: { tests: "test/cluster/versions.test.ts" },
  },
];
