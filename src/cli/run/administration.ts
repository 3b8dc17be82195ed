// The admin port and the metrics port of a supervisor. Unlike those of a database, they are served in the supervisor's
// thread, so one that is stuck fails its probes.
import { scrape } from "../../library/admin/admin-options.js";
import type { Administered } from "../../library/admin/administered.js";
import { Refusal } from "../../library/admin/commands.js";
import { listenForAdmin } from "../../library/admin/listener.js";
import { removeInOrder, setCommandStopped } from "../../volume/ownership/orders.js";
import type { PeerDatabase } from "../../volume/ownership/peers.js";
import type { SupervisorPorts } from "../../volume/ownership/ports.js";
import type { Supervisor } from "../../volume/ownership/supervisor.js";
import { askBriefly, OrderFailed, switchOver } from "../../volume/ownership/switchover.js";
import { listenForMonitors } from "../daemon/monitor-port.js";
import type { Daemon } from "../daemon/replica/run-daemon.js";
import type { AllSettings } from "../daemon/settings.js";
import { listenHost } from "../daemon/urls.js";
import type { MemberPlan } from "./plan.js";

export interface Supervised {
  readonly database: Administered["control"] & PeerDatabase;
  /** These two are null until the replica is ready. */
  ports: SupervisorPorts | null;
  supervisor: Supervisor | null;
  isStopping: boolean;
}

/** The ports stay open until the process exits. */
export async function openAdminPorts(
  supervised: Supervised,
  { admin, metricsUrl }: MemberPlan,
  settings: AllSettings,
  daemon: Daemon,
): Promise<void> {
  const administered = administeredOf(supervised, daemon);
  if (metricsUrl !== undefined)
    await listenForMonitors(administered, metricsUrl, daemon.clients?.credentials);
  if (admin === null) return;
  const { url, token: authToken } = admin;
  const tls = url.isSecure
    ? { cert: settings.get("cert-file")!.text, key: settings.get("key-file")!.text }
    : undefined;
  await listenForAdmin(
    { host: listenHost(url), port: url.port, authToken, tls },
    administered,
    () => supervised.isStopping,
  );
}

function administeredOf(supervised: Supervised, { logger, metrics }: Daemon): Administered {
  const { database } = supervised;
  const survey: Administered["agent"]["survey"] = async () => {
    const { ports } = supervised;
    const asked = new Map(
      database.members().map(({ id }) => [id, ports && askBriefly(ports, id, { kind: "report" })]),
    );
    // Both kinds of report are awaited side by side.
    const [members] = await Promise.all([database.agent.survey(), ...asked.values()]);
    return Promise.all(
      members.map(async (member) => ({ ...member, command: (await asked.get(member.id)) ?? null })),
    );
  };
  const order = async <T>(give: (ports: SupervisorPorts) => Promise<T>): Promise<T> => {
    if (supervised.ports === null) throw new Refusal(503, "this replica is not ready: ask another one");
    return give(supervised.ports).catch((error: unknown) => {
      throw error instanceof OrderFailed ? new Refusal(409, error.message) : error;
    });
  };
  return {
    control: database,
    agent: { ...database.agent, survey },
    logger,
    isStopping: () => supervised.isStopping,
    metrics: () => scrape(metrics),
    volume: {
      againstServing: () => supervised.supervisor?.judgement.againstServing ?? [],
      switchOver: (member) => order((ports) => switchOver(ports, member)),
      setCommandStopped: (isStopped) => order((ports) => setCommandStopped(ports, isStopped)),
      // A replica that is not ready may be so for lack of this very removal.
      removeInOrder: (member, remove) =>
        supervised.ports === null ? remove() : removeInOrder(supervised.ports, member, remove),
    },
  };
}
