// What a cluster at rest must do under one fault. Each is a way in which systems with many groups have failed.
import { Unavailable } from "../../../src/library/replica/calls/errors.js";
import { idOf, shardOf } from "../../../src/objects/machine/ids.js";
import { PLACEMENT_VOTERS } from "../../../src/objects/shards/placement/next-step.js";
import { demand } from "../../server/checks/answers.js";
import type { Callers } from "../callers.js";
import { admit } from "../faults.js";
import { KEYS } from "../program.js";
import { minorityStaysSick } from "../sick-nodes.js";
import { endlessCallCostsOneNode, slowCallIsAnswered } from "../slow-commands.js";
import { copiesAreDeleted, forgetVolumes, replaceInTurn, replacementCompletesLate } from "./operator.js";
import type { ShardCluster } from "./shard-cluster.js";
import { drain } from "./shard-faults.js";
import type { ShardMachine } from "./shard-machine.js";

/** An election, the longest leader lease, and a retry. */
const FAILOVER_MS = 3500;
/** Enough for the placement group to give several new nodes their votes. */
const PROMOTIONS_MS = 3000;
/** Far more calls to one room than a segment of the log can hold. */
const CALLS_TO_FILL = 2000;
/** Enough for a copy to notice that its disk has space again, and to get its leadership back. */
const SPACE_NOTICED_MS = 3000;

interface Exceptions {
  /** The rooms of this shard must fail instead. */
  readonly down?: number;
  /** No call goes through this node. */
  readonly unused?: ShardMachine;
}

/** Every room takes a command through a random node in time. */
async function allServe(
  cluster: ShardCluster,
  callers: Callers,
  when: string,
  { down, unused }: Exceptions = {},
): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("trial");
  const begun = log.now;
  const use = async (key: string): Promise<void> => {
    const running = dice.pick(cluster.serving.filter(({ machine }) => machine !== unused));
    if (shardOf(idOf("room", key), cluster.shards) !== down) {
      const isAnswered = await callers.call(running, "room", key);
      return demand(
        isAnswered && log.now - begun < FAILOVER_MS,
        () => `keepsServing: room ${key} has no answer after ${log.now - begun} ms ${when}`,
      );
    }
    const error = await running.node.objects
      .room!.get(key)
      .queries.state()
      .catch((thrown) => thrown);
    demand(
      error instanceof Unavailable && error.message.includes(`shard ${down} `),
      () => `keepsServing: a shard that is down gives ${error}`,
    );
  };
  await Promise.all(KEYS.map(use));
}

async function nothingMoves(cluster: ShardCluster): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("trial");
  const before = cluster.createdCopies;
  const machine = dice.pick(cluster.machines);
  if (cluster.replaceAfterMs > 3000) {
    machine.stop(true);
    machine.downUntil = log.now + 1500;
    cluster.reach("a node is away too briefly to be replaced");
  }
  await log.sleep(cluster.replaceAfterMs + 2000);
  demand(
    cluster.createdCopies === before && !machine.isGone,
    () => "staysPut: a shard moves while all is well",
  );
}

async function placementGroupIsDown(cluster: ShardCluster, callers: Callers): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("trial");
  cluster.placementOutages += 1;
  await log.sleep(1000);
  const machine = dice.pick(cluster.machines);
  machine.stop(false);
  machine.start();
  await machine.running!.node.ready();
  await allServe(cluster, callers, "without the placement group");
  cluster.reach("calls go on without the placement group");
}

/** The others must be ready even if no node is left that could take over the missing copies. */
async function allButOneRestart(cluster: ShardCluster, callers: Callers): Promise<void> {
  const dice = cluster.site.dice.fork("trial");
  const away = dice.pick(cluster.machines);
  away.downUntil = Number.POSITIVE_INFINITY;
  for (const machine of cluster.machines) machine.stop(dice.chance(0.5));
  await cluster.until(
    () => cluster.machines.every((machine) => machine === away || machine.isReady),
    () => `progress: without ${away.name}, the nodes are never ready`,
  );
  await allServe(cluster, callers, `after a restart without ${away.name}`);
  cluster.reach("the cluster restarts while a node stays away");
}

async function leaderIsFrozen(cluster: ShardCluster, callers: Callers): Promise<void> {
  const { leader } = cluster.placement!.shards[0]!;
  cluster.machines.find(({ id }) => id === leader)!.process!.life.isPaused = true;
  await allServe(cluster, callers, `with node ${leader} frozen`);
  cluster.reach("the leader of an idle shard is frozen");
}

