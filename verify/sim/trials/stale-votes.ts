// A leader is cut off with values that only it has voted for. The others choose different ones and go on until their
// logs have dropped those slots. When the leader returns, a snapshot replaces them, and no other replica may ever see
// its old votes (F3).
import type { Random } from "../../../src/base/random.js";
import { GOOD_WIRE } from "../../../src/testing/virtual/network.js";
import type { HealedCore } from "./healed-core.js";

/** T, measured by a clock that is slow by a fifth. */
const T_MS = 625;
/** Something is committed again within 4 T, and what was forwarded to the old leader is forwarded again. */
const SERVE_MS = 6 * T_MS;
const APART_MS = 3;
/** At most five operations per round. A log with a longer tail would keep all of that. */
const ROUNDS = 16;
const LONGEST_TAIL = 8 << 10;

export async function leaveVotesBehind(core: HealedCore, random: Random): Promise<void> {
  const { world } = core;
  const leader = core.leader!;
  const others = core.othersThan(leader);
  if (!core.isQuorum(others) || world.tailBytes > LONGEST_TAIL) return;
  core.begin("votes under a snapshot");
  const wires = others.flatMap(({ id }) => [
    world.network.wire(leader.id, id),
    world.network.wire(id, leader.id),
  ]);
  for (const wire of wires) wire.blocked = true;
  const stale = world.ghost.chosenPrefix + 1;
  // These commands come from no client and have no effect, so the history does not contain them.
  for (let i = 0; i <= random.below(3); i += 1) {
    leader.replica!.propose({ kind: "compact", request: { revision: 1, physical: false } }).catch(() => {});
    await core.until(world.queue.now + 1, () => false);
  }
  await core.mustDo(others, SERVE_MS, "operations without the leader");
  // A witness keeps its log while the former leader is away (W3).
  const holders = others.filter(({ isWitness }) => !isWitness);
  const isForgotten = () => holders.every(({ core: one }) => one!.paxos.state.learner.compactedUpTo >= stale);
  for (let round = 0; round < ROUNDS && !core.isOver && !isForgotten(); round += 1) {
    await core.askApart(holders[round % holders.length]!, APART_MS);
    await core.until(world.queue.now + T_MS, () => core.areClientsIdle);
  }
  for (const wire of wires) Object.assign(wire, GOOD_WIRE);
  world.network.changed();
  if (isForgotten()) world.reach("votes under a snapshot");
  await core.levelAgain("votes under a snapshot", 3 * T_MS);
  // Now the watermark of its log is above the snapshot.
  await core.mustDo(core.hosts, T_MS, "operations after a snapshot");
  await core.until(world.queue.now + T_MS, () => false);
}
