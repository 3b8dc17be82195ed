// The scenarios of the search `server`.
import type { Scenario, Scenarios } from "../scenario.js";

const DISCOVERED: Scenario = { discovers: true, size: 3, replacesAbsent: false };
/** Only one machine still has data, and there are enough empty ones to form a new cluster. */
const OUTNUMBERED: Scenario = { ...DISCOVERED, isReckless: true, loss: "pause", outnumbersSurvivor: true };

export const SCENARIOS: Scenarios = {
  "survivor-is-down": { ...OUTNUMBERED, isSurvivorDown: true },
  "survivor-disappears": { ...OUTNUMBERED, isSurvivorDown: false },
  "faults-while-forming": {
    ...DISCOVERED,
    isReckless: true,
    hasSlowDisk: true,
    lossesAtPledge: 3,
    loss: ["restart", "moveAll", "wipe"],
  },
  "addresses-change-hands": { ...DISCOVERED, hasSpareMachines: true, dns: "true", loss: ["moveAll", "wipe"] },
  "members-cut-off": {
    size: 3,
    discovers: false,
    hasBackups: true,
    troubles: 4,
    trouble: ["isolate", "lag"],
    loss: "partition",
    call: ["put", "readWithMaxAge"],
    hasQuota: false,
  },
  "forked-history": {
    size: 1,
    hasWitness: false,
    writesBetweenSnapshots: [2, 5],
    writesAfterRollback: 40,
    restartsAfterRollback: true,
  },
  "quota-and-retention": { hasQuota: true, hasRetention: true, isReckless: false },
  "strangers-at-restarts": {
    ...DISCOVERED,
    hasUsers: true,
    isReckless: false,
    replacesAll: true,
    loss: ["restart", "wipe"],
  },
  "changing-rights": {
    hasUsers: true,
    hasUserLimits: false,
    hasQuota: false,
    discovers: false,
    call: ["put", "holdLease", "changeRights"],
  },
  "orderly-replacement": {
    ...DISCOVERED,
    size: [1, 2],
    isReckless: false,
    replacesAll: true,
  },
  "starved-member": {
    ...DISCOVERED,
    isReckless: false,
    hasQuota: false,
    lastingFault: "a minority stays short of CPU",
  },
  "slow-commands": {
    size: 3,
    isReckless: false,
    hasQuota: false,
    lastingFault: "a minority's commands stay slow",
    hasSlowExecution: true,
  },
  "rolling-replacement": { ...DISCOVERED, isReckless: false, replacesAll: true },
};
