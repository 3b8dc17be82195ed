// Wrong readings of the rules for compaction, and for snapshots that replace a part of the log (A5, L4, L5).
import type { Mutant } from "./mutant.js";

const ACCEPTOR = "src/paxos/roles/acceptor.ts";
const MACHINE = "src/library/replica/snapshots/snapshotted-machine.ts";

export const SNAPSHOT_MUTANTS: readonly Mutant[] = [
  {
    name: "M20",
    what: "an acceptor that has compacted answers for those slots too, with nothing",
    file: ACCEPTOR,
    find: "faulty, chosenUpTo, compactedUpTo }",
    replace: "faulty, chosenUpTo: compactedUpTo > 0 ? 0 : chosenUpTo, compactedUpTo }",
    caughtBy: { search: "walks", check: "promiseTruth" },
  },
  {
    name: "M21",
    what: "files of the log go although no durable state covers what is in them",
    file: "src/library/wal/compaction.ts",
    find: "if (start.spokenUpTo <= this.#wanted)",
    replace: "if (start.segment > 0)",
    caughtBy: { search: "cluster", check: "executedIsShown" },
  },
  {
    name: "M22",
    what: "a snapshot gets its name before it is on disk",
    file: "src/library/replica/snapshots/files.ts",
    find: "await stepped.sync();\n            return first;",
    replace: "return first;",
    also: [
      {
        file: "src/library/replica/snapshots/writer.ts",
        find: "async sync() {",
        replace: "async sync() { return;",
      },
    ],
    caughtBy: { search: "cluster", scenario: "volatile-state", check: "faultyForNothing" },
  },
  {
    name: "M24",
    what: "a start takes an older snapshot than the one that the log begins after",
    file: "src/library/replica/snapshots/files.ts",
    find: "first.slot > newest.slot",
    replace: "first.slot < newest.slot",
    also: [{ file: MACHINE, find: "this.#files.all.at(-2)?.slot ?? 0", replace: "this.#held.slot" }],
    caughtBy: { search: "cluster", scenario: "volatile-state", check: "faultyForNothing" },
  },
  {
    name: "M25",
    what: "an installed snapshot takes away the votes above it",
    file: ACCEPTOR,
    find: "if (slot <= upTo)\n                this.#forget(slot);",
    replace: "this.#forget(slot);",
    caughtBy: { search: "walks", check: "promiseTruth" },
  },
  {
    name: "M26",
    what: "the log is cut to an installed snapshot before its state is durable",
    file: "src/library/replica/snapshots/installing.ts",
    find: 'await space.allocate("the state", () => durable.commit(info.slot, meta));\n    await log.compact(info.slot);',
    replace:
      'await log.compact(info.slot);\n    await space.allocate("the state", () => durable.commit(info.slot, meta));',
    caughtBy: { search: "cluster", scenario: "interrupted-snapshots", check: "faultyForNothing" },
  },
  {
    name: "M27",
    what: "the stored state names a slot that is not in it yet",
    file: "src/server/kv/persistence/record-committer.ts",
    find: "meta: meta.slice(),",
    replace: "meta: meta.slice(), slot: slot + 1,",
    caughtBy: { search: "cluster", check: "watermarksTrue" },
  },
  {
    name: "M28",
    what: "a slot whose last command has no effect does not count as executed",
    file: "src/library/replica/state/executor.ts",
    find: "if (!this.sessions.execute(command))",
    replace:
      "if (!this.sessions.execute(command)) { this.next += 1; this.slotSteps = null; return; }\nif (false)",
    caughtBy: { search: "cluster", check: "values are executed in slot order" },
  },
  {
    name: "M47",
    what: "a compaction takes tombstones with it that a restart still needs",
    file: "src/server/kv/persistence/compactor.ts",
    find: "const isNeeded = isTombstone && main > this.#checkpointBase;",
    replace: "const isNeeded = false;",
    caughtBy: { search: "cluster", check: "keys, or outdated values of some" },
  },
  {
    name: "F2 snapshot",
    what: "a leader goes on after a snapshot over a slot that it proposed",
    file: "src/paxos/extensions/snapshots/steps.ts",
    find: "(slot) => slot <= upTo",
    replace: "() => false",
    caughtBy: { search: "walks", check: "watermarksTrue" },
  },
  {
    name: "F3 snapshot",
    what: "the log keeps its votes below a snapshot that was installed, for a watermark to fix",
    file: "src/library/replica/snapshots/installing.ts",
    find: "await log.compact(info.slot);",
    replace: "",
    also: [
      {
        file: "src/library/wal/open-log.ts",
        find: "index.compact(index.hiddenUpTo(found.appliedUpTo));",
        replace: "",
      },
    ],
    caughtBy: { search: "cluster", scenario: "damage-at-rest", check: "learnsOnlyChosen" },
  },
];
