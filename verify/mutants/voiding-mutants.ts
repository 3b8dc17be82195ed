// Wrong readings of the rules by which free slots heal after damage (A8).
import type { Mutant } from "./mutant.js";

const DAMAGE_HOOKS = "src/paxos/extensions/damage/hooks.ts";

export const VOIDING_MUTANTS: readonly Mutant[] = [
  {
    name: "A8 found",
    what: "what is hidden is called void at a ballot at which it may have been voted for",
    file: DAMAGE_HOOKS,
    find: "&& ballot <= acceptor.foundPromise",
    replace: "&& ballot < acceptor.foundPromise",
    also: [
      {
        file: DAMAGE_HOOKS,
        find: "statement.ballot > acceptor.foundPromise",
        replace: "statement.ballot >= acceptor.foundPromise",
      },
    ],
    caughtBy: { search: "walks", scenario: "hidden-ends", check: "voidsOnlyVoid" },
  },
  {
    name: "A8 promised",
    what: "the word of a leader is taken by one that has promised a higher ballot",
    file: "src/paxos/extensions/heartbeats/steps.ts",
    find: "if (m.ballot < p.acceptor.promised) {",
    replace: "if (m.ballot < p.acceptor.promised) {\n        ruleOutByHeartbeat(p, m, out);",
    also: [
      { file: DAMAGE_HOOKS, find: "assert(acceptor.promised === statement.ballot,", replace: "assert(true," },
    ],
    caughtBy: { search: "walks", scenario: "hidden-ends", check: "voidsOnlyVoid" },
  },
  {
    name: "A8 above",
    what: "a leader calls slots empty in which its promises have reported something",
    file: "src/paxos/roles/phase-one.ts",
    find: "let above = this.recoverUpTo;",
    replace: "return this.chosenUpTo;\n        let above = 0;",
    caughtBy: { search: "walks", check: "voidsOnlyVoid" },
  },
  {
    name: "A8 below",
    what: "faults go that are not above what the leader calls empty",
    file: "src/paxos/roles/acceptor.ts",
    find: "if (from <= above)",
    replace: "if (from > above)",
    caughtBy: { search: "walks", scenario: "hidden-ends", check: "persistBeforeSend" },
  },
  {
    name: "A8 unsaid",
    what: "what is found void is not written into the log",
    file: DAMAGE_HOOKS,
    find: 'out.records.push({ kind: "void", from: statement.emptyAbove + 1, ballot: statement.ballot });',
    replace: "",
    caughtBy: { search: "cluster", scenario: "unreadable-log", check: "progress" },
  },
  {
    name: "A8 for ever",
    what: "no leader takes a new ballot for a replica that asks for one",
    file: "src/paxos/extensions/damage/steps.ts",
    find: "if (!isPhase1Quorum(p.membership, covering))",
    replace: "if (covering.length >= 0)",
    caughtBy: { search: "cluster", scenario: "damage-at-rest", check: "progress" },
  },
];
