// Wrong readings of the rules for witnesses (W1 to W4).
import type { Mutant } from "./mutant.js";

const ELECTION_STEPS = "src/paxos/extensions/election/steps.ts";

export const WITNESS_MUTANTS: readonly Mutant[] = [
  {
    name: "W1 leads",
    what: "a witness runs for leader when it hears none",
    file: ELECTION_STEPS,
    find: "if (isWitness(p, p.self))",
    replace: "if (false)",
    caughtBy: { search: "walks", check: "witnessFollows" },
  },
  {
    name: "W1 disk",
    what: "a witness votes for values that it has not written to its disk",
    file: "src/paxos/steps/phase-2.ts",
    find: 'out.records.push({ kind: "accepted", slot, ballot: m.ballot, value });',
    replace:
      'if (p.membership.witness !== p.self) out.records.push({ kind: "accepted", slot, ballot: m.ballot, value });',
    caughtBy: { search: "walks", check: "persistBeforeSend" },
  },
  {
    name: "E6 stranger",
    what: "a replica never follows a candidate that it does not know as a voter",
    file: ELECTION_STEPS,
    find: " || m.chosenUpTo > p.learner.chosenUpTo;",
    replace: ";",
    caughtBy: { search: "cluster", scenario: "losses-beside-witness", check: "progress" },
  },
  {
    name: "V3 witness",
    what: "with a witness, a change waits for a dead member, and the removal of that member for the change",
    file: "src/paxos/extensions/reconfiguration/steps.ts",
    find: "if (!canSettle(membership, synced))",
    replace:
      "const n = synced.filter((id) => id !== membership.witness).length;\n" +
      "if (n < membership.phase2 && n < membership.voters.length - (membership.witness ? 1 : 0))",
    also: [
      {
        file: "src/library/replica/members/steps.ts",
        find: "if (next !== undefined &&",
        replace: "if ((isSettled || !view.membership.witness) && next !== undefined &&",
      },
    ],
    caughtBy: { search: "cluster", scenario: "losses-beside-witness", check: "progress" },
  },
  {
    name: "W2 never",
    what: "the leader never sends values to a witness, not even when another voter is down",
    file: "src/paxos/extensions/flow-control/withholding-steps.ts",
    find: "return !p.flows.needsAllVoters && isOnDemand(p, peer);",
    replace: "return isOnDemand(p, peer);",
    caughtBy: { search: "cluster", scenario: "losses-beside-witness", check: "progress" },
  },
  {
    name: "W3 early",
    what: "a witness drops what only the leader has",
    file: "src/library/replica/engine/witness-keeper.ts",
    find: "const upTo = Math.min(executor.appliedUpTo, ...holders.map((holder) => core.syncedUpTo(holder)));",
    replace: "const upTo = executor.appliedUpTo;",
    caughtBy: { search: "cluster", scenario: "losses-beside-witness", check: "keepsEnough" },
  },
  {
    name: "W4 gone",
    what: "a witness deletes its snapshot while another replica may still need it",
    file: "src/library/replica/engine/witness-keeper.ts",
    find: "info.slot <= told.upTo",
    replace: "info.slot > 0",
    // Only one seed in hundreds shows it.
    caughtBy: { tests: "test/cluster/witness.test.ts" },
  },
];