async function shardIsDown(cluster: ShardCluster, callers: Callers): Promise<void> {
  const shard = shardOf(idOf("room", KEYS[0]!), cluster.shards);
  for (const machine of cluster.holdersOf(shard))
    Object.assign(machine.copyOf(shard)!, { mayFail: true }).disk.manners.writeError = 1;
  await callers.call(cluster.serving[0]!, "room", KEYS[0]);
  await allServe(cluster, callers, `without shard ${shard}`, { down: shard });
  cluster.reach("one shard is down while its nodes serve the others");
}

/** The first room's shard, once it has a leader. */
async function ledShard(cluster: ShardCluster): Promise<{ shard: number; leader: ShardMachine }> {
  const shard = shardOf(idOf("room", KEYS[0]!), cluster.shards);
  for (const { log } = cluster.site; ; await log.sleep(50)) {
    const leader = cluster.machines.find(({ id }) => id === cluster.placement?.shards[shard]?.leader);
    if (leader !== undefined) return { shard, leader };
  }
}

/** The leader notices when its log needs the next segment, and steps down with calls in flight. */
async function leaderIsFull(cluster: ShardCluster, callers: Callers): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("trial");
  const { shard, leader } = await ledShard(cluster);
  const hasSuccessor = (): boolean => ![0, leader.id].includes(cluster.placement?.shards[shard]?.leader ?? 0);
  await cluster.withFullDisks([leader], async () => {
    const calls: Promise<void>[] = [];
    for (; !hasSuccessor(); await log.sleep(2 * dice.next())) {
      demand(calls.length < CALLS_TO_FILL, () => `keepsServing: ${leader.name} leads with a full disk`);
      calls.push(allServe(cluster, callers, `with the disk of ${leader.name} full`).catch(log.fail));
    }
    await Promise.all(calls);
  });
  cluster.reach("a leader's disk fills up while its shard serves");
}

/** A follower notices at its start. If it wins the next election, calls reach it before it can hand over. */
async function followerIsFull(cluster: ShardCluster, callers: Callers): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("trial");
  const { shard, leader } = await ledShard(cluster);
  const follower = dice.pick(cluster.holdersOf(shard).filter((one) => one !== leader));
  await cluster.withFullDisks([follower], async () => {
    follower.stop(false);
    await log.sleep(900);
    leader.stop(false);
    // It may have too little space even to start.
    await allServe(cluster, callers, `with the disk of ${follower.name} full`, { unused: follower });
  });
  cluster.reach("a leader stops while a follower's disk is full");
}

async function drainWithNodeDown(cluster: ShardCluster): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("trial");
  const followers = cluster.machines.filter(({ running }) => running!.node.status().role !== "leader");
  const absent = dice.pick(followers);
  absent.stop(false);
  absent.downUntil = Number.POSITIVE_INFINITY;
  // Repairs begin after this, and may overlap.
  const end = log.now + 0.9 * cluster.replaceAfterMs;
  await log.sleep(100);
  drain(cluster, dice.pick(followers.filter((one) => one !== absent))).catch(log.fail);
  for (; log.now < end; await log.sleep(20)) {
    const { moves = [], shards = [] } = cluster.placement ?? {};
    demand(moves.length <= 1, () => `oneMove: without node ${absent.id}, ${JSON.stringify(moves)}`);
    if (moves.some(({ shard }) => shards[shard]!.nodes.includes(absent.id)))
      cluster.reach("a drain moves a shard that has a copy down");
  }
}

/** The only spare node is drained at about the time when it gets its first vote. Slow disks widen that moment. */
async function moveIsGivenUp(cluster: ShardCluster): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("trial");
  const target = cluster.add(0) as ShardMachine;
  let isClose = false;
  cluster.onReport = ({ copies }) => {
    isClose = copies.some(({ members }) =>
      members.some(({ node, hasStarted }) => node === target.id && hasStarted),
    );
    if (!isClose) return;
    cluster.onReport = null;
    for (const machine of cluster.machines)
      for (const { disk } of machine.copies.values()) disk.manners.slowness = 60;
  };
  await admit(cluster, target);
  // With zones, it may get no copy.
  for (const end = log.now + 3000; !isClose; await log.sleep(10)) if (log.now > end) return;
  await log.sleep(dice.below(50));
  if (cluster.isMoving) cluster.reach("a move is given up, and no other node can take the copy");
  await drain(cluster, target);
}

