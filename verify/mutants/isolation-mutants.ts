// Planted bugs with which the trouble of one replica or link spreads, or is hidden. A scripted test catches each.
import type { Mutant } from "./mutant.js";

const OF_LINKS: readonly Mutant[] = [
  {
    name: "P7 slow forward",
    what: "a command is forwarded again while it is in flight",
    file: "src/paxos/extensions/forwarding/state.ts",
    find: "peer === this.handedVia",
    replace: "false",
    caughtBy: { tests: "test/cluster/slow-links.test.ts" },
  },
  {
    name: "P7 slow learn",
    what: "a value is requested again while it is arriving",
    file: "src/paxos/extensions/stalls/steps.ts",
    find: "peer === catchUp.askedLast",
    replace: "false",
    caughtBy: { tests: "test/cluster/slow-links.test.ts" },
  },
  {
    name: "P7 slow promise",
    what: "each repeated prepare gets another copy of a long promise",
    file: "src/paxos/steps/phase-1.ts",
    find: "stalls.promiseInFlightTo(p, now) === from",
    replace: "false",
    caughtBy: { tests: "test/cluster/slow-links.test.ts" },
  },
  {
    name: "E8",
    what: "a leader stays behind the only slow link",
    file: "src/library/replica/leadership/slow-peers.ts",
    find: ".filter(isFaster)",
    replace: ".slice(0, 0)",
    caughtBy: { tests: "test/cluster/slow-links.test.ts" },
  },
  {
    name: "shards blocked link",
    what: "a node stays ready while one long message blocks the link from its shard's leader",
    file: "src/objects/shards/hub.ts",
    find: "this.#followBlockedLinks();",
    replace: "",
    caughtBy: { tests: "verify/objects/readiness.search.test.ts" },
  },
  {
    name: "lag ready",
    what: "a replica that is far behind stays ready",
    file: "src/library/replica/health/lag.ts",
    find: "this.#isFarBehind ? FAR_BEHIND : null",
    replace: "null",
    caughtBy: { tests: "test/cluster/slow-links.test.ts" },
  },
];

const OF_DATABASE: readonly Mutant[] = [
  {
    name: "lock of the gone",
    what: "a reservation outlives its owner",
    file: "src/sql/writers/lock-keeper.ts",
    find: "this.#reservation?.endFor(peer);",
    replace: "",
    caughtBy: { tests: "src/sqlite/create-database/reservation.test.ts" },
  },
  {
    name: "lock dead waiter",
    what: "a replica whose process has ended keeps its place in the queue",
    file: "src/sql/writers/lock-keeper.ts",
    find: "this.#dismissWaiter(peer);",
    replace: "",
    caughtBy: { tests: "src/database/sick-replicas.test.ts" },
  },
  {
    name: "lock renewal",
    what: "a reservation expires between two statements of a migration",
    file: "src/sql/writers/write-lock.ts",
    find: "void this.reserve();",
    replace: ";",
    caughtBy: { tests: "src/sqlite/create-database/reservation.test.ts" },
  },
  {
    name: "lock slow disk",
    what: "a replica whose disk has held the others up takes the lock back at once",
    file: "src/sql/writers/write-lock.ts",
    find: " && !this.#isBackingOff",
    replace: "",
    caughtBy: { tests: "src/database/sick-replicas.test.ts" },
  },
  {
    name: "lock lagging holder",
    what: "a replica keeps the lock however far behind it is",
    file: "src/sql/writers/write-lock.ts",
    find: "|| holdsOthersUp",
    replace: "",
    caughtBy: { tests: "src/database/sick-replicas.test.ts" },
  },
  {
    name: "fence at once",
    what: "a read does not fence an unknown commit",
    file: "src/database/replica/pages/pages.ts",
    find: "this.unknownCommits.add();",
    replace: "",
    caughtBy: { tests: "src/database/sick-replicas.test.ts" },
  },
  {
    name: "fence with maxAgeMs",
    what: "a replica stays fresh after an unknown commit",
    file: "src/database/replica/sessions/context.ts",
    find: "this.needsFence ? Number.NEGATIVE_INFINITY",
    replace: "false ? Number.NEGATIVE_INFINITY",
    caughtBy: { tests: "src/database/sick-replicas.test.ts" },
  },
  {
    name: "fence after a restart",
    what: "a restart forgets that a commit may be unknown",
    file: "src/database/replica/pages/proposing/unknown-commits.ts",
    find: "#fenced = -1",
    replace: "#fenced = 0",
    caughtBy: { tests: "src/database/sick-replicas.test.ts" },
  },
];

export const ISOLATION_MUTANTS: readonly Mutant[] = [...OF_LINKS, ...OF_DATABASE];
