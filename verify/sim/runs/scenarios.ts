// The scenarios of `cluster` and `leases`. Those that name their faults have at least four kinds, since a run with
// fewer than three does not count.
import type { Scenario, Scenarios } from "../../scenario.js";

/** Nothing but the named faults, and many of them. */
const PLAIN: Scenario = { damagesDisk: false, hasRot: false, changesMembers: false, hasFrequentFaults: true };
const RESTARTS = ["kill", "power loss", "power loss of all", "orderly restart"];
const MILD_FAULTS = ["doubling", "reordering", "connections reset", "transfer of leadership"];
const DAMAGE: Scenario = {
  ...PLAIN,
  damagesDisk: true,
  hasWitness: false,
  hasLongFaults: false,
  fault: RESTARTS,
};
/** All replicas heal, and so go through the probes. */
const PROBES: Scenario = {
  ...PLAIN,
  fault: MILD_FAULTS,
  hasLongFaults: false,
  healsAll: true,
  keepsSlowDisk: false,
};

export const SCENARIOS: Scenarios = {
  "tiny-sizes": { hasTinySizes: true },
  "slow-follower": { hasBusyCluster: true, bottleneck: ["one link", "one disk"] },
  "slow-commands": { hasRush: true, hasSlowExecution: true },
  "lost-forming": { formsInVain: true },
  "flipped-bits": { ...DAMAGE, damage: "damage", damagedFile: "log", isUnreadable: false, flipsBits: true },
  "unreadable-log": { ...DAMAGE, damage: "damage", damagedFile: "log", isUnreadable: true },
  "damaged-votes": { ...DAMAGE, damage: "damage to votes in doubt", damagedFile: "log" },
  "misdirected-writes": { ...DAMAGE, damage: "misdirected or dropped writes" },
  "failing-disks": {
    ...PLAIN,
    hasLongValues: true,
    fault: ["full disk", "error of a write or a sync", "slow disk", "power loss"],
  },
  "torn-writes": {
    ...PLAIN,
    hasLongValues: true,
    fault: [
      "crash before a sync",
      "power loss of all",
      "slow disk",
      "killed before a sync, up again, then the power fails",
    ],
  },
  "interrupted-snapshots": {
    ...PLAIN,
    hasLongValues: true,
    hasLongFaults: true,
    isVolatile: false,
    tailBytes: 8 << 10,
    fault: ["crash as a snapshot is installed", "one replica cut off", "kill", "power loss"],
  },
  "volatile-state": {
    ...DAMAGE,
    isVolatile: true,
    hasLongValues: true,
    damage: "damage",
    damagedFile: "snapshot",
  },
  "late-messages": {
    ...PLAIN,
    hasLongFaults: true,
    fault: ["late messages", "one kind of message dropped", "pause", "one replica cut off"],
  },
  "deposed-leaders": {
    ...PLAIN,
    hasLongFaults: true,
    fault: ["leader cut off, found out at once", "pause", "transfer of leadership", "doubling"],
  },
  compactions: {
    ...PLAIN,
    fault: ["compaction of revisions", "doubling", "reordering", "connections reset"],
  },
  "rotting-states": { hasRot: true, damagesDisk: false, hasWitness: false },
  "changing-members": {
    ...PLAIN,
    changesMembers: true,
    fault: MILD_FAULTS,
    memberChange: ["a member is added", "a member is replaced", "a member is removed"],
  },
  "double-replacements": {
    ...PLAIN,
    changesMembers: true,
    fault: MILD_FAULTS,
    memberChange: "a member is replaced",
    replacesTwice: true,
  },
  "ailing-member": { ...PLAIN, fault: MILD_FAULTS, hasAilingMember: true },
  "far-voter": { ...PLAIN, fault: MILD_FAULTS, hasFarVoter: true },
  "failed-replacement": { ...PROBES, hasWitness: true, repair: "replace twice" },
  "partial-cuts": { ...PROBES, hasWitness: false, cutsPartly: true },
  "damage-at-rest": { ...PROBES, hasWitness: false, hidesEnd: true, damagesRecords: true },
  "losses-beside-witness": {
    ...PROBES,
    hasWitness: true,
    membersWithWitness: 3,
    repair: "replace a new voter",
  },
};
