// Bugs in the vectors of `openDatabase`. Each has a test with its name.
import type { Mutant } from "./mutant.js";

export const VECTOR_MUTANTS: readonly Mutant[] = [
  {
    name: "vectors before the upgrade",
    what: "the schema may use functions that an older replica lacks",
    file: "src/database/replica/sessions/vector-gate.ts",
    find: 'allKnow(this.#context.replica.roster, "vectors")',
    replace: "isVersionKnown(this.#context)",
    caughtBy: { tests: "src/database/vectors.test.ts" },
  },
];
