// Times the requests of one client on several systems in turns, at the leader or at a follower. The members are side by
// side, or a proxy delays everything between them.
import { once } from "node:events";
import { createConnection, createServer, type Server, type Socket } from "node:net";
import { parseArgs } from "node:util";
import { type Launch, RealCluster } from "../test/support/real-cluster.js";
import { connect, put } from "../test/system/cluster/unary.js";
import { runH2load } from "./against/h2load.js";
import type { Load } from "./against/load.js";
import { wholeNumber } from "./arguments.js";
import { withClusters } from "./clusters.js";
import { median } from "./median.js";

/** In each direction. */
const DELAY_MS = 10;
const MINUTES = 30;
/** Every cluster has this key. */
export const KEY = "key";

interface Placement {
  readonly isFar: boolean;
  readonly isAtFollower: boolean;
}

export interface Comparison {
  readonly request: { readonly path: string; readonly message: Uint8Array };
  /** The first one is etcd. */
  readonly systems: readonly (readonly [name: string, launch: Launch])[];
  readonly placements: readonly Placement[];
}

function delay(from: Socket, to: Socket): void {
  from.setNoDelay(true);
  from.on("data", (bytes) => setTimeout(() => to.write(bytes), DELAY_MS));
  // The member at the other end has not started yet, or has stopped.
  from.on("error", () => to.destroy()).on("close", () => setTimeout(() => to.destroy(), DELAY_MS));
}

/** Listens at the peer URL of member `i`, which itself listens at its spare port. */
async function proxyFor(cluster: RealCluster, i: number): Promise<Server> {
  const port = Number(new URL(`http://${cluster.secureEndpoint(i)}`).port);
  const proxy = createServer((near) => {
    const far = createConnection(port, "127.0.0.1");
    delay(near, far);
    delay(far, near);
  });
  await once(proxy.listen(Number(new URL(cluster.peerUrl(i)).port), "127.0.0.1"), "listening");
  return proxy.unref();
}

async function startOn(cluster: RealCluster, { flags = [] }: Launch, isFar: boolean): Promise<void> {
  for (const i of cluster.members.keys()) {
    if (isFar) await proxyFor(cluster, i);
    const listen = isFar ? ["--listen-peer-urls", `http://${cluster.secureEndpoint(i)}`] : [];
    cluster.launch(i, { flags: [...flags, ...listen] });
  }
  await cluster.ready();
  const client = connect(cluster.endpoint(0));
  await put(client, KEY, new Uint8Array(256));
  client.close();
}

async function compare(
  { request, systems }: Comparison,
  { isFar, isAtFollower }: Placement,
  rounds: number,
  seconds: number,
): Promise<void> {
  const clusters: RealCluster[] = [];
  const loads = systems.map((): Load[] => []);
  await withClusters(clusters, MINUTES, async () => {
    for (const [, launch] of systems) {
      clusters.push(await RealCluster.create(3, launch));
      await startOn(clusters.at(-1)!, launch, isFar);
    }
    // Round 0 warms up.
    for (let round = 0; round <= rounds; round += 1) {
      for (const [i, cluster] of clusters.entries()) {
        const load = await runH2load({
          ...request,
          connections: 1,
          streams: 1,
          isSecure: false,
          endpoint: cluster.endpoint(
            ((await cluster.leader()) + Number(isAtFollower)) % cluster.members.length,
          ),
          seconds,
        });
        if (round > 0) loads[i]!.push(load);
      }
    }
  });
  const distance = isFar ? `with ${DELAY_MS} ms from member to member` : "side by side";
  console.log(`at ${isAtFollower ? "a follower" : "the leader"}, ${distance}:`);
  for (const [i, [name]] of systems.entries()) {
    const of = (figure: (load: Load, round: number) => number) => median(loads[i]!.map(figure));
    const ratio = of(({ perSecond }, round) => perSecond / loads[0]![round]!.perSecond);
    const times = `p50 ${of(({ p50 }) => p50).toFixed(2)} ms, p99 ${of(({ p99 }) => p99).toFixed(2)} ms`;
    console.log(
      `  ${name}: ${Math.round(of(({ perSecond }) => perSecond))}/s, ${ratio.toFixed(2)} times etcd, ${times}`,
    );
  }
}

/** Returns the exit status. */
export async function compareAcrossZones(comparison: Comparison, args: string[]): Promise<number> {
  let rounds = 0;
  let seconds = 0;
  try {
    const options = {
      rounds: { type: "string", default: "5" },
      seconds: { type: "string", default: "2" },
    } as const;
    const { values } = parseArgs({ args, options });
    rounds = wholeNumber("rounds", values.rounds, 1);
    seconds = wholeNumber("seconds", values.seconds, 1);
  } catch (error) {
    console.error(`Error: ${(error as Error).message}`);
    return 2;
  }
  for (const placement of comparison.placements) await compare(comparison, placement, rounds, seconds);
  return 0;
}
