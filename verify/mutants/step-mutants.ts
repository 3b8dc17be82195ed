// Planted bugs in slots and commands that are executed in steps.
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
  {
    name: "steps none",
    what: "a slot of many short commands is executed without a pause",
    file: EXECUTOR,
    find: "stepAt >= sliceAt + SLICE_MS",
    replace: "false",
    caughtBy: { search: "cluster", scenario: "slow-commands", check: "keepsLeader" },
  },
  {
    name: "steps replied",
    what: "a caller gets its reply before the slot has ended",
    file: EXECUTOR,
    find: "this.#slotLimit.add(commandMs);",
    replace: "this.#slotLimit.add(commandMs); this.#sendReplies(stepAt);",
    caughtBy: { search: "cluster", scenario: "slow-commands", check: "repliesAfterSlot" },
  },
  {
    name: "steps snapshot",
    what: "a snapshot lacks the commands that a slot has executed so far",
    file: "src/library/replica/snapshots/state-transfer.ts",
    find: "executor.begunUpTo",
    replace: "executor.appliedUpTo",
    caughtBy: { search: "cluster", scenario: "slow-commands", check: "snapshotIsCurrent" },
  },
  {
    name: "steps long slots",
    what: "the leader fills its slots although commands have been slow",
    file: "src/paxos/steps/phase-2.ts",
    find: ", p.flowControl.slotLimit",
    replace: "",
    caughtBy: { search: "cluster", scenario: "slow-commands", check: "shortSlots" },
  },
];
