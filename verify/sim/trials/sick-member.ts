// One sick member never keeps a healthy majority from serving (R6). In a separate world, one member crashes in a loop,
// is cut off or paused again and again, or has a slow disk. The others get some time to draw their conclusions. After
// that, they must answer nearly all requests promptly, and leadership must not keep returning to it.

import type { Random } from "../../../src/base/random.js";
import { keptMs } from "../../../src/paxos/terms/lease-terms.js";
import { streamOf } from "../../dice.js";
import type { Recorded } from "../observer/execution-order.js";
import { InvariantBroken } from "../observer/ghost.js";
import { Client } from "../world/client.js";
import type { Host } from "../world/host.js";
import { World, type WorldOptions } from "../world/world.js";

const EVERY = 8;
const SETUP_MS = 10_000;
const DRIFT = 0.1;
/** The time to draw conclusions: this, and a few leases. */
const GRACE_MS = 10_000;
const GRACE_LEASES = 3;
const JUDGED_MS = 20_000;
const ASK_MS = 230;
/** A silence of up to T is no failure yet, so a request may have to wait for that long. */
const PROMPT_MS = 700;
const LEAST_SHARE = 0.8;
/** How often leadership may move to the sick member in that time: its wait doubles from 6 s on (E7). */
const MOST_RETURNS = 2;

/** Makes `host` fail for about `ms`, and returns what ends that. */
type Attack = (world: World, host: Host, ms: number) => () => void;

const crash: Attack = (_world, host) => {
  host.kill();
  return () => host.start();
};

const pause: Attack = (_world, host) => {
  host.pause();
  return () => host.resume();
};

const closeLinks: Attack = ({ network, ids }, { id }) => {
  const others = ids.filter((other) => other !== id);
  for (const other of others) network.cut(id, other);
  return () => {
    for (const other of others) network.heal(id, other);
  };
};

const silenceLinks: Attack = (world, { id }) => {
  const { network, ids } = world;
  for (const other of ids.filter((one) => one !== id))
    network.wire(id, other).blocked = network.wire(other, id).blocked = true;
  network.changed();
  return () => world.healNetwork();
};

const slowDisk: Attack = (_world, { disk }, ms) => {
  disk.manners.slowness = ms;
  return () => disk.heal();
};

const ATTACKS = {
  "crashes in a loop": crash,
  "is paused again and again": pause,
  "has links that close": closeLinks,
  "has links that fall silent": silenceLinks,
  "has a slow disk": slowDisk,
} as const;

const SICKNESSES = Object.keys(ATTACKS) as (keyof typeof ATTACKS)[];

export interface Case {
  readonly sickness: keyof typeof ATTACKS;
  /** How long each attack lasts, and the time between two. */
  readonly downMs: number;
  readonly upMs: number;
  readonly replicas: number;
  /** Whether the last replica is a witness. */
  readonly hasWitness: boolean;
  /** 0: no leader lease. */
  readonly leaseMs: number;
  /** What the sick member is at first. A preferred leader has the highest priority. */
  readonly role: "leader" | "preferred leader" | "follower";
}

export function drawCase(random: Random): Case {
  const oneOf = <T>(choices: readonly T[]): T => choices[random.below(choices.length)]!;
  const between = (least: number, most: number) => Math.round(least * (most / least) ** random.next());
  const leaseMs = oneOf([0, 0, 500, 1500, 3000, 3000]);
  // The worst member is back just before the others could do without it.
  const isTimed = leaseMs > 0 && random.next() < 0.5;
  return {
    sickness: oneOf(SICKNESSES),
    downMs: isTimed ? between(0.6 * leaseMs, leaseMs) : between(100, 5000),
    upMs: between(100, 6000),
    replicas: oneOf([3, 3, 3, 5]),
    hasWitness: random.next() < 0.3,
    leaseMs,
    role: oneOf(["leader", "leader", "preferred leader", "preferred leader", "follower"] as const),
  };
}

export async function outlastSickness(world: World): Promise<void> {
  const { founders: _, witness: __, ...options } = world.options;
  const random = streamOf(options.seed, "sick member");
  if (!random.decide("hasSickMember", 1 / EVERY)) return;
  world.absorb(await sickMember({ ...options, seed: random.below(2 ** 32) }, drawCase(random)));
}

