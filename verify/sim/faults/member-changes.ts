// The members change, as operators would do it: one is added, replaced, promoted, moved or removed through any replica.
// At least three sound voters stay, so that one whose disk is lost never decides alone.

import type { MemberStatus } from "../../../src/library/replica/members/member-status.js";
import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import type { Host, KvReplica } from "../world/host.js";
import type { World } from "../world/world.js";
import { type Fault, type Scene, someHost } from "./fault.js";

const FEWEST = 3;

type Change = (scene: Scene, replica: KvReplica, members: readonly MemberStatus[]) => Promise<unknown> | null;

const CHANGES: readonly (readonly [what: string, change: Change])[] = [
  ["a member is added", (scene, replica) => add(scene, replica)],
  [
    "a member is replaced",
    (scene, replica, members) => {
      const old = members.filter(({ isVoter }) => isVoter);
      const lost = old.filter(({ id }) => scene.world.host(id).isLost);
      const replaced = some(scene, lost.length > 0 ? lost : old);
      if (replaced === null) return null;
      const first = add(scene, replica, replaced.id);
      // Sometimes two operators do the same.
      const second = scene.random.decide("replacesTwice", 0.3) ? add(scene, replica, replaced.id) : null;
      return second === null ? first : Promise.all([first, second]);
    },
  ],
  [
    "a learner is promoted",
    (scene, replica, members) => {
      const learner = some(
        scene,
        members.filter(({ isVoter, goal }) => !isVoter && goal !== "gone"),
      );
      return learner === null ? null : replica.promoteMember(learner.id);
    },
  ],
  [
    "a member moves",
    (scene, replica, members) => {
      const { id } = some(scene, members)!;
      return replica.updateMember(id, { address: `moved:${id}:${scene.random.below(3)}` });
    },
  ],
  [
    "a member is removed",
    (scene, replica, members) => {
      const { world } = scene;
      const member = some(
        scene,
        members.filter(({ goal }) => goal !== "gone"),
      )!;
      const isSound = ({ id, isVoter }: MemberStatus) =>
        isVoter && !world.host(id).isLost && !world.leaving.has(id);
      const left = members.filter((other) => other !== member && isSound(other));
      if (left.length < FEWEST) return null;
      world.leaving.add(member.id);
      return replica.removeMember(member.id);
    },
  ],
];

export const MEMBER_CHANGES: readonly Fault[] = [
  {
    name: "change of the members",
    begin: (scene) => {
      const { world, random } = scene;
      stopRemoved(world);
      const { replica } = someHost(scene, isMember) ?? { replica: null };
      const what = random.choose(
        "memberChange",
        CHANGES.map(([name]) => name),
      );
      const [, change] = CHANGES.find(([name]) => name === what)!;
      const done = replica === null ? null : change(scene, replica, replica.members());
      if (done === null) return false;
      world.changesMembers = true;
      world.openMemberRequests += 1;
      const ended = (outcome: string) => {
        world.openMemberRequests -= 1;
        world.reach(outcome);
      };
      done.then(
        () => ended(what),
        ({ code = "" }: { code?: string }) => ended(`${what}: ${code}`),
      );
      return true;
    },
  },
];

function isMember({ id, replica }: Host): boolean {
  return replica?.roster?.members.some((member) => member.id === id) === true;
}

function some<T>({ random }: Scene, all: readonly T[]): T | null {
  return all.length === 0 ? null : all[random.below(all.length)]!;
}

/** A new member is started when its id is known. There are only so many replicas, so later ones never come. */
async function addAndStart(scene: Scene, replica: KvReplica, replaces: ReplicaId | undefined): Promise<void> {
  const { world, random } = scene;
  const address = `added:${random.below(1_000_000)}`;
  const added = await replica.addMember({ address, replaces, learner: random.next() < 0.3 });
  const { id, isWitness = false } = added;
  if (isWitness) world.reach("a witness is replaced");
  if (!world.ids.includes(id)) await replica.removeMember(id);
  else world.join(id, isWitness);
}

function add(scene: Scene, replica: KvReplica, replaces?: ReplicaId): Promise<void> | null {
  const { roster } = replica;
  if (roster === null || !scene.world.ids.includes(roster.nextId)) return null;
  if (replaces !== undefined) scene.world.leaving.add(replaces);
  return addAndStart(scene, replica, replaces);
}

/** Members that were removed are stopped for good. */
export function stopRemoved(world: World): void {
  for (const host of world.hosts.values()) {
    if (host.isLost || !world.isRemoved(host.id)) continue;
    world.tell(host.id, "was removed, and is stopped");
    host.kill();
    host.isLost = true;
  }
}
