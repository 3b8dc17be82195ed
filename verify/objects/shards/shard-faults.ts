// What happens to a cluster with shards, besides the faults of every cluster of objects.

import { isBusy } from "../../../src/library/replica/calls/errors.js";
import { MemberError } from "../../../src/library/replica/members/member-error.js";
import { readIdentity } from "../../../src/library/wal/identity.js";
import { injects } from "../../search/current-run.js";
import { admit, FAULTS_MS, upgradeFirst, upgradeSynod } from "../faults.js";
import { dropReservationsOfGone, forgetVolumes, joinWithWrongOptions, replaceInTurn } from "./operator.js";
import { MOST_NODES, type ShardCluster } from "./shard-cluster.js";
import type { ShardMachine } from "./shard-machine.js";

/** One fault that passes, at a random time. */
export async function injectShardFault(cluster: ShardCluster): Promise<void> {
  const { log, network } = cluster.site;
  const dice = cluster.site.dice.fork("shard fault");
  await cluster.waitForRandomMoment(dice);
  const machine = dice.pick(cluster.machines);
  const ms = dice.below(3000);
  const copy = machine.copyOf(dice.below(cluster.shards));
  const kind = dice.chooseWeighted("shardFault", {
    placement: 2,
    noise: 2,
    blink: 2,
    disk: 2,
    absence: 1,
    full: 2,
  });
  if (!injects(kind)) return;
  machine.tell(`* fault: ${kind} for ${ms} ms`);
  if (kind === "placement") {
    if (cluster.isMoving) cluster.reach("the placement group loses its majority during a move");
    cluster.placementOutages += 1;
    await log.sleep(ms);
    cluster.placementOutages -= 1;
  } else if (kind === "noise") {
    cluster.setWires({ loss: 0.03 });
    await log.sleep(ms);
    cluster.setWires({ loss: 0 });
  } else if (kind === "blink") {
    for (const other of cluster.machines) network.blink(machine.id, other.id);
  } else if (kind === "absence") {
    machine.stop(true);
    machine.downUntil = Math.max(machine.downUntil, log.now + cluster.replaceAfterMs + ms);
  } else if (kind === "full") {
    const filled = cluster.machines.filter((one) => one === machine || dice.chance(0.2));
    await cluster.withFullDisks(filled, () => log.sleep(2 * ms));
  } else if (copy !== undefined) {
    copy.mayFail = true;
    copy.disk.manners.writeError = 0.3;
    await log.sleep(ms);
    copy.disk.heal();
  }
}

/** The last node with the old Synod may have to take over copies before its turn. */
export function upgradeWithMoves(cluster: ShardCluster): Promise<void> {
  const dice = cluster.site.dice.fork("drain in upgrade");
  return upgradeSynod(cluster, async (last) => {
    const others = startedMembers(cluster).filter((one) => one !== last);
    if (cluster.hasCatalog && others.length >= cluster.copies && dice.decide("drainsInUpgrade", 0.7))
      await drain(cluster, dice.pick(others));
  });
}

/** In the end, every copy uses the newest protocol version that all nodes know. */
export async function checkUpgraded(cluster: ShardCluster): Promise<void> {
  const known = Math.min(...cluster.machines.map(({ version }) => version));
  for (const { name, copies } of cluster.machines)
    for (const { shard, disk } of copies.values())
      await cluster.until(
        async () => (await readIdentity(disk.memory))!.version! >= known,
        () => `progress: shard ${shard} on ${name} never uses protocol version ${known}`,
      );
}

/** Without those that are leaving. */
function startedMembers({ serving, machines }: ShardCluster): ShardMachine[] {
  const started = serving.flatMap(({ node }) => node.members()).filter(({ hasStarted }) => hasStarted);
  return machines.filter(({ id, isLeaving }) => !isLeaving && started.some((one) => one.id === id));
}

/** Nodes join, are drained and lose data, mostly before the last change is done. */
export async function changeNodes(cluster: ShardCluster): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("changes");
  const changes: Promise<void>[] = [];
  await log.sleep(dice.below(FAULTS_MS / 3));
  await cluster.until(
    () => cluster.hasCatalog,
    () => "progress: the shards are not formed",
  );
  for (let left = dice.choose("changes", [1, 2, 3, 4]); left > 0; left -= 1) {
    const [move] = cluster.placement?.moves ?? [];
    const members = startedMembers(cluster);
    const moving = members.filter(({ id }) => move?.from.includes(id) || move?.to.includes(id));
    const machine =
      members.length === 0 ? undefined : dice.pick(moving.length > 0 && dice.chance(0.7) ? moving : members);
    const mayErr = !cluster.isCalm && !cluster.isHealing;
    const mayLose = mayErr && cluster.copies >= 3;
    const kind = dice.chooseWeighted("change", {
      join: 3,
      drain: 2,
      lose: mayLose ? 3 : 0,
      forget: mayErr ? 1 : 0,
      replace: mayLose ? 1 : 0,
    });
    if (machine === undefined || kind === "join") changes.push(join(cluster));
    else if (kind === "forget") changes.push(forgetVolumes(cluster));
    else if (kind === "replace") changes.push(replaceInTurn(cluster));
    else {
      if (moving.includes(machine))
        cluster.reach(`a node ${kind === "drain" ? "is drained" : "loses data"} during a move`);
      changes.push(
        kind === "drain" ? drain(cluster, machine) : cluster.whileHealing(() => loseData(cluster, machine)),
      );
    }
    await log.sleep(dice.below(dice.choose("maxChangeGapMs", [1000, 3000])));
  }
  await Promise.all(changes);
}

