// Wrong readings of the rules for replicas that ail (E9 to E11).
import type { Mutant } from "./mutant.js";

const HOOKS = "src/paxos/extensions/health/hooks.ts";
const STEPS = "src/paxos/extensions/health/steps.ts";
const TRIAL = { tests: "verify/sim/trials/ailing-member.search.test.ts" };
const IN_CLUSTER = { search: "cluster", scenario: "ailing-member" } as const;

export const HEALTH_MUTANTS: readonly Mutant[] = [
  {
    name: "E9",
    what: "the status counts on every voter that is connected",
    file: HOOKS,
    find: "toleratedBy(membership, ailing));",
    replace: "toleratedBy(membership, []));",
    caughtBy: { ...IN_CLUSTER, check: "statusKeepsPromise" },
  },
  {
    name: "E9 slow",
    what: "a disk counts as sound as long as its writes end",
    file: "src/library/replica/health/disk-watch.ts",
    find: "wasSlow || isLate",
    replace: "this.waitedMs > 5 * electionMs",
    caughtBy: { ...IN_CLUSTER, check: "statusKeepsPromise" },
  },
  {
    name: "E9 recovery",
    what: "a follower's first ailment is never taken back",
    file: "src/paxos/extensions/heartbeats/steps.ts",
    find: "if (m.health !== undefined)",
    replace: "if (m.health !== undefined && !p.health.reports.get(from)?.ailment)",
    caughtBy: { ...IN_CLUSTER, check: "recoversInPlace" },
  },
  {
    name: "E9 witness",
    what: "a witness that gets no values never tries its disk",
    file: "src/library/replica/health/disk-watch.ts",
    find: "if (!isDue || heardUpTo",
    replace: "if (true || heardUpTo",
    caughtBy: TRIAL,
  },
  {
    name: "E10",
    what: "a leader whose disk hangs keeps leading",
    file: STEPS,
    find: "if (reason === undefined)",
    replace: "if (true)",
    caughtBy: { ...IN_CLUSTER, check: "leaderWorks" },
  },
  {
    name: "E10 stall",
    what: "a leader whose disk hangs transfers its leadership, although the other disks hang too",
    file: STEPS,
    find: "soundQuorum(p, now).filter",
    replace: "p.others.filter",
    caughtBy: TRIAL,
  },
  {
    name: "E11",
    what: "a transfer on request goes to a successor that is not ready",
    file: "src/library/replica/leadership/handover.ts",
    find: 'urgency === "whenReady" && ',
    replace: "false && ",
    caughtBy: TRIAL,
  },
];
