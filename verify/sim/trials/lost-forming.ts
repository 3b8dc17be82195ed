// Disks that are lost while a cluster forms (G1, F15), in separate worlds. If a cluster forms wrongly or not at all, an
// operator would delete it and start over. Only some seeds have such worlds, but then several, because they are short.

import type { Random } from "../../../src/base/random.js";
import { streamOf } from "../../dice.js";
import type { Host } from "../world/host.js";
import { World, type WorldOptions } from "../world/world.js";

const EVERY = 8;
const WORLDS = 6;
/** All first replicas must meet. With few, it is more likely that a disk is lost at that very moment. */
const REPLICAS = 3;
const MOST_CHANGES = 6;
/** Within this time they meet, and the genesis is being sent or written. */
const CHANGES_MS = 100;
const SETTLED_MS = 700;

export async function formInVain(world: World): Promise<void> {
  const { seed } = world.options;
  const { founders: _, witness: __, ...options } = world.options;
  if (!streamOf(seed, "lost forming").decide("formsInVain", 1 / EVERY)) return;
  for (let i = 0; i < WORLDS && world.violation === null; i += 1) {
    const random = streamOf(seed, `lost forming ${i}`);
    world.absorb(await formedInVain({ ...options, seed: random.below(2 ** 32), replicas: REPLICAS }, random));
  }
}

async function formedInVain(options: WorldOptions, random: Random): Promise<World> {
  const world = new World(options);
  for (const host of world.hosts.values()) host.start();
  // One disk is always kept: if all were lost, no replica could know that there was a cluster.
  const kept = world.host(world.ids[random.below(world.ids.length)]!);
  let at = 0;
  for (let changes = 1 + random.below(MOST_CHANGES); changes > 0; changes -= 1) {
    at += (random.next() * CHANGES_MS) / MOST_CHANGES;
    await world.run(at);
    change(world, random, kept);
  }
  for (const host of world.hosts.values()) if (!host.isUp) host.start();
  await world.run(at + SETTLED_MS);
  world.checkAll();
  return world;
}

function change(world: World, random: Random, kept: Host): void {
  const host = world.host(world.ids[random.below(world.ids.length)]!);
  const kind = random.below(4);
  if (kind === 0) host.kill();
  if (kind >= 2 && host !== kept) wipe(world, host);
  // Sometimes together with a replica whose disk was wiped.
  if (kind === 1 || kind === 3) for (const other of world.hosts.values()) if (!other.isUp) other.start();
}

function wipe(world: World, host: Host): void {
  const hasJoined = host.isLost || world.ghost.joined.has(host.id);
  world.reach(hasJoined ? "wiped after it joined" : "wiped before it joined");
  host.wipe();
  // If it had not joined, no other replica relies on its old disk, or those that do will report it.
  host.isLost = hasJoined;
}
