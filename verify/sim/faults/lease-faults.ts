// What runs with leader leases add: the others try to replace a leader that still runs, while granters restart, the
// terms and the quorums change, the leader is paused or sleeps, or the time of day jumps.
import { isQuorumWith } from "../../../src/paxos/extensions/early-learning/hooks.js";
import { GOOD_WIRE, type Wire } from "../../../src/testing/virtual/network.js";
import type { Host } from "../world/host.js";
import { queryOf } from "../world/kv-calls.js";
import { changeLease, request } from "../world/leader-lease.js";
import { type Fault, restartLater, type Scene, someHost } from "./fault.js";

/** The time between two heartbeats, by a slow clock. */
const HEARTBEAT_MS = 63;
const STEP_MS = 5000;

/** A fault that begins at the leader. */
function atLeader(name: string, begin: (scene: Scene, leader: Host, others: readonly Host[]) => void): Fault {
  return {
    name,
    begin: (scene) => {
      const leader = someHost(scene, (host) => host.core?.isLeading === true && !host.isPaused);
      if (leader === null) return false;
      begin(
        scene,
        leader,
        [...scene.world.hosts.values()].filter((host) => host !== leader),
      );
      return true;
    },
  };
}

/** Closes the connections between two sides, so that the others look for a new leader at once. */
function separate(scene: Scene, near: readonly Host[], far: readonly Host[]): void {
  const { network } = scene.world;
  const cut: Wire[] = [];
  for (const { id: a } of near) {
    for (const { id: b } of far) {
      for (const wire of [network.wire(a, b), network.wire(b, a)]) {
        if (!wire.blocked) cut.push(wire);
        wire.blocked = true;
      }
      network.reset(a, b);
    }
  }
  scene.later(scene.duration, () => {
    for (const wire of cut) wire.blocked = false;
    network.changed();
  });
}

export const QUORUM_CHANGE: Fault = atLeader("change of the quorums", ({ world, random }, { replica }) => {
  const voters = replica!.voters.length;
  if (voters < 4) return;
  world.changesMembers = true;
  const sizes = random.next() < 0.7 ? { prepare: 2 } : random.next() < 0.5 ? { accept: 2 } : {};
  request(world, "the quorums change", replica!.changeQuorums(sizes));
});

/**
 * The lease is switched off, and on again while a follower knows slots that the leader does not (R9). The other
 * replicas miss those slots, and so can grant the lease without getting them chosen.
 */
function switchOnBehindFollower(scene: Scene, leader: Host, others: readonly Host[]): void {
  const { world, random } = scene;
  const { state } = leader.core!.paxos;
  const learnsEarly = ({ id }: Host): boolean =>
    id !== leader.id && id !== state.membership.witness && isQuorumWith(state, id);
  const follower = someHost(scene, learnsEarly);
  if (follower === null) return;
  const back = world.network.wire(follower.id, leader.id);
  const forth = others.filter((host) => host !== follower).map(({ id }) => world.network.wire(leader.id, id));
  const isOff = (): boolean => state.lease.terms === null;
  const switchOn = (): void => {
    back.delay = 20 + random.below(40);
    for (const wire of forth) wire.loss = 1;
    changeLease(world, random, false);
    // The follower gets the leader's vote for the commands of all clients, until the lease is on.
    const isOn = (): boolean => {
      leader.replica?.noteAwaited(follower.id);
      return !isOff();
    };
    poll(scene, isOn, cutOffFollower);
  };
  const cutOffFollower = (): void => {
    back.delay = GOOD_WIRE.delay;
    for (const wire of forth) wire.loss = GOOD_WIRE.loss;
    separate(scene, [leader], [follower]);
    readOnceLeaseIsHeld(scene, leader);
  };
  request(world, "the leader lease changes", leader.replica!.changeLeaderLease({ ms: 0 }));
  poll(scene, isOff, switchOn);
}

/** The leader soon catches up, so the usual clients would seldom read in time. */
function readOnceLeaseIsHeld(scene: Scene, leader: Host): void {
  const isHeld = (): boolean => leader.core?.holdsLease(leader.replica!.clock.now()) === true;
  const read = async (): Promise<void> => {
    await leader.replica!.read(queryOf({ kind: "get", key: "behind" }));
  };
  poll(scene, isHeld, () => {
    if (isHeld()) request(scene.world, "a leader reads with a new lease", read());
  });
}

