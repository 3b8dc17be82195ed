// Planted bugs in commands that are executed in steps.
import type { Mutant } from "./mutant.js";

const EXECUTOR = "src/library/replica/state/executor.ts";
const MACHINE = "src/server/kv/machine.ts";

/** The assertions that would stop the replica first. */
const UNCHECKED = [
  { file: EXECUTOR, find: 'assert(!this.isInSlot, "the state is not saved within a slot");', replace: "" },
  {
    file: MACHINE,
    find: 'assert(!this.#isInCommand, "nothing is committed within a command");',
    replace: "",
  },
];

export const STEP_MUTANTS: readonly Mutant[] = [
  {
    name: "steps read",
    what: "a read between two steps sees what the command has done so far",
    file: "src/server/kv/reads/range.ts",
    find: "request.revision : store.revision",
    replace: "request.revision : store.readRevision",
    caughtBy: { search: "cluster", scenario: "tiny-sizes", check: "wholeChanges" },
  },
  {
    name: "steps committed",
    what: "the state is committed while a slot is only partly executed",
    file: "src/library/replica/state/committer.ts",
    find: "// It is called again when the slot has ended.\n        if (executor.isInSlot)",
    replace: "if (false)",
    also: UNCHECKED,
    caughtBy: { search: "cluster", scenario: "tiny-sizes", check: "no record is newer than its commit" },
  },
];
