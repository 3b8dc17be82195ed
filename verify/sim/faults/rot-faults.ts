// Corrupted states: those of some or most replicas become wrong, all in the same way or each differently (F14).
import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import type { Fault, Scene } from "./fault.js";

const REDRAWS = 8;
const ALIKE = 0.7;

/**
 * Chooses the replicas whose state becomes wrong, and how; null: none can be. Without a majority that agrees, nobody
 * can know which state is right, by design. So a majority of replicas whose disks no fault may damage always has the
 * same state, be it the right or the wrong one.
 */
function draw({ world, random, damageable }: Scene): ReadonlyMap<ReplicaId, number> | null {
  const { ids } = world;
  const holders = world.holdersAmong(ids);
  const isSafe = (id: ReplicaId) => !world.host(id).isLost && !damageable.includes(id);
  for (let i = 0; i < REDRAWS; i += 1) {
    const sound = [...holders];
    const rotten: ReplicaId[] = [];
    for (let left = 1 + random.below(holders.length - 1); left > 0; left -= 1) {
      rotten.push(...sound.splice(random.below(sound.length), 1));
    }
    const areAlike = random.next() < ALIKE;
    const camps = areAlike ? [sound, rotten] : [sound];
    if (!camps.some((camp) => camp.filter(isSafe).length > ids.length / 2)) continue;
    const isMost = rotten.length > ids.length / 2;
    if (rotten.length === 1) world.reach("one state rots");
    else if (!areAlike) world.reach("states rot, each in its own way");
    else world.reach(isMost ? "most states rot alike" : "a few states rot alike");
    world.tell(0, `the states of ${rotten.join(", ")} rot${areAlike ? " alike" : ""}`);
    return new Map(rotten.map((id, at) => [id, areAlike ? 1 : at + 1]));
  }
  return null;
}

export const ROT_FAULTS: readonly Fault[] = [
  {
    name: "states rot",
    begin: (scene) => {
      const { world } = scene;
      const { rot, ids } = world;
      const living = world.holdersAmong(ids).filter((id) => !world.host(id).isLost);
      const times = rot.isOver(living) ? draw(scene) : null;
      if (times !== null) rot.strike(times);
      return times !== null;
    },
  },
];
