// Disk faults: slowness, errors, and damage to written data (PAR, FAST 2018, section 2).
import { spareVoters } from "../../../src/paxos/terms/membership.js";
import { damage } from "../observer/disk-damage.js";
import type { Host } from "../world/host.js";
import { type Fault, restartLater, type Scene, someHost, victim } from "./fault.js";
import { strandLeaders } from "./strand-leaders.js";

function damageable(scene: Scene): Host | null {
  return someHost(scene, (host) => host.isUp && scene.damageable.includes(host.id));
}

export const DISK_FAULTS: readonly Fault[] = [
  {
    name: "slow disk",
    begin: (scene) => {
      const host = victim(scene);
      if (host === null) return false;
      host.disk.manners.slowness = 5 + scene.random.below(300);
      scene.later(scene.duration, () => host.disk.heal());
      return true;
    },
  },
  {
    name: "error of a write or a sync",
    begin: (scene) => {
      const host = victim(scene);
      if (host === null) return false;
      host.disk.manners.writeError = scene.random.next() < 0.5 ? 0.2 : 0;
      host.disk.manners.syncError = 0.2;
      scene.later(scene.duration, () => {
        host.disk.heal();
        if (!host.isUp && !host.isLost) host.start();
      });
      // A slow disk may report the error only after that.
      scene.later(scene.duration + LONGER, () => {
        if (host.isDownAfterIoError && !host.isLost) host.start();
      });
      return true;
    },
  },
  {
    name: "full disk",
    begin: ({ world, random, duration, later }) => {
      // Equal disks fill up at the same time (F29).
      const areAll = random.next() < 0.5;
      const hosts = [...world.hosts.values()].filter(() => areAll || random.next() < 0.4);
      for (const host of hosts) host.fill(random.below(ROOM), random.next() < 0.5);
      later(duration + LONGER, () => {
        for (const host of hosts) host.free();
      });
      return hosts.length > 0;
    },
  },
  {
    name: "wiped directory",
    begin: ({ world, random, damageable }) => {
      // After a wipe, all other replicas must be able to tell what is chosen, and a majority must have the right state.
      const { membership } = world.ghost.memberships.newest;
      const { voters } = membership;
      // With some quorum sizes, the cluster needs every voter.
      const isWhole = voters.every((id) => !world.host(id).isLost) && spareVoters(membership, voters) > 0;
      const areSame = world.rot.isOver(world.holdersAmong(world.ids));
      const isRoom = damageable.length === 0 && isWhole && areSame;
      if (!isRoom || random.next() >= WIPES) return false;
      const host = world.host(voters[random.below(voters.length)]!);
      world.tell(host.id, "its directory is emptied");
      host.wipe();
      // Members that were added ask the others who they are, and those refuse to answer a second time.
      if (!world.founders.includes(host.id)) host.kill();
      return true;
    },
  },
];

/** How much a full disk still accepts, at most, in bytes: some segments of the log. */
const ROOM = 200_000;
/** Using up the reserve as well takes a while. */
const LONGER = 4000;

/** Chance that a wipe happens when it could: it costs the cluster a replica for the rest of the run. */
const WIPES = 0.1;

/** After a disk has lost a write, its replica is restarted within this many milliseconds. */
const SHOWN_WITHIN = 1000;

/** Cuts the power of `host`, sometimes together with that of all others, and damages its disk. */
function hurt(scene: Scene, host: Host): void {
  const { world, random } = scene;
  host.losePower(false);
  const done = host.disk.hasLiedOfLate ? null : damage(host.disk.memory, random);
  if (done !== null) {
    host.isDamaged = true;
    world.reach(done);
    world.tell(host.id, done);
  }
  restartLater(scene, host);
  if (random.next() < 0.5) return;
  for (const other of world.hosts.values()) {
    if (other.isUp) other.losePower(false);
    restartLater(scene, other);
  }
}

/** Faults that damage written data. They hit only replicas whose data others hold intact. */
export const DAMAGE_FAULTS: readonly Fault[] = [
  {
    name: "damage",
    begin: (scene) => {
      const host = damageable(scene);
      if (host !== null) hurt(scene, host);
      return host !== null;
    },
  },
  {
    // Lost votes matter most while no other replica knows what became of them.
    name: "damage to votes in doubt",
    begin: (scene) => {
      const host = damageable(scene);
      if (host === null) return false;
      const leaders = 1 + scene.random.below(5);
      const step = 100 + scene.random.below(400);
      strandLeaders(scene, leaders, step, host.id);
      scene.later(leaders * step * (0.7 + 0.3 * scene.random.next()), () => {
        if (host.isUp) hurt(scene, host);
      });
      return true;
    },
  },
  {
    name: "misdirected or dropped writes",
    begin: (scene) => {
      const host = damageable(scene);
      if (host === null) return false;
      host.isDamaged = true;
      host.disk.manners.misdirected = 0.2;
      host.disk.manners.dropped = 0.05;
      scene.later(scene.duration, () => host.disk.heal());
      // The lost write is noticed at a start: after some more writes, and before new ones reach the place that was hit.
      scene.later(scene.duration + SHOWN_WITHIN * scene.random.next(), () => {
        if (!host.isUp || host.disk.hasLiedUnseen) return;
        host.kill();
        restartLater(scene, host);
      });
      return true;
    },
  },
  {
    name: "error of a read",
    begin: (scene) => {
      const host = damageable(scene);
      if (host === null) return false;
      // Nothing is damaged: a failed read succeeds at the next attempt, and no data may count as lost.
      host.disk.manners.readError = 0.1;
      host.kill();
      scene.later(scene.duration / 4, () => {
        if (!host.isUp && !host.isLost) host.start();
      });
      scene.later(scene.duration, () => {
        host.disk.heal();
        if (!host.isUp && !host.isLost) host.start();
      });
      return true;
    },
  },
];
