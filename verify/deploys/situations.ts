// What a campaign of `npm run sim -- deploys` must reach.
import { RESTORE_SITUATIONS } from "../world/situations.js";

export const SITUATIONS = [
  ...RESTORE_SITUATIONS,
  "an edited command is deployed after an orderly stop",
  "an edited command is deployed after a kill",
  "an edited command is deployed under load",
  "a replica that is behind starts with an edited command",
  "a release is rolled back",
  "a replica copies the state after its replay has differed",
  "the replays of all replicas differ, and the previous release brings the past back",
  "the replays of all replicas differ, and the operator keeps one",
  "no majority agrees, and the operator keeps one state",
  "the replica that was to be kept dies, and the operator names another",
  "one clock is wrong, and a fault names its replica",
  "a replica starts with a wrong clock",
  "the cluster's time is wrong, and the operator resets it",
] as const;

export type Situation = (typeof SITUATIONS)[number];
