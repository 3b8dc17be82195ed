// Bugs in shards: in deduplication, routing, the multiplexer and placement.
import type { Mutant } from "./mutant.js";

const SESSIONS = "src/objects/machine/call-sessions.ts";
const ROUTE = "src/objects/shards/routing/route.ts";
const STEP = "src/objects/shards/placement/next-step.ts";
const PLACEMENT = "src/objects/shards/placement/layout.ts";
const KEEPER = "src/objects/shards/host/copy-keeper.ts";

const BUGS: readonly Mutant[] = [
  {
    name: "shards call repeated",
    what: "a call that arrives twice runs twice",
    file: SESSIONS,
    find: "if (outcomes.has(number))",
    replace: "if (false)",
  },
  {
    name: "shards call late",
    what: "a call that arrives again after its answer runs again",
    file: SESSIONS,
    find: " || number <= session.settled",
    replace: "",
  },
  {
    name: "shards call restarted",
    what: "a node that has restarted gets the results of its last run",
    file: "src/objects/shards/routing/call-path.ts",
    find: "node: self, incarnation,",
    replace: "node: self, incarnation: 1,",
  },
  {
    name: "shards call skipped",
    what: "a call that its batch has skipped counts as executed",
    file: "src/objects/shards/host/batcher.ts",
    find: "skipped.includes(i)",
    replace: "false",
  },
  {
    name: "shards batch mixed",
    what: "all calls of a batch get the result of the first",
    file: "src/objects/shards/host/batcher.ts",
    find: "outcomes[i]",
    replace: "outcomes[0]",
  },
  {
    name: "shards sessions unsaved",
    what: "commits and snapshots lack the results of routed calls",
    file: "src/objects/machine/saved-objects.ts",
    find: "= head.sessions;",
    replace: "= undefined;",
  },
  {
    name: "shards doubt forgotten",
    what: "a call without an answer counts as not executed",
    file: ROUTE,
    find: "pending.isInDoubt ||= mayHaveEffect;",
    replace: "",
  },
  {
    name: "shards one disk full",
    what: "a call fails because one copy of three has a full disk",
    file: "src/objects/shards/host/requests.ts",
    find: "await verdictWhenFull(copy)",
    replace: '"failed"',
  },
  {
    name: "shards watch stranded",
    what: "a watch stays with a copy that is gone",
    file: ROUTE,
    find: "[...this.#sent.values(), ...this.#streams.values()]",
    replace: "[...this.#sent.values()]",
  },
  {
    name: "shards keys unsorted",
    what: "listings are merged in the order of UTF-16",
    file: "src/objects/shards/routing/merged.ts",
    find: "head.bytes.compare(bytes) > 0",
    replace: "head.id > id",
  },
  {
    name: "shards loss unnoticed",
    what: "nobody notices that a bundle is lost",
    file: "src/objects/shards/mesh/multiplexer.ts",
    find: "position !== channel.received",
    replace: "false",
  },
  {
    name: "shards deleted by plan",
    what: "a copy is deleted as soon as the plan has it elsewhere",
    file: KEEPER,
    find: "return this.#removed.has(id);",
    replace:
      "return this.#removed.has(id) || !this.#view.plan.wanted[this.#shard].includes(this.#view.self);",
  },
  {
    name: "shards founded again",
    what: "a founder that has lost its folder starts with an empty one",
    file: KEEPER,
    find: "mayFound &&",
    replace: "",
  },
  {
    name: "shards removed first",
    what: "a voter is removed before its successor is added",
    file: "src/objects/shards/host/next-change.ts",
    find: "if (missing !== undefined)",
    replace: 'if (leaving) return { kind: "remove", id: leaving.id }; if (missing !== undefined)',
  },
  {
    name: "shards impatient",
    what: "a node that restarts is replaced at once",
    file: STEP,
    find: "!overdue.includes(node) &&",
    replace: "view.nodes.has(node) &&",
  },
  {
    name: "shards move together",
    what: "a move begins before the last one is done",
    file: STEP,
    find: "=> isMoving(shard) &&",
    replace: "=> false &&",
  },
  {
    name: "shards node cut off",
    what: "a drained node leaves before its shards have moved",
    file: STEP,
    find: "!isNeeded(id)",
    replace: "true",
  },
  {
    name: "shards version early",
    what: "a shard uses a new protocol version before all nodes know it",
    file: "src/objects/shards/host/copy.ts",
    find: "this.#view.plan.version,",
    replace: "99,",
  },
  {
    name: "shards version stuck",
    what: "the shards keep their protocol version after an upgrade",
    file: "src/objects/shards/host/copy.ts",
    find: "if (isUpgraded)",
    replace: "if (false)",
  },
  {
    name: "shards zones ignored",
    what: "copies of a shard share a zone without need",
    file: PLACEMENT,
    find: "return zones[node]",
    replace: "return false",
  },
  {
    name: "shards leaders piled",
    what: "leaders are not spread",
    file: PLACEMENT,
    find: "ledBy(busy) - 2",
    replace: "ledBy(busy) - 99",
  },
  {
    name: "shards target removed",
    what: "the target of a move that is given up is removed although it has just got its vote",
    file: "src/objects/shards/host/next-change.ts",
    find: "leastVoters: wanted.length",
    replace: "leastVoters: 0",
  },
  {
    name: "shards drain hasty",
    what: "with a node down, a drain moves several shards at once",
    file: STEP,
    find: "!absent.every(votes)",
    replace: "absent.length > 0",
  },
  {
    name: "shards window shut",
    what: "the window between two nodes never opens again",
    file: "src/objects/shards/mesh/multiplexer.ts",
    find: "channel.acknowledged = acknowledged;",
    replace: "",
  },
  {
    name: "shards votes in one zone",
    what: "the placement group's voters are chosen without regard to zones",
    file: STEP,
    find: "= nextVoter(voters, learners, zones)",
    replace: "= nextVoter(voters, learners, {})",
  },
  {
    name: "shards backup partial",
    what: "a backup lacks the first shard",
    file: "src/objects/shards/backups/backups.ts",
    find: "let shard = 0;",
    replace: "let shard = 1;",
  },
  {
    name: "shards results astray",
    what: "a restore puts the result of a call into another shard than its object",
    file: "src/objects/shards/backups/regrouping.ts",
    find: "OWNERS[table](row)",
    replace: 'table === "results" ? row.id : OWNERS[table](row)',
  },
];

export const SHARD_MUTANTS: readonly Mutant[] = BUGS.map((bug) => ({
  ...bug,
  program: "verify/objects/shards/main.ts --seeds 1-200",
  needsSqlite: true,
}));
