// Wrong readings of the rules for a follower that learns before the leader (L7, R9).
import type { Mutant } from "./mutant.js";

const HOOKS = "src/paxos/extensions/early-learning/hooks.ts";
const STEPS = "src/paxos/extensions/early-learning/steps.ts";
const READ_STEPS = "src/paxos/extensions/reads/steps.ts";
const TRAPS = { tests: "test/traps/early-learning.test.ts" };

export const EARLY_LEARNING_MUTANTS: readonly Mutant[] = [
  {
    name: "L7 own sync",
    what: "a follower counts its own vote before that is on disk",
    file: STEPS,
    find: "votes.turn === 0",
    replace: "true",
    caughtBy: { search: "cluster", check: "watermarksTrue" },
  },
  {
    name: "L7 leader sync",
    what: "the leader sends its vote before that is on disk",
    file: HOOKS,
    find: "out.sendAfterSync(",
    replace: "out.send(",
    caughtBy: { search: "cluster", check: "persistBeforeSend" },
  },
  {
    name: "L7 pair",
    what: "the leader and any follower choose a value",
    file: HOOKS,
    find: "isPhase2Quorum(membership, [self, other])",
    replace: "true",
    caughtBy: { search: "cluster", check: "watermarksTrue" },
  },
  {
    name: "L7 late accept",
    what: "a follower counts a vote that it has cast after the leader's arrived, before that is on disk",
    file: STEPS,
    find: "Math.min(upTo, p.contiguousAt(ballot))",
    replace: "upTo",
    caughtBy: TRAPS,
  },
  {
    name: "L7 objects",
    what: "a call of an object at a follower waits for the leader to count the votes",
    file: "src/objects/node/calls/forwarder.ts",
    find: "this.#replica.noteAwaited(asker);",
    replace: ";",
    caughtBy: { tests: "src/objects/round-trips.test.ts" },
  },
  {
    name: "R9",
    what: "reads assume that the leader is the first to know",
    file: HOOKS,
    find: "Math.max(learner.chosenUpTo, earlyLearning.sentUpTo)",
    replace: "learner.chosenUpTo",
    caughtBy: { search: "cluster", check: "linearizableRead" },
  },
  {
    name: "R9 round",
    what: "a read that a heartbeat round confirms assumes that the leader is the first to know",
    file: READ_STEPS,
    find: "const slot = lastKnowableSlot(p);",
    replace: "const slot = p.learner.chosenUpTo;",
    caughtBy: { search: "cluster", check: "linearizableRead" },
  },
  {
    name: "R9 lease",
    what: "a lease that was just switched on answers reads as if the leader were the first to know",
    file: "src/paxos/extensions/leases/steps.ts",
    find: "read, lastKnowableSlot(p)",
    replace: "read, p.learner.chosenUpTo",
    caughtBy: { search: "leases", check: "linearizableRead" },
  },
  {
    name: "R9 voters",
    what: "the leader sends its vote for the last slot of the current voters",
    file: HOOKS,
    find: "if (!memberships.mayPropose(slot, learner.chosenUpTo))",
    replace: "if (false)",
    caughtBy: TRAPS,
  },
  {
    name: "R9 pending",
    what: "the leader sends its vote although other voters take over before the next slot",
    file: HOOKS,
    find: "if (memberships.isPending(learner.chosenUpTo))",
    replace: "if (false)",
    caughtBy: TRAPS,
  },
  {
    name: "R9 covered",
    what: "the leader sends its vote although a lower ballot may have got a value chosen in the next slot",
    file: HOOKS,
    find: "proposer.phaseOne.isCovered(slot, p.membership)",
    replace: "true",
    caughtBy: TRAPS,
  },
  {
    name: "R9 far voter",
    what: "the leader sends its vote although reads might then have to wait for a voter's copy",
    file: HOOKS,
    find: "isCatchingUp(p, voter)",
    replace: "false",
    caughtBy: { tests: "test/traps/far-behind.test.ts" },
  },
  {
    name: "R9 held",
    what: "the leader names a slot that may never be chosen, and the reader waits for it",
    file: READ_STEPS,
    find: "if (slot > p.learner.chosenUpTo)",
    replace: "if (false)",
    caughtBy: TRAPS,
  },
];
