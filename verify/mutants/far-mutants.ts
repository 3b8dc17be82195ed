// Wrong readings of the rules for replicas that are far behind (L6, P9).
import type { Mutant } from "./mutant.js";

const HOOKS = "src/paxos/extensions/flow-control/hooks.ts";
const WITHHOLDING = "src/paxos/extensions/flow-control/withholding-steps.ts";
const TRANSFER = "src/library/replica/snapshots/state-transfer.ts";
const TRIAL = { tests: "verify/sim/trials/far-voter.search.test.ts" };

export const FAR_MUTANTS: readonly Mutant[] = [
  {
    name: "L6",
    what: "the log is compacted although a replica is still reading it",
    file: TRANSFER,
    find: "Math.min(read, this.#sender.keepFrom);",
    replace: "this.#sender.keepFrom;",
    caughtBy: { search: "cluster", scenario: "far-voter", check: "copiesOnce" },
  },
  {
    name: "L6 followers",
    what: "only the leader keeps the log for a replica that is reading it",
    file: "src/paxos/extensions/heartbeats/hooks.ts",
    find: "positions: knownPositions(p, now)",
    replace: "positions: []",
    caughtBy: TRIAL,
  },
  {
    name: "L6 copy",
    what: "only the sender of a snapshot keeps the log that follows it",
    file: "src/library/replica/snapshots/receiver.ts",
    find: "this.#source?.slot ?? 0",
    replace: "0",
    caughtBy: TRIAL,
  },
  {
    name: "L6 volume",
    what: "the log is compacted although a standby is still copying the volume",
    file: TRANSFER,
    find: "Math.min(read, this.#sender.keepFrom);",
    replace: "this.#sender.keepFrom;",
    caughtBy: { search: "volume", scenario: "thin-copy", check: "copiesOnce" },
  },
  {
    name: "P9 volume",
    what: "a standby that copies the volume gets all values although it is not needed",
    file: WITHHOLDING,
    find: "!p.flows.needsAllVoters && isOnDemand(p, peer)",
    replace: "false",
    caughtBy: { search: "volume", scenario: "thin-copy", check: "withholds" },
  },
  {
    name: "P9 withheld",
    what: "a voter that is far behind gets all values although it is not needed",
    file: "src/paxos/extensions/flow-control/progress.ts",
    find: "at - this.goal.since > FAR_LAG * electionMs",
    replace: "false",
    caughtBy: { search: "cluster", scenario: "far-voter", check: "withholds" },
  },
  {
    name: "P9 unbounded",
    what: "a voter that is far behind keeps any number of votes",
    file: HOOKS,
    find: "acceptor.voteBytes < sizes.maxVoteBytes",
    replace: "true",
    caughtBy: TRIAL,
  },
  {
    name: "P9 claimed",
    what: "an acceptor acknowledges the slots in which it has declined to vote",
    file: "src/paxos/steps/phase-2.ts",
    find: "slot <= lastSlot; slot += 1)\n        slots.push(slot);",
    replace: "slot < m.firstSlot + m.values.length; slot += 1)\n        slots.push(slot);",
    caughtBy: { search: "walks", check: "persistBeforeSend" },
  },
  {
    name: "P9 alarm",
    what: "a voter that has been far behind for a minute raises no alarm",
    file: "src/library/replica/engine/running.ts",
    find: "this.#lagAlarm.check(now);",
    replace: "",
    caughtBy: TRIAL,
  },
  {
    name: "R1 busy link",
    what: "behind a busy link, a read waits for earlier rounds before its own begins",
    file: "src/paxos/extensions/reads/steps.ts",
    find: "reads.rounds.length < MAX_ROUNDS",
    replace: "false",
    caughtBy: { tests: "test/traps/far-behind.test.ts" },
  },
  {
    name: "P9 gap",
    what: "an acceptor at its limit also declines the slots of its gap",
    file: HOOKS,
    find: "p.contiguousAt(acceptor.promised) + memberships.alpha",
    replace: "0",
    caughtBy: { tests: "test/traps/far-behind.test.ts" },
  },
  {
    name: "P9 reads",
    what: "a leader takes new ballots while it waits for a voter's copy, and so answers no reads",
    file: "src/paxos/extensions/flow-control/steps.ts",
    find: "Math.max(proposedAt, p.flows.waitedAt)",
    replace: "proposedAt",
    caughtBy: { tests: "test/traps/far-behind.test.ts" },
  },
];
