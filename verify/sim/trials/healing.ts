// Decides what heals after the faults. A core of at least a majority heals, including its damaged disks; everything
// outside stays cut off, dead, slow or lossy forever ("Paxos Made Live", 6).

import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import type { Dice } from "../../dice.js";
import { stopRemoved } from "../faults/member-changes.js";
import type { World } from "../world/world.js";

export interface Healing {
  readonly core: readonly ReplicaId[];
  /** The replicas outside the core: there are none, they are dead, or they stay as they were. */
  readonly outside: "none" | "dead" | "as it was";
  /** A replica of the core whose disk stays slow; 0: none. */
  readonly slowDisk: ReplicaId;
  /** Members die while the voters may be changing. */
  readonly isAmidChanges: boolean;
}

/** Share of the seeds in which the core includes every replica that can start. */
const WHOLE = 0.25;
/** If the core leaves replicas out, the chance that these are dead. */
const DEAD_OUTSIDE = 0.6;
const SLOW_DISK = 0.15;
/** Largest delay of a link that stays slow. */
const LATEST_MS = 200;
/** Largest loss of a link that stays lossy: the maximum of the message loss fault. */
const MOST_LOST = 0.3;
/**
 * Range of the time per disk operation. A promise takes four operations, and one that takes longer than T is useless in
 * an election.
 */
const SLOW_MS = [20, 60] as const;

/** Leaves out replicas whose disk is damaged beyond what they can repair alone, because they refuse to start. */
export function drawHealing(world: World, random: Dice): Healing {
  stopRemoved(world);
  const core = world.ids.filter((id) => !world.host(id).isLost);
  const majority = Math.floor(world.ids.length / 2) + 1;
  // While some states differ, all replicas are needed: a majority must be able to decide which state is right.
  // If the members have changed, a majority of all replicas need not be a quorum.
  const isWhole =
    random.decide("healsAll", WHOLE) || !world.rot.isOver(world.holdersAmong(core)) || world.changesMembers;
  const size = isWhole ? core.length : majority + random.below(Math.max(1, core.length - majority + 1));
  while (core.length > size) core.splice(random.below(core.length), 1);
  const isDead = random.next() < DEAD_OUTSIDE;
  // Only running replicas: on a slow disk, a start takes as long as there is data to read.
  const running = core.filter((id) => world.host(id).core !== null && !world.host(id).isClosing);
  const isSlow = random.decide("keepsSlowDisk", SLOW_DISK) && running.length > 0;
  const slowDisk = isSlow ? running[random.below(running.length)]! : 0;
  if (world.changesMembers && isDead && slowDisk === 0) {
    const left = survivors(world, core, random);
    return { core: left, outside: "dead", slowDisk, isAmidChanges: left.length < core.length };
  }
  const outside = core.length === world.ids.length ? "none" : isDead ? "dead" : "as it was";
  return { core, outside, slowDisk, isAmidChanges: false };
}

/** What is left of `ids` after failures that the cluster tolerates. Those of `spared` do not fail. */
export function survivors(
  world: World,
  ids: readonly ReplicaId[],
  random: Dice,
  spared: readonly ReplicaId[] = [],
): readonly ReplicaId[] {
  let left = ids;
  const candidates = ids.filter((id) => !spared.includes(id));
  for (let tries = 1 + random.below(3); tries > 0 && candidates.length > 0; tries -= 1) {
    const [failing] = candidates.splice(random.below(candidates.length), 1);
    const others = left.filter((id) => id !== failing);
    // A fenced replica counts as a failure already: it does not lead, and needs another's state (C1).
    const sound = others.filter((id) => !world.host(id).isDamaged && !world.ghost.fenced.has(id));
    if (areEnough(world, sound)) left = others;
  }
  return left;
}

/** Whether `ids` include both quorums of the newest voters, and of the former ones that are still needed (V3). */
export function areEnough({ ghost }: World, ids: readonly ReplicaId[]): boolean {
  return ghost.memberships.since(ghost.settledFrom).every(({ voters, phase1, phase2 }) => {
    return voters.filter((id) => ids.includes(id)).length >= Math.max(phase1, phase2);
  });
}

export function heal(world: World, random: Dice, { core, outside, slowDisk }: Healing): void {
  world.tell(0, `replicas ${core.join(", ")} heal; outside: ${outside}; slow disk: ${slowDisk}`);
  world.onDurableSend = () => {};
  for (const host of world.hosts.values()) {
    host.disk.onSync = () => {};
    host.onRestored = () => {};
    // A machine that was never used may still get a new member.
    if (core.includes(host.id) || host.starts === 0) {
      host.disk.heal();
      host.free();
      host.commandMs = 0;
    }
    if (!core.includes(host.id)) {
      if (outside === "dead") host.kill();
      continue;
    }
    // The replica may have been stopped by a fault that ended just now.
    if (host.id === slowDisk && host.core !== null)
      host.disk.manners.slowness = SLOW_MS[0] + random.below(SLOW_MS[1]);
    host.resume();
    if (host.isClosing) host.kill();
    if (!host.isUp && !host.isLost) host.start();
  }
  // No real network drops one kind of message forever, and a leader behind such a link would look healthy. Nor are
  // messages always seconds late, or every other one lost: a leader with a quorum nearby could stay in office while the
  // others wait for it in every operation.
  for (const from of world.ids) {
    for (const to of world.ids) {
      if (from === to) continue;
      const wire = world.network.wire(from, to);
      wire.dropKind = "";
      wire.delay = Math.min(wire.delay, LATEST_MS);
      wire.loss = Math.min(wire.loss, MOST_LOST);
    }
  }
  world.healNetwork(core);
  // Drops all old messages: from here on, the core is responsible for everything that goes wrong.
  if (outside !== "as it was")
    for (const a of core) for (const b of core) if (a < b) world.network.reset(a, b);
}