async function join(cluster: ShardCluster): Promise<void> {
  if (cluster.machines.length >= MOST_NODES) return;
  if (cluster.machines.length >= 5) cluster.reach("a node joins as a learner of the placement group");
  const machine = cluster.add(0) as ShardMachine;
  await (cluster.site.dice.fork("newcomer").decide("hasWrongNewcomer", 0.25)
    ? joinWithWrongOptions(cluster, machine)
    : admit(cluster, machine));
}

/** Like an autoscaler, it keeps enough machines for all copies, for ever. */
export async function keepNodes(cluster: ShardCluster): Promise<void> {
  const leftBehindSince = new Map<ShardMachine, number>();
  for (const { log } = cluster.site; ; await log.sleep(1000)) {
    upgradeLeftBehind(cluster, leftBehindSince);
    dropReservationsOfGone(cluster);
    if (cluster.machines.filter(({ isLeaving }) => !isLeaving).length < cluster.copies)
      await admit(cluster, cluster.add(0));
  }
}

/** How long the operator takes to read that a node is refused. */
const NOTICE_MS = 10_000;

/**
 * If the cluster has raised its version since it removed an absent node, it refuses that node as too old. The operator
 * does what that message says, and only then does the node learn that it was removed.
 */
function upgradeLeftBehind(cluster: ShardCluster, since: Map<ShardMachine, number>): void {
  const { log, settings } = cluster.site;
  for (const machine of cluster.machines) {
    if (machine.id === 0 || machine.version === settings.versions[1]) continue;
    // A node that has not joined yet lists only itself, with the id 0.
    const joined = cluster.serving.filter(({ node }) => node.members().some(({ id }) => id !== 0));
    const isRemoved = joined.some(({ node }) => node.members().every(({ id }) => id !== machine.id));
    if (!isRemoved) continue;
    const first = since.get(machine) ?? log.now;
    since.set(machine, first);
    if (log.now - first < NOTICE_MS) continue;
    machine.version = settings.versions[1];
    machine.stop(false);
  }
}

export async function drain(cluster: ShardCluster, machine: ShardMachine): Promise<void> {
  const { log } = cluster.site;
  machine.tell("* is drained");
  machine.isLeaving = true;
  upgradeFirst(cluster, machine);
  let asked: unknown;
  const ask = async (): Promise<void> => {
    const { running } = machine;
    if (running === null || running === asked || !cluster.serving.includes(running)) return;
    asked = running;
    try {
      await running.node.drain();
    } catch (error) {
      if (!isBusy(error) && !(error instanceof MemberError) && machine.running === running) throw error;
      await log.sleep(300);
      asked = undefined;
      return;
    }
    cluster.reach("a node is drained");
    machine.isGone = true;
    machine.stop(false);
  };
  await cluster.until(
    () => {
      ask().catch(log.fail);
      return machine.isGone;
    },
    () => `progress: ${machine.name} is never drained`,
  );
}

/** The source or the target of the next move loses data. */
export async function loseDataInMove(cluster: ShardCluster): Promise<void> {
  await cluster.waitForMove(FAULTS_MS);
  const [move] = cluster.placement?.moves ?? [];
  const moving = startedMembers(cluster).filter(({ id }) => move?.from.includes(id) || move?.to.includes(id));
  if (moving.length === 0 || !cluster.hasCatalog || cluster.isHealing || !cluster.hasSpareCopy) return;
  cluster.reach("a node loses data during a move");
  await cluster.whileHealing(() => loseData(cluster, cluster.site.dice.fork("loss in move").pick(moving)));
}

async function loseData(cluster: ShardCluster, machine: ShardMachine): Promise<void> {
  const dice = cluster.site.dice.fork("loss");
  const { id, copies } = machine;
  const kind = dice.chooseWeighted("loss", { death: 3, disk: 1, folder: copies.size > 0 ? 2 : 0 });
  machine.stop(true);
  machine.tell(`* suffers a loss: ${kind}`);
  if (kind === "death") {
    machine.isGone = true;
    cluster.reach("a node dies for good");
  } else if (kind === "folder") {
    copies.delete(dice.pick([...copies.keys()]));
    cluster.reach("a node loses the folder of a copy");
  } else {
    machine.wipe();
    cluster.reach("a node loses its disk");
    await admit(cluster, machine, id);
  }
}
