// Wrong readings of the rules of acceptors and learners (A1-A4, L1-L4, S13).
import type { Mutant } from "./mutant.js";

const PHASE_2_STEPS = "src/paxos/steps/phase-2.ts";
const LEARN_STEPS = "src/paxos/steps/learn.ts";

export const ACCEPTOR_MUTANTS: readonly Mutant[] = [
  {
    name: "M1",
    what: "a promise leaves before it is on disk",
    file: "src/paxos/steps/phase-1.ts",
    find: "out.sendAfterSync([from], part)",
    replace: "out.send([from], part)",
    caughtBy: { search: "walks", check: "persistBeforeSend" },
  },
  {
    name: "M2",
    what: "`accepted` leaves before the vote is on disk",
    file: PHASE_2_STEPS,
    find: "out.sendAfterSync([from], { kind",
    replace: "out.send([from], { kind",
    caughtBy: { search: "walks", check: "persistBeforeSend" },
  },
  {
    name: "M7",
    what: "a promise leaves out the slots that are faulty",
    file: "src/paxos/roles/acceptor.ts",
    find: "if (range.to < from || range.from > to)",
    replace: "if (range.from > 0)",
    caughtBy: { search: "walks", check: ["voidsOnlyVoid", "persistBeforeSend"] },
  },
  {
    name: "M12",
    what: "an accept below the promise is taken",
    file: "src/paxos/roles/acceptor-rules.ts",
    find: "return ballot !== NO_BALLOT && ballot >= promised;",
    replace: "return ballot !== NO_BALLOT;",
    caughtBy: { search: "walks", check: "promiseMonotonic" },
  },
  {
    name: "M18",
    what: "a watermark makes votes of other ballots chosen",
    file: LEARN_STEPS,
    find: "if (vote?.ballot === m.ballot)",
    replace: "if (vote !== undefined)",
    caughtBy: { search: "walks", check: "learnsOnlyChosen" },
  },
  {
    name: "M19",
    what: "a learner goes on after a gap with the next value that it knows",
    file: "src/paxos/roles/learner.ts",
    find: "const slot = this.chosenUpTo + 1;",
    replace: "const slot = this.above.size > 2 ? Math.min(...this.above.keys()) : this.chosenUpTo + 1;",
    caughtBy: { search: "walks", check: "contiguity" },
  },
  {
    name: "F1",
    what: "a late accept is stored over a slot that is known chosen",
    file: PHASE_2_STEPS,
    find: "if (p.learner.isChosen(slot))",
    replace: "if (false)",
    caughtBy: { search: "walks", check: "chosenSlotsAreLeft" },
  },
  {
    name: "F2",
    what: "a leader that learns another value than its own for a slot leads on",
    file: LEARN_STEPS,
    find: 'stepDown(p, now, "soon");',
    replace: "p.proposer.remove(proposal);",
    caughtBy: { search: "walks", check: "watermarksTrue" },
  },
  {
    name: "F4",
    what: "a replica leads on after its own acceptor has promised another ballot",
    file: "src/paxos/steps/step-down.ts",
    find: 'out.promise = p.acceptor.promised;\n    if (p.proposer.phase !== "idle")',
    replace: "out.promise = p.acceptor.promised;\n    if (false)",
    also: [
      {
        file: "src/paxos/state.ts",
        find: '=== "leading" && this.acceptor.promised === this.proposer.ballot',
        replace: '=== "leading"',
      },
    ],
    caughtBy: { search: "walks", check: "leaderHoldsBallot" },
  },
  {
    name: "F20",
    what: "`accepted.upTo` is the highest slot accepted, gaps or not",
    file: PHASE_2_STEPS,
    find: "const upTo = p.contiguousAt(m.ballot);",
    replace: "const upTo = m.firstSlot + m.values.length - 1;",
    caughtBy: { search: "walks", check: "persistBeforeSend" },
  },
  {
    name: "F30",
    what: "an acceptor that is behind drops accepts of slots that it is not near",
    file: PHASE_2_STEPS,
    find: "if (p.learner.isChosen(slot))",
    replace: "if (p.learner.isChosen(slot) || slot > p.learner.chosenUpTo + 2)",
    // The `accepted` message must not include them either.
    also: [
      {
        file: PHASE_2_STEPS,
        find: "slots.push(slot);",
        replace:
          "if (p.learner.isChosen(slot) || p.acceptor.votes.get(slot)?.ballot === m.ballot)\n            slots.push(slot);",
      },
    ],
    caughtBy: { search: "walks", check: "progress" },
  },
];
