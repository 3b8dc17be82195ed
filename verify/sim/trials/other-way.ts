// A replica without a link to the leader is served through another one (F28). When that one dies, it must soon use a
// third, because a refused canvass is repeated after a short wait (F33). Restarts of the replicas in between must not
// change the leader.
import type { Random } from "../../../src/base/random.js";
import { GOOD_WIRE } from "../../../src/testing/virtual/network.js";
import type { Host } from "../world/host.js";
import type { HealedCore } from "./healed-core.js";

/** T, measured by a clock that is slow by a fifth. */
const T_MS = 625;
/** A refused canvass is repeated within T/4, and so is a lost read. */
const FOUND_MS = T_MS / 2 + 40;
/** Less than T even on a clock that is fast by a fifth, so the leader hears from its quorum again in time. */
const DIAL_MS = 200;
/** Followers that need longer to read their logs, and then to dial, may leave the leader without a quorum for T. */
const START_MS = 200;

/**
 * All followers restart and take long to connect to the leader, while a replica that does not hear the leader keeps
 * running for election. As long as the followers may not have heard the leader yet, they must not elect another one
 * (F33).
 */
async function restartAll(core: HealedCore, leader: Host, others: readonly Host[]): Promise<void> {
  const { world } = core;
  core.begin("restart of those that follow");
  const ballot = leader.core!.ballot;
  const wires = others.map(({ id }) => world.network.wire(id, leader.id));
  for (const wire of wires) wire.dial = DIAL_MS;
  for (const host of others) {
    host.kill();
    host.start();
  }
  const restartedAt = world.queue.now;
  let isStartSlow = false;
  await core.until(restartedAt + T_MS, () => {
    if (world.queue.now > restartedAt + START_MS)
      isStartSlow ||= !core.isQuorum([leader, ...others.filter((host) => host.core !== null)]);
    return !core.isKept(ballot, leader);
  });
  for (const wire of wires) wire.dial = GOOD_WIRE.dial;
  if (core.isKept(ballot, leader)) return;
  if (isStartSlow) core.isExcused = true;
  else core.fail(`restarts of its followers depose the leader: ${core.levels}`);
}

export async function anotherWay(core: HealedCore, random: Random): Promise<void> {
  const { world } = core;
  const leader = core.leader!;
  const servers = core.holders.filter((host) => host !== leader);
  if (servers.length === 0) return;
  const far = servers[random.below(servers.length)]!;
  const others = core.othersThan(leader).filter((host) => host !== far);
  // The leader must keep its quorum when one of the replicas in between is gone.
  if (!core.isQuorum(others)) return;
  const via = () => far.core?.paxos.state.election.via ?? 0;
  core.begin("another way to the leader");
  const wires = [world.network.wire(leader.id, far.id), world.network.wire(far.id, leader.id)];
  for (const wire of wires) wire.blocked = true;
  world.network.reset(leader.id, far.id, true);
  await core.demand(
    world.queue.now + T_MS,
    () => via() !== 0,
    () => `replica ${far.id} has no link to the leader, and finds no way`,
  );
  await core.mustDo([far], T_MS, `operations of replica ${far.id} through another`);
  if (await core.mustRenew([far], T_MS, "through another replica")) {
    await restartAll(core, leader, others);
  }
  if (!core.isOver) await core.until(world.queue.now + T_MS * random.next(), () => false);
  const keepsWay = () =>
    core.demand(
      world.queue.now + FOUND_MS,
      () => via() !== 0,
      () => `replica ${far.id} has lost its way to the leader, and finds no other`,
    );
  // A witness keeps no values for a learner (W3), so it is no way for one.
  if (!core.isOver && (await keepsWay()) && core.candidatesAmong(others).length > 1) {
    const between = world.host(via());
    world.tell(0, `replica ${between.id}, the way of ${far.id}, is killed`);
    between.kill();
    await core.until(world.queue.now + 5, () => via() !== between.id);
    await core.mustDo([far], FOUND_MS, `replica ${far.id} needs another way than ${between.id}`);
    await core.mustRenew([far], T_MS, `through another replica than ${between.id}`);
    between.start();
  }
  for (const wire of wires) wire.blocked = false;
  world.network.changed();
  await core.levelAgain("a link that is back", 3 * T_MS);
}
