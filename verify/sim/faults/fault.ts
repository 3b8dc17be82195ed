// A fault: something that goes wrong for a while, and what it needs in order to begin and end.

import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import type { Dice } from "../../dice.js";
import type { Host } from "../world/host.js";
import type { World } from "../world/world.js";

/** What a fault gets: the world, its own random generator, and a way to end things later. */
export interface Scene {
  readonly world: World;
  readonly random: Dice;
  /** How long the fault lasts, in true milliseconds. */
  readonly duration: number;
  /** Replicas whose disk may be damaged; the others keep intact copies. */
  readonly damageable: readonly ReplicaId[];
  /** Runs `task` after `ms`, or earlier if all faults end before that. */
  later(ms: number, task: () => void): void;
}

export interface Fault {
  readonly name: string;
  /** False: the fault is not possible now, and nothing was changed. */
  begin(scene: Scene): boolean;
}

export function someHost(scene: Pick<Scene, "world" | "random">, fits: (host: Host) => boolean): Host | null {
  const hosts = [...scene.world.hosts.values()].filter(fits);
  return hosts.length === 0 ? null : hosts[scene.random.below(hosts.length)]!;
}

/** A replica that is up; half of the time, the leader. */
export function victim(scene: Scene): Host | null {
  const leads = someHost(scene, (host) => host.core?.isLeading === true);
  return leads !== null && scene.random.next() < 0.5 ? leads : someHost(scene, (host) => host.isUp);
}

export function restartLater(scene: Scene, host: Host): void {
  scene.later(scene.duration, () => {
    if (!host.isUp && !host.isLost) host.start();
  });
}
