// Wrong readings of the rules by which a replica finds out that its state differs from the others' (C1).
import type { Mutant } from "./mutant.js";

export const DIGEST_MUTANTS: readonly Mutant[] = [
  {
    name: "F14",
    what: "the leader's digest is taken for that of all others: whoever differs from it is fenced",
    file: "src/paxos/extensions/heartbeats/steps.ts",
    find: "onDigests(p, m.digests, now, out);",
    replace:
      "const told = m.digests.filter((d) => d.replica === from); for (const replica of p.others) onDigests(p, told.map((d) => ({ ...d, replica })), now, out);",
    caughtBy: { search: "cluster", scenario: "rotting-states", check: "fencesTheWrong" },
  },
  {
    name: "F14 two",
    what: "two voices are a majority, of however many",
    file: "src/paxos/extensions/divergence/state.ts",
    find: "const majority = Math.floor(voters.length / 2) + 1;",
    replace: "const majority = 2;",
    caughtBy: { search: "cluster", scenario: "rotting-states", check: "fencesTheWrong" },
  },
  {
    name: "F14 source",
    what: "a replica that is fenced takes the state of anybody",
    file: "src/library/replica/health/divergence.ts",
    find: "const members = this.#fence?.members ?? [];\n        const { replica }",
    replace: "const members = [];\n        const { replica }",
    caughtBy: { search: "cluster", scenario: "rotting-states", check: "asksTheWrong" },
  },
];
