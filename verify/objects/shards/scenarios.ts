// The scenarios of the searches `shard-trials` and `shards`. A full campaign has 30 even seeds, so neither search can
// have more scenarios than that.
//
// The scenarios of `shards` also fix something rare before the trial, such as a full disk during a move.
import type { Scenario, Scenarios } from "../../scenario.js";
import type { LASTING_FAULTS } from "../../world/situations.js";
import { ABORTED_DEPLOY, BAD_MIGRATION, ROLLBACK, TWO_MIGRATIONS, withStory } from "../scenarios.js";

/** Most trials need a cluster that may lose a node. */
const TOLERANT: Scenario = { isCalm: false, copies: 3 };
export const SMALL: Scenario = { ...TOLERANT, nodes: 3, shards: 2 };

function sickWith(lastingFault: (typeof LASTING_FAULTS)[number]): Scenario {
  return { ...TOLERANT, trial: "minorityStaysSick", lastingFault };
}

/** Each trial, in a cluster that suits it. */
const TRIALS = {
  briefAbsence: { ...TOLERANT, trial: "nothingMoves", nodes: 4, replaceAfterMs: 4000 },
  placementGroupDown: { isCalm: false, trial: "placementGroupIsDown" },
  frozenLeader: { ...TOLERANT, trial: "leaderIsFrozen" },
  fullLeader: { ...SMALL, trial: "leaderIsFull" },
  fullFollower: { ...TOLERANT, trial: "followerIsFull" },
  shardDown: { isCalm: false, trial: "shardIsDown" },
  drainWithNodeDown: {
    ...TOLERANT,
    trial: "drainWithNodeDown",
    nodes: 5,
    shards: 6,
    zones: 0,
    replaceAfterMs: 4000,
  },
  abandonedMove: { ...SMALL, trial: "moveIsGivenUp", zones: 0 },
  lostZone: { ...SMALL, trial: "zoneIsLost", zones: 3, zone: "zone 0" },
  allButOneRestart: { ...SMALL, trial: "allButOneRestart" },
  forgottenVolumes: { ...SMALL, trial: "forgetVolumes", nodes: 5 },
  replacedInTurn: { ...SMALL, trial: "replaceInTurn", shards: 4 },
  deletedCopies: { ...SMALL, trial: "copiesAreDeleted" },
  lateReplacement: { ...SMALL, trial: "replacementCompletesLate", nodes: 5 },
  slowCall: { ...SMALL, trial: "slowCallIsAnswered", slowMs: 1500 },
  endlessCall: { ...TOLERANT, trial: "endlessCallCostsOneNode" },
  restartLoop: sickWith("a minority stays in a restart loop"),
  fullMinority: sickWith("a minority's disks stay full"),
  minorityWithoutDescriptors: sickWith("a minority's opens fail"),
  hungMinority: sickWith("a minority's disks hang"),
  slowDisks: sickWith("a minority's disks stay a hundred times slower"),
  thinLinks: sickWith("a minority's links stay thin"),
  wrongClocks: sickWith("a minority's clocks stay wrong"),
  starvedMinority: { ...sickWith("a minority stays short of CPU"), discovers: true },
  slowMinority: sickWith("a minority's commands stay slow"),
} satisfies Scenarios;

const LOST_MAJORITY: Scenario = {
  ...SMALL,
  nodes: 5,
  shards: 4,
  losesAllCopies: false,
  survivorsRestart: true,
};
const LOST_SHARD: Scenario = { isCalm: false, nodes: 4, shards: 4, copies: 1, survivorsRestart: true };
/** Most shards have no copy on the last node with the old Synod, until a drain brings it one. */
const UPGRADE: Scenario = {
  isCalm: false,
  nodes: 4,
  shards: 3,
  copies: 1,
  isUpgraded: true,
  drainsInUpgrade: true,
};
const WRONG_NEWCOMER: Scenario = { ...SMALL, changes: 1, change: "join", hasWrongNewcomer: true };

function eachWith(shared: Scenario, scenarios: Scenarios): Scenarios {
  return Object.fromEntries(Object.entries(scenarios).map(([name, own]) => [name, { ...shared, ...own }]));
}

export const TRIAL_SCENARIOS: Scenarios = {
  ...eachWith({ part: "trial" }, TRIALS),
  deployUnderWatches: { ...SMALL, part: "deploy" },
  lostMajority: { ...LOST_MAJORITY, part: "disaster" },
  lostShard: { ...LOST_SHARD, part: "disaster" },
  upgrade: { ...UPGRADE, part: "upgrade" },
  calmDrain: { part: "changes", isCalm: true, nodes: 4, shards: 4, copies: 3, changes: 1, change: "drain" },
  slowDrain: { ...SMALL, part: "slowDrain", copies: 1 },
  someStoppedNodes: { ...SMALL, part: "stoppedNodes", nodes: 5, shards: 4, shareFound: 0.5 },
  allStoppedNodes: { ...SMALL, part: "stoppedNodes", shareFound: 1 },
  wrongNodeAdded: { ...WRONG_NEWCOMER, part: "changes", discovers: false },
  wrongNodeDiscovers: { ...WRONG_NEWCOMER, part: "changes", discovers: true },
};

