// Cuts off leaders from all other replicas but one, one leader after the other. Their proposals get few votes, stay in
// doubt, and are proposed again at higher ballots.
import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import { GOOD_WIRE } from "../../../src/testing/virtual/network.js";
import type { Host } from "../world/host.js";
import { restartLater, type Scene, someHost } from "./fault.js";

/**
 * Does so with `leaders` leaders, one every `step` milliseconds. `witness`: the replica that each still reaches; 0:
 * any.
 */
export function strandLeaders(scene: Scene, leaders: number, step: number, witness: ReplicaId): void {
  const { random } = scene;
  for (let i = 0; i < leaders; i += 1) {
    scene.later(i * step, () => {
      const leader = someHost(scene, (host) => host.core?.isLeading === true);
      if (leader !== null) strand(scene, leader, witness, step * (0.3 + 0.6 * random.next()));
    });
  }
}

/**
 * For `ms`, only some messages of `leader` reach a single other replica. Then the leader is killed, or goes on as if it
 * had been cut off.
 */
function strand(scene: Scene, leader: Host, witness: ReplicaId, ms: number): void {
  const { world, random } = scene;
  const others = world.ids.filter((id) => id !== leader.id);
  const reached = others.includes(witness) ? witness : others[random.below(others.length)]!;
  const cut = others.filter((id) => id !== reached).map((id) => world.network.wire(leader.id, id));
  const last = world.network.wire(leader.id, reached);
  last.loss = 0.4;
  for (const wire of cut) wire.blocked = true;
  scene.later(ms, () => {
    last.loss = GOOD_WIRE.loss;
    for (const wire of cut) wire.blocked = false;
    world.network.changed();
    if (!leader.isUp || random.next() < 0.3) return;
    leader.kill();
    restartLater({ ...scene, duration: 4 * ms * random.next() }, leader);
  });
}