/** Looks every millisecond, and calls `then` once `isDone` says so, or after four heartbeats. */
function poll(scene: Scene, isDone: () => boolean, then: () => void, looks = 4 * HEARTBEAT_MS): void {
  if (looks === 0 || isDone()) then();
  else scene.later(1, () => poll(scene, isDone, then, looks - 1));
}

export const LEASE_FAULTS: readonly Fault[] = [
  QUORUM_CHANGE,
  { name: "change of the leader lease", begin: ({ world, random }) => changeLease(world, random, true) },
  atLeader("leader lease switched on behind a follower", switchOnBehindFollower),
  atLeader("leader cut off alone", (scene, leader, others) => separate(scene, [leader], others)),
  atLeader("leader cut off with some", (scene, leader, others) => {
    const far = others.filter(() => scene.random.next() < 0.55);
    separate(scene, [leader, ...others.filter((host) => !far.includes(host))], far);
  }),
  atLeader("leader cut off, granters restart", (scene, leader, others) => {
    if (scene.random.next() < 0.5) changeLease(scene.world, scene.random, true);
    scene.later(120 * scene.random.next(), () => {
      separate(scene, [leader], others);
      for (const host of others.filter(({ isUp }) => isUp)) {
        host.losePower(false);
        restartLater({ ...scene, duration: 5 * scene.random.next() }, host);
      }
    });
  }),
  atLeader("leader cut off after late grants", (scene, leader, others) => {
    const { network } = scene.world;
    const back = others.map(({ id }) => network.wire(id, leader.id));
    const forth = others.map(({ id }) => network.wire(leader.id, id));
    const delay = 150 + scene.random.below(150);
    for (const wire of back) wire.delay = delay;
    // The last grants are still on their way when no more heartbeats arrive.
    scene.later(HEARTBEAT_MS, () => {
      for (const wire of forth) wire.loss = 1;
    });
    scene.later(HEARTBEAT_MS + delay, () => {
      for (const wire of back) wire.delay = GOOD_WIRE.delay;
      for (const wire of forth) wire.loss = GOOD_WIRE.loss;
      separate(scene, [leader], others);
    });
  }),
  atLeader("leader cut off from some, then from more", (scene, leader, others) => {
    // The first ones are no longer bound when the others, whose grants the leader needs, could join them.
    const voters = others.filter(({ id }) => leader.replica!.voters.includes(id));
    const first = voters.splice(scene.random.below(2), Math.floor(voters.length / 2));
    const ms = 300 + scene.random.below(400);
    separate({ ...scene, duration: ms + scene.duration }, [leader], first);
    scene.later(ms, () => separate(scene, [leader], voters));
  }),
  atLeader("leader paused and cut off", (scene, leader, others) => {
    // Between any two of its tasks, such as the arrival of a read and the turn that answers it.
    scene.later(50 * scene.random.next(), () => {
      if (!leader.isUp || leader.isPaused) return;
      leader.pause();
      separate({ ...scene, duration: scene.duration + 100 }, [leader], others);
      scene.later(scene.duration, () => leader.resume());
    });
  }),
  atLeader("leader asleep and cut off", (scene, leader, others) => {
    // Sometimes grants are on their way, and are there when it wakes up.
    const back = others.map(({ id }) => scene.world.network.wire(id, leader.id));
    const delay = scene.random.next() < 0.5 ? HEARTBEAT_MS : 0;
    for (const wire of back) wire.delay += delay;
    scene.later(2 * HEARTBEAT_MS * (1 + scene.random.next()), () => {
      for (const wire of back) wire.delay = GOOD_WIRE.delay;
      if (!leader.isUp || leader.isPaused) return;
      leader.sleep();
      scene.later(delay, () => separate({ ...scene, duration: scene.duration + 100 }, [leader], others));
      scene.later(scene.duration, () => leader.resume());
    });
  }),
  atLeader("leader cut off, the time of day jumps", (scene, leader, others) => {
    // In the directions that would lengthen its lease, and shorten the wait of the others.
    leader.stepTimeOfDay(-scene.random.below(STEP_MS));
    separate(scene, [leader], others);
    for (const host of others) host.stepTimeOfDay(scene.random.below(STEP_MS));
  }),
];
