// Wrong readings of the rules that the grids test, each with a combination that must reveal it.
import type { Bug } from "../mutants/mutant.js";

interface PlantedBug extends Bug {
  /** As an argument for `npm run sim -- grid --replay`. */
  readonly shownBy: string;
}

const PHASE_ONE = "src/paxos/roles/phase-one.ts";

export const PLANTED_BUGS: readonly PlantedBug[] = [
  {
    name: "no-op for a damaged slot",
    what: "a damaged record counts as if nothing had been accepted there, so that a no-op takes its place",
    file: PHASE_ONE,
    find: "for (const range of report.faulty) {\n            if (slot < range.from",
    replace: "for (const range of []) {\n            if (slot < range.from",
    shownBy: "log/273",
  },
  {
    name: "F22",
    what: "where a record is damaged another's vote is not enough, though it cannot be lower",
    file: PHASE_ONE,
    find: "if (range.ballot === 0)\n                return false;\n            const vote",
    replace: "return false;\n            const vote",
    shownBy: "log-votes/17",
  },
  {
    name: "silent loss",
    what: "nobody says which slots are lost",
    file: "src/paxos/extensions/damage/lost-slot-steps.ts",
    find: "slots.push(slot);",
    replace: "",
    shownBy: "log/4095",
  },
  {
    name: "older state shown",
    what: "a replica whose log has lost a slot shows the state of an earlier time than it has shown before",
    file: "src/library/replica/startup/open-directory.ts",
    find: "rebuildUpTo: wal.syncedChosenUpTo,",
    replace: "rebuildUpTo: recovered.compactedUpTo,",
    shownBy: "log/546",
  },
  {
    name: "no offer",
    what: "a replica whose snapshot is damaged is offered no other",
    file: "src/library/replica/snapshots/state-transfer.ts",
    find: "this.#sender.offer(to);",
    replace: "",
    shownBy: "snapshots/1",
  },
  {
    name: "one source",
    what: "what the first replica does not have is requested from no other",
    file: "src/paxos/roles/catch-up.ts",
    find: "askedLast === 0 ? peer === source : peer > askedLast",
    replace: "peer === peers[0]",
    shownBy: "snapshots/17",
  },
  {
    name: "frames unchecked",
    what: "the checksums of frames are not compared with what is in them",
    file: "src/library/replica/snapshots/format.ts",
    find: "if (!isIntactFrame(frame.raw, this.frames))\n            return null;",
    replace: "",
    shownBy: "snapshots/4",
  },
  {
    name: "newest only",
    what: "a replica whose newest snapshot is damaged does not use the one before",
    file: "src/library/replica/snapshots/snapshotted-machine.ts",
    find: "info !== null; info = files.newest)",
    replace: "info !== null; info = null)",
    shownBy: "snapshots-newer/0",
  },
];
