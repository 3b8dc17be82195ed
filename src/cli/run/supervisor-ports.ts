// Gives a supervisor what it needs of this process and its machine.
import { randomUUID } from "node:crypto";
import { hostname } from "node:os";
import type { Clock } from "../../base/clock.js";
import { messageOf } from "../../base/thrown.js";
import type { ReplicatedDatabase } from "../../database/index.js";
import { VOLUME_SIZES } from "../../volume/files/sizes.js";
import type { Observer } from "../../volume/fuse/answers.js";
import { type PeerDatabase, Peers } from "../../volume/ownership/peers.js";
import type { Settings, SupervisorPorts } from "../../volume/ownership/ports.js";
import { connectionTo } from "../../volume/store/database-connection.js";
import { diskOf } from "../../volume/store/disk-space.js";
import { ROOT } from "../../volume/store/records.js";
import type { CallC } from "../daemon/c-library.js";
import { commandPortsOf } from "./command/command-ports.js";
import { CLEANUP_TIMEOUT_MS } from "./command/shell-lines.js";
import type { MachineChecks } from "./machine-checks.js";
import { resolveMountPoint } from "./mount/volume-place.js";
import type { MemberPlan, RunPlan } from "./plan.js";
import type { RelayCheck } from "./relay-check.js";
import type { Reporter } from "./reporter.js";
import { suspensionOf } from "./system/machine-clock.js";
import { canWrite, only } from "./system/path-owners.js";
import { KeptWorkplace } from "./workplace.js";

export interface Machine {
  readonly call: CallC;
  readonly clock: Clock;
  readonly database: ReplicatedDatabase & PeerDatabase;
  readonly relayPort: number;
  readonly relayCheck: RelayCheck;
  readonly reporter: Reporter;
  readonly observer: Observer;
  onMounted(workplace: KeptWorkplace): void;
}

/** What a machine has unless it runs with `--never-own`. */
export interface Application {
  readonly plan: RunPlan;
  readonly checks: MachineChecks;
}

type MemberSetting = "failoverTimeoutMs" | "shutdownTimeoutMs" | "isLone" | "relayPort" | "sizes";

interface ApplicationPorts extends Pick<SupervisorPorts, "commandPorts" | "open" | "report"> {
  readonly settings: Omit<Settings, MemberSetting>;
  readonly problems: MachineChecks["problems"];
}

/** Such a supervisor never begins a term, so it uses no setting of the command. */
const WITHOUT_APPLICATION: ApplicationPorts = {
  settings: {
    neverOwns: true,
    cleanupTimeoutMs: 0,
    healthTimeoutMs: null,
    startTimeoutMs: null,
    hostname: "",
    volumePath: "",
    rootOwner: { uid: 0, gid: 0 },
  },
  problems: () => ({ cannotRun: null, cannotMount: null, stuck: null }),
  commandPorts: [],
  open: () => Promise.reject(new Error("a machine with --never-own mounts nothing")),
  report: () => {},
};

export function portsOf(
  plan: MemberPlan,
  application: Application | null,
  machine: Machine,
): SupervisorPorts {
  const { call, clock, database, relayPort, relayCheck } = machine;
  const ofApplication = application === null ? WITHOUT_APPLICATION : portsOfApplication(application, machine);
  return {
    ...ofApplication,
    settings: {
      ...ofApplication.settings,
      failoverTimeoutMs: plan.failoverTimeoutMs,
      shutdownTimeoutMs: plan.shutdownTimeoutMs,
      isLone: plan.database.discover === undefined,
      relayPort,
      sizes: VOLUME_SIZES,
    },
    clock,
    connection: connectionTo(database),
    peers: new Peers(database),
    runId: randomUUID(),
    disk: diskOf(plan.database.dataDir, clock),
    suspendedMs: suspensionOf(call),
    problems: () => ({ ...ofApplication.problems(), relay: relayCheck.unreachable }),
  };
}

function portsOfApplication({ plan, checks }: Application, machine: Machine): ApplicationPorts {
  const { call, clock, reporter, observer } = machine;
  const { launch, healthTimeoutMs } = plan;
  const { warnRarely: warn, warnOnce } = reporter;
  return {
    settings: {
      neverOwns: false,
      cleanupTimeoutMs: plan.cleanupLine === null ? 0 : CLEANUP_TIMEOUT_MS,
      healthTimeoutMs: plan.healthCheck === null ? null : healthTimeoutMs,
      startTimeoutMs: plan.startTimeoutMs,
      hostname: plan.hostname ?? hostname(),
      volumePath: plan.volume,
      rootOwner: launch.user ?? { uid: process.getuid!(), gid: process.getgid!() },
    },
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
