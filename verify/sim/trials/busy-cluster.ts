// A busy cluster keeps its leader (E1, P7). In a separate world without failures, values are large, and a link, a disk
// or a processor shared by all replicas is slow. The leader must not change, every command must complete, and
// values must not pile up on the link to a slow follower.

import { Random } from "../../../src/base/random.js";
import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import { streamOf } from "../../dice.js";
import type { Recorded } from "../observer/execution-order.js";
import { InvariantBroken } from "../observer/ghost.js";
import { Client } from "../world/client.js";
import { World, type WorldOptions } from "../world/world.js";

const EVERY = 32;
const REPLICAS = 3;
const FORMING_MS = 5000;
/** Together they send more at once than can be transferred within an election timeout. */
const CLIENTS = 16;
const COMMANDS = 2;
const VALUE_BYTES = 400_000;
/** Takes longer to transfer than an election timeout. */
const LONG_BYTES = 12_000_000;
/** With a log of this size, no snapshot is needed. */
const TAIL_BYTES = 64 << 20;
/** Small, because a segment is prepared by a single write of zeros. */
const SEGMENT_BYTES = 1 << 20;
/** For a slow follower: a few values, or a chunk with which it catches up. Without pacing, it is 6 MB or more. */
const MOST_BACKLOG_BYTES = 5_000_000;
/** Far more time than needed: what is not done by then never will be. */
const MOST_MS = 60_000;

/** What is slow, with the range of its speed in bytes per millisecond. */
export const BOTTLENECKS = {
  "one link": [1_500, 10_000],
  links: [6_000, 20_000],
  disks: [4_000, 12_000],
  "one disk": [1_500, 10_000],
  "shared processor": [15_000, 60_000],
  "links, and one long command": [6_000, 20_000],
} as const;

const LONG = "links, and one long command";

export type Bottleneck = keyof typeof BOTTLENECKS;

export async function keepBusy(world: World): Promise<void> {
  const { seed } = world.options;
  const { founders: _, witness: __, ...options } = world.options;
  const random = streamOf(seed, "busy cluster");
  if (!random.decide("hasBusyCluster", 1 / EVERY)) return;
  const names = Object.keys(BOTTLENECKS) as Bottleneck[];
  const bottleneck = random.choose("bottleneck", names);
  world.absorb(await busyCluster({ ...options, seed: random.below(2 ** 32) }, bottleneck));
}

export async function busyCluster(
  options: Omit<WorldOptions, "replicas">,
  bottleneck: Bottleneck,
): Promise<World> {
  const world = new World({
    ...options,
    replicas: REPLICAS,
    requestTimeoutMs: MOST_MS,
    segmentBytes: SEGMENT_BYTES,
    tailBytes: TAIL_BYTES,
  });
  for (const host of world.hosts.values()) host.start();
  const hosts = [...world.hosts.values()];
  await world.run(FORMING_MS, () => hosts.every(({ core }) => core !== null && core.leader !== 0));
  const leading = hosts.find(({ core }) => core?.isLeading === true);
  const leader = leading?.core ?? null;
  if (world.violation !== null || leading === undefined || leader === null) return world;
  const { ballot } = leader;
  slowDown(world, bottleneck, leading.id);
  world.reach(`a busy cluster: ${bottleneck}`);
  const history: Recorded[] = [];
  const clients = Array.from({ length: CLIENTS }, (_, i) => new Client({ world, id: i + 1, history }));
  let backlog = 0;
  const isOver = () => {
    for (const to of world.ids) backlog = Math.max(backlog, world.network.backlogBytes(leading.id, to));
    if (!leader.isLeading || leader.ballot !== ballot) return true;
    for (const [i, client] of clients.entries())
      if (client.isIdle) askNext(world, client, i, history, bottleneck);
    return clients.every((client) => client.isIdle);
  };
  await world.run(world.queue.now + MOST_MS, isOver);
  const done = history.filter(({ outcome }) => outcome.kind === "ok").length;
  if (!leader.isLeading || leader.ballot !== ballot) {
    world.violate(
      new InvariantBroken(`keepsLeader: the leader is lost, ${done} commands are done (${bottleneck})`),
    );
  } else if (done < CLIENTS * COMMANDS) {
    world.violate(
      new InvariantBroken(`keepsLeader: ${done} of ${CLIENTS * COMMANDS} commands are done (${bottleneck})`),
    );
  } else if (bottleneck === "one link" && backlog > MOST_BACKLOG_BYTES) {
    world.violate(new InvariantBroken(`pacesFollowers: ${Math.round(backlog)} bytes wait for a slow link`));
  }
  world.checkAll();
  return world;
}

function askNext(
  world: World,
  client: Client,
  index: number,
  history: readonly Recorded[],
  bottleneck: Bottleneck,
): void {
  const asked = history.filter((operation) => operation.process === index + 1).length;
  if (asked === COMMANDS) return;
  const isLong = bottleneck === LONG && index === 0 && asked === 0;
  const length = isLong ? LONG_BYTES : bottleneck === LONG ? 10 : VALUE_BYTES;
  const value = `${index}.${asked}`.padEnd(length, ".");
  client.ask(world.host(1 + (index % REPLICAS)), { kind: "put", key: `k${index}`, value });
}

/** Never only the leader's disk: in that case another replica should lead. */
function slowDown({ network, hosts, ids, options }: World, bottleneck: Bottleneck, leader: ReplicaId): void {
  const random = new Random(options.seed);
  const [least, most] = BOTTLENECKS[bottleneck];
  const bytesPerMs = least + random.below(most - least);
  const followers = ids.filter((id) => id !== leader);
  const slowest = followers[random.below(followers.length)]!;
  const isOne = bottleneck === "one link" || bottleneck === "one disk";
  if (bottleneck === "shared processor") network.processorBytesPerMs = bytesPerMs;
  for (const id of ids) {
    if (isOne && id !== slowest) continue;
    if (bottleneck === "disks" || bottleneck === "one disk")
      hosts.get(id)!.disk.manners.bytesPerMs = bytesPerMs;
    if (bottleneck !== "links" && bottleneck !== "one link" && bottleneck !== LONG) continue;
    for (const other of ids) {
      if (other === id) continue;
      network.wire(id, other).bytesPerMs = bytesPerMs;
      network.wire(other, id).bytesPerMs = bytesPerMs;
    }
  }
}
