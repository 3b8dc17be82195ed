// The search `volume`: a program works on the files of a volume, while the machines of its database suffer all their
// faults. In some runs supervisors choose the owner, and in the others the machines take the volume at any moment.
import type { Search } from "../search/search.js";
import { importFiles } from "./backups.js";
import { VOLUME_SITUATIONS } from "./situations.js";
import { type Backup, Stage } from "./stage.js";
import { SupervisedRun } from "./supervised-run.js";
import { TakeoverRun } from "./takeovers.js";

export const search: Search = {
  situations: VOLUME_SITUATIONS,
  scenarios: {
    takeovers: { isSupervised: false },
    supervisors: { isSupervised: true },
    "lost-commits": { isSupervised: false, fault: "loseCommit" },
    "stuck-owners": { isSupervised: true, aimsAtOwner: true, ownerFault: ["stall", "cut", "killTwice"] },
    containers: { isSupervised: true, hasCleanup: true, aimsAtOwner: true, ownerFault: ["stall", "cut"] },
    upgrades: { isSupervised: true, isUpgraded: true },
    "bad-link": { isSupervised: true, lastTrial: "badLink", failoverTimeoutMs: 5000 },
    switchover: { isSupervised: true, lastTrial: "switchover" },
    "stop-all": { isSupervised: true, lastTrial: "stopAll" },
    "late-signal": { isSupervised: true, lastTrial: "stopAll", isOneSignalLate: true },
    restores: { isSupervised: true, takesBackup: true },
    "broken-release": { isSupervised: true, lastTrial: "release" },
    death: { isSupervised: true, lastTrial: "death" },
    "ailing-machine": { isSupervised: true, lastTrial: "ailing" },
    flaws: { isSupervised: true, hasFlaws: true },
    "unfit-owner": { isSupervised: true, lastTrial: "unfitOwner" },
    "unfit-standby": { isSupervised: true, lastTrial: "unfitStandby" },
    "all-unfit": { isSupervised: true, lastTrial: "allUnfit" },
    "sick-machine": {
      isSupervised: true,
      lastTrial: "sickMachine",
      hasHealthCheck: true,
      sickness: "hangsLater",
    },
    "never-recovers": {
      isSupervised: true,
      lastTrial: "sickMachine",
      hasHealthCheck: true,
      sickness: "neverReady",
    },
    "sick-again": {
      isSupervised: true,
      lastTrial: "sickAgain",
      hasHealthCheck: true,
      hasStartTimeout: false,
    },
    "flawed-starts": { isSupervised: true, lastTrial: "flawedStarts", hasStartTimeout: true },
    "late-failure": { isSupervised: true, lastTrial: "flawedStarts", ownersFlaw: "endsBeforeReady" },
    "flawed-then-unfit": { isSupervised: true, lastTrial: "flawedThenUnfit" },
    "long-recovery": { isSupervised: true, lastTrial: "longRecovery", hasHealthCheck: true },
    harmless: { isSupervised: true, lastTrial: "harmless" },
    "taken-port": { isSupervised: true, lastTrial: "takenPort", sharesPort: false },
    "shared-port": { isSupervised: true, lastTrial: "takenPort", sharesPort: true },
    "hung-engine": { isSupervised: true, lastTrial: "hungEngine", hasCleanup: true },
    imports: { isSupervised: true, isImported: true, mistypesAfterImport: true },
    "slow-start": { isSupervised: true, lastTrial: "slowStart", hasHealthCheck: true },
    unkillable: { isSupervised: true, lastTrial: "unkillable" },
    mistyped: { isSupervised: true, lastTrial: "mistype" },
    "moved-link": { isSupervised: true, lastTrial: "move" },
    stopped: { isSupervised: true, lastTrial: "stop", takesBackup: true },
    removal: { isSupervised: true, lastTrial: "remove" },
    "never-own": { isSupervised: true, lastTrial: "neverOwner", hasNeverOwner: true },
    "never-own-successor": { isSupervised: true, lastTrial: "namedNeverOwner" },
    "never-own-leader": { isSupervised: true, lastTrial: "leadingNeverOwner" },
    "one-candidate": { isSupervised: true, lastTrial: "oneCandidate" },
    "thin-restart": { isSupervised: true, lastTrial: "thinRestart" },
    "thin-lag": { isSupervised: true, lastTrial: "thinLag" },
    "thin-copy": { isSupervised: true, lastTrial: "thinCopy" },
    "thin-upload": { isSupervised: true, lastTrial: "thinUpload", isOwnerThin: true, hasHealthCheck: true },
    "thin-onset": { isSupervised: true, lastTrial: "thinOnset" },
    "thin-stuck": { isSupervised: true, lastTrial: "thinStuck" },
    "thin-loss": { isSupervised: true, lastTrial: "thinLoss" },
    "thin-cut": { isSupervised: true, lastTrial: "thinCut", lagsAtCut: true },
    "thin-swap": { isSupervised: true, lastTrial: "thinSwap" },
  },
  fullCampaign: 200,
  async run(seed) {
    const first = new Stage(seed);
    const isImported = first.isSupervised && first.dice.decide("isImported", 0.15);
    const stage = isImported ? new Stage(seed, await importOn(first), " after the import") : first;
    const { world, faults, survival, isSupervised } = stage;
    const run = isSupervised ? new SupervisedRun(stage, { isImported }) : new TakeoverRun(stage);
    await world.run(
      () => run.all(),
      () => faults.whileForming(),
    );
    survival.check();
    if (run instanceof SupervisedRun && run.backup !== null) {
      const restored = new Stage(seed, run.backup, " after the restore");
      const next = new SupervisedRun(restored);
      await restored.world.run(
        () => next.afterRestore(),
        () => restored.faults.whileForming(),
      );
      restored.survival.check();
      for (const situation of restored.reached) stage.reached.add(situation);
    }
    return { failure: null, reached: stage.reached };
  },
};

async function importOn(stage: Stage): Promise<Backup> {
  let backup!: Backup;
  await stage.world.run(
    async () => {
      backup = await importFiles(stage);
    },
    async () => {},
  );
  return backup;
}
