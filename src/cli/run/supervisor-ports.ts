// Gives a supervisor what it needs of this process and its machine.
import { randomUUID } from "node:crypto";
import { hostname } from "node:os";
import type { Clock } from "../../base/clock.js";
import { messageOf } from "../../base/thrown.js";
import type { ReplicatedDatabase } from "../../database/index.js";
import { VOLUME_SIZES } from "../../volume/files/sizes.js";
import type { Observer } from "../../volume/fuse/answers.js";
import { type PeerDatabase, Peers } from "../../volume/ownership/peers.js";
import type { SupervisorPorts } from "../../volume/ownership/ports.js";
import { connectionTo } from "../../volume/store/database-connection.js";
import { diskOf } from "../../volume/store/disk-space.js";
import { ROOT } from "../../volume/store/records.js";
import type { CallC } from "../daemon/c-library.js";
import { commandPortsOf } from "./command/command-ports.js";
import { CLEANUP_TIMEOUT_MS } from "./command/shell-lines.js";
import type { MachineChecks } from "./machine-checks.js";
import { resolveMountPoint } from "./mount/volume-place.js";
import type { RunPlan } from "./plan.js";
import type { Reporter } from "./reporter.js";
import { suspensionOf } from "./system/machine-clock.js";
import { canWrite, only } from "./system/path-owners.js";
import { KeptWorkplace } from "./workplace.js";

export interface Machine {
  readonly call: CallC;
  readonly clock: Clock;
  readonly database: ReplicatedDatabase & PeerDatabase;
  readonly relayPort: number;
  readonly reporter: Reporter;
  readonly checks: MachineChecks;
  readonly observer: Observer;
  onMounted(workplace: KeptWorkplace): void;
}

export function portsOf(plan: RunPlan, machine: Machine): SupervisorPorts {
  const { call, clock, database, relayPort, reporter, checks, observer } = machine;
  const { launch, failoverTimeoutMs, shutdownTimeoutMs, healthTimeoutMs } = plan;
  const { warnRarely: warn, warnOnce } = reporter;
  return {
    settings: {
      failoverTimeoutMs,
      shutdownTimeoutMs,
      cleanupTimeoutMs: plan.cleanupLine === null ? 0 : CLEANUP_TIMEOUT_MS,
      healthTimeoutMs: plan.healthCheck === null ? null : healthTimeoutMs,
      startTimeoutMs: plan.startTimeoutMs,
      hostname: plan.hostname ?? hostname(),
      volumePath: plan.volume,
      isLone: plan.database.discover === undefined,
      relayPort,
      rootOwner: launch.user ?? { uid: process.getuid!(), gid: process.getgid!() },
      sizes: VOLUME_SIZES,
    },
    clock,
    connection: connectionTo(database),
    peers: new Peers(database),
    runId: randomUUID(),
    disk: diskOf(plan.database.dataDir, clock),
    suspendedMs: suspensionOf(call),
    problems: checks.problems,
    commandPorts: commandPortsOf(plan.forwards),
    async open(files, recorded, giveUp) {
      await checks.cleaning;
      reporter.checkHiddenFiles();
      const root = await files.contents.attributes(ROOT);
      if (launch.user && !canWrite(root, only(launch.user)))
        warn(
          `${plan.volume} belongs to user ${root.uid}, so the command cannot create files there as user ${launch.user.uid}: ` +
            "give that user the same id on every machine. If it has, run chown -R in the mounted volume",
        );
      const name = plan.hostname ?? recorded.hostname;
      if (name === null)
        warnOnce(
          "this volume is from release 0.8.0, and has not recorded a host name, so the command has another one on each machine: give every supervisor --hostname, with the name that its files expect",
        );
      const options = {
        ...plan,
        hostname: name,
        call,
        clock,
        observer,
        warn,
        warnOnce,
        onStuck: checks.noteStuck,
      };
      const workplace = new KeptWorkplace(options, resolveMountPoint(plan), files, giveUp);
      checks.cannotMount = null;
      machine.onMounted(workplace);
      return workplace;
    },
    report(event) {
      if (event.kind === "mountFailed") checks.cannotMount = messageOf(event.cause);
      // Every start follows a cleanup that has succeeded. After giving up, nobody knows how the last one has gone.
      if (event.kind === "started") checks.isCleanupOwed = false;
      if (event.kind === "leftBehind" || event.kind === "gaveUp") checks.isCleanupOwed = true;
      reporter.onEvent(event);
    },
  };
}