export async function sickMember(options: Omit<WorldOptions, "replicas">, drawn: Case): Promise<World> {
  const { leaseMs } = drawn;
  const { world, sick } = await setUp(options, drawn);
  if (sick === null) return world;
  world.reach(`a member ${drawn.sickness}`);
  attackForever(world, sick, drawn);
  const healthy = [...world.hosts.values()].filter((host) => host !== sick && !host.isWitness);
  await askFor(world, healthy, GRACE_MS + GRACE_LEASES * keptMs({ ms: leaseMs, drift: DRIFT }));
  const returns = countReturns(healthy[0]!, sick);
  const judged = await askFor(world, healthy, JUDGED_MS);
  await world.run(world.queue.now + PROMPT_MS);
  const prompt = judged.filter((one) => one.outcome.kind === "ok" && one.return - one.call <= PROMPT_MS);
  const fail = (text: string) =>
    world.violate(
      new InvariantBroken(`majorityServes: ${text}; ${sick.id} is sick: ${JSON.stringify(drawn)}`),
    );
  if (prompt.length < LEAST_SHARE * judged.length)
    fail(`${prompt.length} of ${judged.length} requests are answered within ${PROMPT_MS} ms`);
  if (returns() > MOST_RETURNS) fail(`leadership returns to the sick member ${returns()} times`);
  world.checkAll();
  return world;
}

/** Forms a cluster. `sick` is the member that is to fall sick; null, with a violation, if none can be chosen. */
export async function setUp(
  options: Omit<WorldOptions, "replicas">,
  drawn: Pick<Case, "replicas" | "hasWitness" | "leaseMs" | "role">,
): Promise<{ readonly world: World; readonly sick: Host | null }> {
  const { replicas, hasWitness } = drawn;
  const witness = hasWitness ? replicas : undefined;
  const world = new World({ ...options, replicas, witness, keepsPast: false, isUpgraded: false });
  const sick = await formCluster(world, drawn);
  if (sick === null)
    world.violate(new InvariantBroken(`progress: no cluster is set up for ${JSON.stringify(drawn)}`));
  return { world, sick };
}

/** Returns the member that is to fall sick; null if the cluster does not get that far. */
export async function formCluster(
  world: World,
  { leaseMs, role }: Pick<Case, "leaseMs" | "role">,
): Promise<Host | null> {
  const hosts = [...world.hosts.values()];
  for (const host of hosts) host.start();
  await world.run(SETUP_MS, () => hosts.every(({ core }) => core !== null && core.leader !== 0));
  // The leader first raises the protocol version to one with leases and priorities.
  await world.run(world.queue.now + 1000);
  const leader = hosts.find(({ core }) => core?.isLeading === true);
  if (leader === undefined) return null;
  const replica = leader.replica!;
  let isSet = false;
  const set = async (): Promise<void> => {
    if (leaseMs > 0) await replica.changeLeaderLease({ ms: leaseMs, drift: DRIFT });
    if (role === "preferred leader") await replica.changePriority(leader.id, 1);
    isSet = true;
  };
  set().catch((error: Error) => world.violate(error));
  await world.run(world.queue.now + 1000);
  if (!isSet) return null;
  const followers = hosts.filter((host) => host !== leader);
  return role === "follower" ? followers[world.options.seed % followers.length]! : leader;
}

/** Counts from now on how often `observer` sees `sick` take over from another leader. */
function countReturns(observer: Host, sick: Host): () => number {
  let last = observer.replica?.leader;
  let returns = 0;
  observer.replica?.on("leader", ({ leader }) => {
    if (leader === sick.id && last !== sick.id) returns += 1;
    if (leader !== 0) last = leader;
  });
  return () => returns;
}

function attackForever(world: World, sick: Host, drawn: Case): void {
  const end = ATTACKS[drawn.sickness](world, sick, drawn.downMs);
  world.queue.after(drawn.downMs, () => {
    end();
    world.queue.after(drawn.upMs, () => attackForever(world, sick, drawn));
  });
}

/** Sends writes and reads at a steady pace, whether or not the earlier ones were answered. */
async function askFor(world: World, at: readonly Host[], ms: number): Promise<Recorded[]> {
  const history: Recorded[] = [];
  const end = world.queue.now + ms;
  for (let i = 0; world.queue.now < end && world.violation === null; i += 1) {
    const key = "sick";
    const value = String(world.queue.now);
    const client = new Client({ world, id: i + 1, history });
    client.ask(at[i % at.length]!, i % 3 === 2 ? { kind: "get", key } : { kind: "put", key, value });
    await world.run(world.queue.now + ASK_MS);
  }
  return history;
}
