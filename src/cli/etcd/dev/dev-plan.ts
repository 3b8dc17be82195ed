// The members of `synod dev`. Replica i (from 0) uses the given ports plus i times the step.
import { join } from "node:path";
import { UsageError } from "../../failures.js";

const HOST = "127.0.0.1";
const MAX_PORT = 65_535;

export interface DevFlags {
  readonly replicas: number;
  readonly clientPort: number;
  readonly peerPort: number;
  /** Difference between the ports of consecutive replicas. */
  readonly portStep: number;
  readonly dataDir: string;
}

export interface DevMember {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** The arguments for `synod serve`. */
  readonly args: readonly string[];
}

/** Throws UsageError. */
export function planDev(flags: DevFlags): DevMember[] {
  const { replicas, clientPort, peerPort, portStep, dataDir } = flags;
  if (replicas < 1) throw new UsageError(`--replicas ${replicas}: a cluster needs at least one member`);
  checkPorts(flags);
  const places = Array.from({ length: replicas }, (_, i) => ({
    name: `replica-${i + 1}`,
    clientUrl: `http://${HOST}:${clientPort + i * portStep}`,
    peerUrl: `http://${HOST}:${peerPort + i * portStep}`,
  }));
  const cluster = places.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
  const clients = places.map(({ name, clientUrl }) => `${name}=${clientUrl}`).join(",");
  const all = ["--initial-cluster", cluster, "--cluster-client-urls", clients];
  return places.map((place) => {
    const own = serveArguments(place, join(dataDir, place.name));
    return { ...place, args: [...own, ...all, "--initial-cluster-token", "synod-dev"] };
  });
}

/** Checks that all ports are valid and different. */
function checkPorts({ replicas, clientPort, peerPort, portStep }: DevFlags): void {
  if (portStep < 1) throw new UsageError(`--port-step ${portStep}: use 1 or more`);
  for (const [flag, port] of [["--client-port", clientPort] as const, ["--peer-port", peerPort] as const]) {
    if (port < 1) throw new UsageError(`${flag} ${port}: a port must be from 1 to ${MAX_PORT}`);
    const last = port + (replicas - 1) * portStep;
    if (last <= MAX_PORT) continue;
    throw new UsageError(
      `${flag} ${port}: member ${replicas} would need port ${last}, but the highest port is ${MAX_PORT}; ` +
        "use a lower port, a smaller --port-step or fewer --replicas",
    );
  }
  const steps = (clientPort - peerPort) / portStep;
  if (!Number.isInteger(steps) || Math.abs(steps) >= replicas) return;
  const shared = Math.max(clientPort, peerPort);
  const client = (shared - clientPort) / portStep + 1;
  const peer = (shared - peerPort) / portStep + 1;
  throw new UsageError(
    `port ${shared} would be both the client port of member ${client} and the peer port of member ${peer}; ` +
      "change --client-port, --peer-port or --port-step",
  );
}

function serveArguments(place: Omit<DevMember, "args">, dataDir: string): string[] {
  return [
    "serve",
    ...["--name", place.name],
    ...["--data-dir", dataDir],
    ...["--listen-client-urls", place.clientUrl],
    ...["--listen-peer-urls", place.peerUrl],
  ];
}
