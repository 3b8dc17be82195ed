// Planted bugs in leader leases (F19), and clocks that break the bound.
import type { Mutant } from "./mutant.js";

const TERMS = "src/paxos/terms/lease-terms.ts";
const LEASE = "src/paxos/extensions/leases/state.ts";
const PATH = "src/library/replica/engine/command-path.ts";
const LEASE_STEPS = "src/paxos/extensions/leases/steps.ts";
const HEARTBEAT_STEPS = "src/paxos/extensions/heartbeats/steps.ts";
const LEASE_HOOKS = "src/paxos/extensions/leases/hooks.ts";
/** For races that the simulator reaches too rarely. */
const tests = "test/traps/leader-leases.test.ts";

const SIMULATED: readonly Mutant[] = [
  {
    name: "F19 clocks",
    what: "the code is right, but slow clocks are off by twice the bound",
    file: "verify/sim/world/leader-lease.ts",
    find: "1 - SKEW : 1 + SKEW",
    replace: "1 - 2 * SKEW : 1 + SKEW",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "F19 drift",
    what: "leader and granters count the same time",
    file: TERMS,
    find: "ms * (1 - drift)",
    replace: "ms",
    also: [{ file: TERMS, find: "ms * (1 + drift)", replace: "ms" }],
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "F19 quorum",
    what: "the leader counts itself twice, so the grants are one short of a quorum",
    file: LEASE,
    find: "makesPhase2Quorum(membership, granting)",
    replace: "makesPhase2Quorum(membership, granting + 1)",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "F19 recovery",
    what: "a new leader uses its lease before it has recovered",
    file: LEASE_STEPS,
    find: " && hasRecovered(p);",
    replace: ";",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "F19 arrival",
    what: "a lease runs from when the grant arrives",
    file: HEARTBEAT_STEPS,
    find: "countGrant(p, from, m);",
    replace:
      "countGrant(p, from, m.leaseUntil === undefined ? m : { ...m, leaseUntil: p.lease.terms ? now + p.lease.terms.ms * (1 - p.lease.terms.drift) : 0 });",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "F19 pause",
    what: "a pause of the leader does not count against its lease",
    file: "src/paxos/extensions/stalls/steps.ts",
    find: "p.heartbeats.discountPause(ms);",
    replace:
      "p.heartbeats.discountPause(ms); for (const [id, at] of p.lease.grants) p.lease.add(id, at + ms);",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "F19 check",
    what: "the lease is checked with a time from before the read arrived",
    file: "src/paxos/turn.ts",
    find: "leases.answerReads(p, now, out);",
    replace: "leases.answerReads(p, p.before ?? now, out); p.before = now;",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "F19 closed",
    what: "a closed connection ends a grant",
    file: "src/paxos/dispatch.ts",
    find: "p.election.linkDown(event.peer, now);",
    replace:
      "p.election.linkDown(event.peer, now); if (p.grant.ballot % 65536 === event.peer) p.grant.release(p.grant.ballot);",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "F19 restart",
    what: "a granter that restarts has forgotten its grant",
    file: PATH,
    find: "if (outbox.leaseMs !== null)",
    replace: "if (false)",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "F19 candidate",
    what: "a granter refuses others, but runs for leader itself",
    file: "src/paxos/extensions/election/steps.ts",
    find: "const isBound = p.grant.keepsOut(p.self, now);",
    replace: "const isBound = false;",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "R5",
    what: "the successor of a leader that hands over waits for the lease to end",
    file: LEASE_HOOKS,
    find: "if (m.released !== undefined)",
    replace: "if (false)",
    caughtBy: { search: "leases", check: "progress" },
  },
  {
    name: "R7",
    what: "a lease outlasts a sleep of the leader's machine",
    file: PATH,
    find: "if (this.#hasSlept(now))",
    replace: "if (false)",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "R7 granter",
    what: "a step forward of the time of day also ends a grant",
    file: LEASE_STEPS,
    find: "p.lease.giveUp();",
    replace: "p.lease.giveUp(); p.grant.release(p.grant.ballot);",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
];

const SICK: readonly Mutant[] = [
  {
    name: "R6",
    what: "a leader that keeps failing gets a new lease each time it is back",
    file: LEASE_STEPS,
    find: "if (grant.distrusts(replicaOf(m.ballot), now))",
    replace: "if (false)",
    caughtBy: { tests: "verify/sim/trials/sick-member.search.test.ts" },
  },
  {
    name: "R6 silence",
    what: "a leader is distrusted only if its connection closes, not if it falls silent",
    file: LEASE_STEPS,
    find: "if (!p.election.hearsLeader(now))",
    replace: "if (p.election.isSuspected)",
    caughtBy: { tests: "verify/sim/trials/sick-member.search.test.ts" },
  },
  {
    name: "E7",
    what: "a preferred member gets the leadership back at once, however often it has lost it",
    file: "src/library/replica/leadership/preferred-leader.ts",
    find: " * 2 ** this.#lossesOf(id)",
    replace: "",
    caughtBy: { tests: "verify/sim/trials/sick-member.search.test.ts" },
  },
];

const SCRIPTED: readonly Mutant[] = [
  {
    name: "F19 voters",
    what: "grants are counted over former voters",
    file: LEASE_STEPS,
    find: "p.lease.isHeld(now, p.membership, p.self)",
    replace: "p.lease.isHeld(now, p.memberships.first, p.self)",
    caughtBy: { tests },
  },
  {
    name: "F19 prepare",
    what: "a granter refuses canvasses, but not a prepare",
    file: LEASE_HOOKS,
    find: "return !isBarred(p, m.ballot, now);",
    replace: "return true;",
    caughtBy: { tests },
  },
  {
    name: "F19 accept",
    what: "a granter refuses a prepare, but not an accept",
    file: "src/paxos/steps/phase-2.ts",
    find: "if (leases.isBarred(p, m.ballot, now))",
    replace: "if (false)",
    caughtBy: { tests },
  },
  {
    name: "F19 shorter",
    what: "a shorter length is saved while a longer grant is running",
    file: LEASE_STEPS,
    find: " && grant.until <= now + ms",
    replace: "",
    caughtBy: { tests },
  },
  {
    name: "F19 unsaved",
    what: "a lease is granted before its length is on disk",
    file: LEASE_STEPS,
    find: "!isSaved || ",
    replace: "",
    caughtBy: { tests },
  },
  {
    name: "F19 released",
    what: "a handover ends any grant, also that of a later leader",
    file: LEASE_HOOKS,
    find: "p.grant.release(m.released)",
    replace: "p.grant.release(p.grant.ballot)",
    caughtBy: { tests },
  },
  {
    name: "F19 hidden votes",
    what: "the read that lets a replica ignore hidden votes may use the lease",
    file: "src/paxos/extensions/reads/state.ts",
    find: "? NEEDS_QUORUM : 0",
    replace: "? 0 : 0",
    caughtBy: { tests },
  },
  {
    name: "R5 silent",
    what: "a replica acknowledges a leader for which it cannot vote",
    file: HEARTBEAT_STEPS,
    find: "if (isBarred(p, m.ballot, now))",
    replace: "if (false)",
    caughtBy: { tests },
  },
  {
    name: "R6 for good",
    what: "a leader that was missed once never gets a lease again",
    file: LEASE,
    find: " && now < this.distrustedUntil",
    replace: "",
    caughtBy: { tests },
  },
  {
    name: "R7 late",
    what: "grants that were asked for before a sleep count after it",
    file: LEASE_STEPS,
    find: "if (m.round > p.lease.sleptAfter)",
    replace: "if (true)",
    caughtBy: { tests },
  },
];

export const LEADER_LEASE_MUTANTS: readonly Mutant[] = [
  ...SIMULATED,
  ...SICK,
  ...SCRIPTED,
  {
    name: "R7 set back",
    what: "after a step back of the time of day, a sleep goes unnoticed",
    file: PATH,
    find: "ahead < this.#wallAhead",
    replace: "this.#wallAhead === Infinity",
    caughtBy: { tests: "test/cluster/leadership.test.ts" },
  },
];
