// The scenarios of the search `objects`. Each makes a rare situation common, or a planted bug easy to catch.
import type { Scenario, Scenarios } from "../scenario.js";
import { Release } from "./program.js";

const THREE_COPIES: Scenario = { size: 3, hasWitness: false };

/** Messages are sent to carts, which the release in force lacks. */
export const ABORTED_DEPLOY: Scenario = {
  firstRelease: Release.first,
  "deploys withCarts": false,
  "deploys badMigration": false,
  "deploys corrected": false,
  "deploys secondMigration": false,
};

/** It is corrected only after the faults. */
export const BAD_MIGRATION: Scenario = {
  "deploys badMigration": true,
  "deploys secondMigration": false,
  lastReleaseWaits: true,
};

export const TWO_MIGRATIONS: Scenario = {
  "deploys badMigration": false,
  "deploys corrected": false,
  "deploys secondMigration": true,
};

/** Nodes call commands that their leader has just lost. */
export const ROLLBACK: Scenario = {
  ...ABORTED_DEPLOY,
  firstRelease: Release.withCarts,
  rollsBack: true,
  lastReleaseWaits: false,
};

export function withStory(story: string): Scenario {
  return { hasStory: true, story };
}

export const SCENARIOS: Scenarios = {
  abortedDeploy: { ...THREE_COPIES, ...ABORTED_DEPLOY },
  badMigration: BAD_MIGRATION,
  twoMigrations: TWO_MIGRATIONS,
  rollback: { ...ROLLBACK, size: 3, discovers: true, hasWitness: true, hasLeaderLease: true },
  partitions: {
    ...THREE_COPIES,
    faults: 7,
    fault: "cut",
    maxFaultMs: 3000,
    effectMs: 600,
    trial: "none",
    hasStory: false,
  },
  manyAlarms: { ...THREE_COPIES, hasSlowDisk: true, step: "schedule", maxAlarmDelayMs: 600, hasStory: false },
  lateRepeats: {
    firstRelease: Release.withCarts,
    rollsBack: false,
    commitMs: 3000,
    repeatsAmongLast: 100,
    hasStory: false,
  },
  failingRefunds: { refundFails: true },
  slowCall: { ...THREE_COPIES, hasLeaderLease: false, hasStory: false, trial: "slow", slowMs: 1500 },
  endlessCall: { ...THREE_COPIES, hasStory: false, trial: "endless" },
  pausedMachine: {
    ...THREE_COPIES,
    hasLeaderLease: false,
    hasSlowCommand: false,
    hasStory: false,
    trial: "paused",
  },
  slowMinority: {
    ...THREE_COPIES,
    hasStory: false,
    trial: "sick",
    lastingFault: "a minority's commands stay slow",
    hasSlowExecution: true,
  },
  renamedField: { ...THREE_COPIES, ...withStory("renameField"), renameMustServe: true },
  lateMerge: withStory("mergeLate"),
  typo: withStory("rollBackTypo"),
  killerCommand: { ...withStory("rollBackCrash"), killer: ["remind", "pay"] },
  crashLoop: withStory("rollBackCrashLoop"),
  deletedType: withStory("deleteAndBringBack"),
};
