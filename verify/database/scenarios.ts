// The scenarios of the searches `pages` and `database`.
import type { Scenarios } from "../scenario.js";

const OF_BOTH: Scenarios = {
  "changing-members": { fault: ["replace", "resize", "crash"] },
  "witness-and-import": { hasWitness: true, importsFile: true },
  "lost-disks": { discovers: true, fault: ["loseDisk", "blackout", "upgrade"] },
  "lost-commits": { fault: "loseCommit" },
};

export const PAGE_SCENARIOS: Scenarios = {
  ...OF_BOTH,
  "damaged-blocks": {
    fault: "damage",
    damagesPages: true,
    damage: ["flip", "zeros", "misplace"],
    restartsDamaged: false,
    hasWitness: false,
  },
  "full-disks": { fault: ["fill", "refuse"] },
};

export const SQL_SCENARIOS: Scenarios = {
  ...OF_BOTH,
  // A campaign runs each scenario only twice, so a rare situation needs a scenario that all but forces it.
  "changing-members": { fault: "replace", aimsAtLeader: true },
  "removed-leader": { fault: "resize", aimsAtLeader: true },
  "refused-writes": { fault: "refuse", hasWitness: false },
  "commits-in-flight": {
    hasSmallStatements: true,
    delaysCommits: true,
    maxAgeMs: 0,
    hasWitness: false,
    act: ["batch", "stream", "sync", "async"],
  },
  "full-disk-beside-witness": {
    hasWitness: true,
    programHangs: false,
    lastingFault: "a minority's disks stay full",
  },
  "failing-opens": { programHangs: false, lastingFault: "a minority's opens fail" },
  "hung-disk": { programHangs: false, lastingFault: "a minority's disks hang" },
  "slow-disk": { programHangs: false, lastingFault: "a minority's disks stay a hundred times slower" },
  "starved-replica": {
    discovers: true,
    programHangs: false,
    lastingFault: "a minority stays short of CPU",
    inquiryMs: [1200, 3000],
  },
  "slow-commands": {
    programHangs: false,
    lastingFault: "a minority's commands stay slow",
    hasSlowExecution: true,
    hasSmallStatements: true,
  },
  "hung-migrator": { programHangs: true, hang: "a program hangs in exclusively" },
  "hung-transaction": { programHangs: true, hang: "a program hangs in a transaction" },
  "hung-leader": { programHangs: true, hang: "a program hangs with work for lead", staysIdle: true },
  "hung-idle-leader": { programHangs: true, hang: "a leader's program hangs, and holds nothing" },
  "dying-threads": { killsThread: true, maxAgeMs: [100, 1000] },
  "quick-reads": { act: ["queries", "script"], fault: ["cut", "loseCommit", "damage"], hasWitness: false },
  "sync-connections": {
    act: ["sync", "script", "exclusive"],
    hasWitness: false,
    programHangs: false,
    lastingFault: "a migrator's machine stays silent",
  },
  "async-callbacks": { act: ["async", "sync", "exclusive"], hasWitness: false, programHangs: false },
  "async-in-flight": { act: "async", hasSmallStatements: true, delaysCommits: true, maxAgeMs: 0 },
  "port-clients": { usesPorts: true, programHangs: false },
  "port-transactions": {
    usesPorts: true,
    programHangs: false,
    portAct: ["lasting", "stream"],
    streamAct: "writing",
  },
  "slow-rebuilds": { act: ["lasting", "batch"], streamAct: ["rebuild", "single"], pausesInRebuild: true },
  "watch-left-behind": { leavesOneBehind: true, hasWitness: false, watchesBulk: true, act: "script" },
};