const MANY_CHANGES: Scenario = { changes: 4, maxChangeGapMs: 1000 };
const LONG_FAULTS: Scenario = { faults: 5, maxFaultMs: 3000 };
/** An effect that ends on a leader which is cut off runs again on the next one. */
const PARTITIONS: Scenario = { ...LONG_FAULTS, fault: "cut", effectMs: 600 };
const LOSS_IN_MOVE: Scenario = { ...SMALL, changes: 1, change: "drain", losesDataInMove: true };
/** The trial finds as many nodes as the cluster began with. */
const SAME_NODES: Scenario = {
  losesDataInMove: false,
  changes: 1,
  change: "lose",
  loss: "folder",
  shardFault: "blink",
  maxFaultMs: 100,
  isUpgraded: false,
};
/** Little follows the faults. */
const SHORT: Scenario = { hasStory: false, startsFromBackup: false, trial: "placementGroupIsDown" };
const CALM_BACKUP: Scenario = {
  ...SHORT,
  isCalm: true,
  nodes: 3,
  shards: 3,
  changes: 1,
  backsUp: true,
  restoredShards: [2, 5],
};

/** Runs take long, so most of those that are named after a trial also bring about something rare before it. */
export const SHARD_SCENARIOS: Scenarios = eachWith(
  { losesMajority: false },
  {
    briefAbsence: { ...TRIALS.briefAbsence, ...withStory("renameField"), renameMustServe: true },
    placementGroupDown: {
      ...TRIALS.placementGroupDown,
      change: "drain",
      shardFault: "placement",
      aimsAtMove: true,
      savesStopped: true,
    },
    frozenLeader: {
      ...TRIALS.frozenLeader,
      ...MANY_CHANGES,
      ...LONG_FAULTS,
      nodes: 4,
      shards: 6,
      change: "drain",
      fault: "pause",
    },
    fullLeader: { ...TRIALS.fullLeader, shardFaults: 3, shardFault: "full", failingStatement: "COMMIT" },
    fullFollower: {
      ...TRIALS.fullFollower,
      change: "drain",
      shardFaults: 3,
      shardFault: "full",
      aimsAtMove: true,
    },
    shardDown: {
      ...TRIALS.shardDown,
      ...SMALL,
      ...PARTITIONS,
      ...MANY_CHANGES,
      change: "drain",
      hasWrongFounder: true,
    },
    drainWithNodeDown: { ...TRIALS.drainWithNodeDown, ...SAME_NODES, hasStory: false },
    abandonedMove: { ...TRIALS.abandonedMove, ...SAME_NODES, ...withStory("rollBackCrashLoop") },
    lostZone: { ...TRIALS.lostZone, ...SAME_NODES, discovers: true, hasLeaderLease: true },
    allButOneRestart: { ...TRIALS.allButOneRestart, ...withStory("mergeLate"), change: "lose", loss: "disk" },
    forgottenVolumes: {
      ...TRIALS.forgottenVolumes,
      discovers: false,
      ...SAME_NODES,
      hasLeaderLease: false,
      hasStory: false,
      forgetsAtOnce: false,
    },
    replacedInTurn: { ...TRIALS.replacedInTurn, ...ROLLBACK, hasReleases: true },
    deletedCopies: { ...TRIALS.deletedCopies, crashesAfterEffect: true, ...withStory("rollBackTypo") },
    lateReplacement: { ...TRIALS.lateReplacement, ...SAME_NODES },
    slowCall: {
      ...TRIALS.slowCall,
      ...SAME_NODES,
      ...UPGRADE,
      copies: 3,
      shards: 4,
      ...withStory("rollBackCrash"),
    },
    endlessCall: { ...TRIALS.endlessCall, ...LOSS_IN_MOVE },
    restartLoop: { ...TRIALS.restartLoop, crashesAfterEffect: true, ...ABORTED_DEPLOY, hasReleases: true },
    fullMinority: { ...TRIALS.fullMinority, ...LOSS_IN_MOVE, ...BAD_MIGRATION, hasReleases: true },
    thinLinks: { ...TRIALS.thinLinks, ...TWO_MIGRATIONS, hasReleases: true },
    wrongClocks: { ...TRIALS.wrongClocks, ...PARTITIONS, ...SMALL, ...withStory("deleteAndBringBack") },
    lostMajority: {
      ...LOST_MAJORITY,
      losesMajority: true,
      change: "forget",
      forgetsAtOnce: false,
      discovers: false,
    },
    lostShard: { ...LOST_SHARD, ...UPGRADE, losesMajority: true },
    lossyLinks: { ...SMALL, ...SHORT, changes: 1, shardFaults: 3, shardFault: "noise" },
    singleCopies: { ...SMALL, ...SHORT, ...LONG_FAULTS, shards: 3, copies: 1, fault: ["crash", "cut"] },
    tinyWindow: { ...SMALL, ...SHORT, copies: 1, hasTinyWindow: true },
    calmBackup: CALM_BACKUP,
    restoredCluster: { ...CALM_BACKUP, startsFromBackup: true },
    backupUnderFaults: {
      ...SMALL,
      ...LONG_FAULTS,
      backsUp: true,
      restoredShards: 3,
      startsFromBackup: true,
      hasStory: false,
    },
    someStoppedNodes: {
      ...SMALL,
      ...SHORT,
      change: "drain",
      aimsAtMove: true,
      savesStopped: true,
      shareFound: 0.5,
    },
    allStoppedNodes: {
      ...SMALL,
      ...SHORT,
      ...PARTITIONS,
      ...BAD_MIGRATION,
      hasReleases: true,
      savesStopped: true,
      shareFound: 1,
    },
  },
);