/** Nodes join until no zone has half of them. Then the largest zone is destroyed. */
async function zoneIsLost(cluster: ShardCluster, callers: Callers): Promise<void> {
  const machinesIn = (zone: string): ShardMachine[] => cluster.machines.filter((one) => one.zone === zone);
  const bySize = (): string[] =>
    ["zone 0", "zone 1", "zone 2"].sort((a, b) => machinesIn(a).length - machinesIn(b).length);
  const doomed = machinesIn(bySize().at(-1)!);
  const before = cluster.machines.length;
  while (cluster.machines.length <= 2 * doomed.length) {
    const [zone] = bySize();
    await admit(cluster, Object.assign(cluster.add(0), { zone }));
  }
  await cluster.whole();
  await cluster.site.log.sleep(PROMOTIONS_MS);
  const voters = cluster.serving[0]!.node.members().filter(({ isVoter }) => isVoter);
  if (voters.length > Math.max(before, PLACEMENT_VOTERS))
    cluster.reach("the placement group has extra voters when a zone is lost");
  cluster.isHealing = true;
  for (const machine of doomed) {
    machine.stop(true);
    machine.isGone = true;
  }
  await allServe(cluster, callers, `without ${doomed[0]!.zone}`);
  await cluster.whole();
  cluster.reach("a zone is lost for good");
}

/** Only without faults, because a leader that has failed is given its shard back ever more slowly. */
async function leadersSpread(cluster: ShardCluster): Promise<void> {
  const isEven = (): boolean => {
    const { shards } = cluster.placement!;
    const ledBy = (node: number): number => shards.filter(({ leader }) => leader === node).length;
    return shards.every(
      ({ leader, nodes }) => leader !== 0 && nodes.every((node) => ledBy(node) + 1 >= ledBy(leader)),
    );
  };
  await cluster.until(
    isEven,
    () => `healsEvenly: the leaders are ${JSON.stringify(cluster.placement!.shards)}`,
  );
}

/** The cluster need not be whole afterwards. */
export async function tryAtRest(cluster: ShardCluster, callers: Callers): Promise<void> {
  if (cluster.isCalm) await leadersSpread(cluster);
  if (cluster.mayLackSpace) {
    await cluster.site.log.sleep(SPACE_NOTICED_MS);
    cluster.mayLackSpace = false;
    await cluster.whole();
  }
  const trials = {
    nothingMoves,
    placementGroupIsDown,
    leaderIsFrozen,
    leaderIsFull,
    followerIsFull,
    shardIsDown,
    drainWithNodeDown,
    moveIsGivenUp,
    zoneIsLost,
    allButOneRestart,
    forgetVolumes,
    replaceInTurn,
    copiesAreDeleted,
    replacementCompletesLate,
    slowCallIsAnswered,
    endlessCallCostsOneNode,
    minorityStaysSick,
  };
  const mayLose = !cluster.isCalm && cluster.copies === 3;
  // A spare node rebuilds the lost copies before a replacement has started, which leaves little to test.
  const hasSpareNode = cluster.machines.length > cluster.copies;
  const name = cluster.site.dice.fork("trial").chooseWeighted("trial", {
    nothingMoves: 3,
    placementGroupIsDown: 2,
    leaderIsFrozen: cluster.copies >= 3 ? 3 : 0,
    leaderIsFull: cluster.copies >= 3 ? 1 : 0,
    followerIsFull: cluster.copies >= 3 ? 2 : 0,
    shardIsDown: 1,
    moveIsGivenUp: cluster.machines.length === cluster.copies ? 4 : 0,
    drainWithNodeDown: cluster.copies >= 3 && cluster.machines.length >= cluster.copies + 2 ? 5 : 0,
    zoneIsLost: mayLose && cluster.zones === 3 ? 10 : 0,
    allButOneRestart: mayLose ? 2 : 0,
    forgetVolumes: cluster.isCalm ? 0 : 2,
    replaceInTurn: mayLose ? (hasSpareNode ? 2 : 12) : 0,
    copiesAreDeleted: mayLose ? 2 : 0,
    replacementCompletesLate: mayLose && cluster.machines.length >= 5 ? 5 : 0,
    slowCallIsAnswered: !cluster.isCalm ? 2 : 0,
    endlessCallCostsOneNode: mayLose ? 2 : 0,
    minorityStaysSick: !cluster.isCalm && cluster.copies >= 3 ? 10 : 0,
  });
  cluster.site.log.tell("-", `trial: ${name}`);
  await trials[name](cluster, callers);
}
