// An operator who is hasty and makes mistakes, but destroys nothing unless the cluster has agreed to it.
import { isBusy } from "../../../src/library/replica/calls/errors.js";
import { MemberError } from "../../../src/library/replica/members/member-error.js";
import { demand } from "../../server/checks/answers.js";
import { admit, FAULTS_MS, upgradeFirst } from "../faults.js";
import type { ShardCluster } from "./shard-cluster.js";
import type { ShardMachine } from "./shard-machine.js";

/** With this, a new copy takes several seconds, as one with much data does. */
export const SLOW_COPIES = 250;

/** Gives `machine` a wrong value of the option `shards` until `meanwhile` has ended. 1 leaves the option out. */
async function withWrongShards(
  machine: ShardMachine,
  shards: number,
  meanwhile: () => Promise<void>,
): Promise<void> {
  machine.tell(`* is given ${shards} shards by mistake`);
  machine.stop(false);
  machine.wrongShards = shards;
  await meanwhile();
  machine.stop(false);
  machine.wrongShards = undefined;
}

function drawWrongShards({ site, shards }: ShardCluster): number {
  return site.dice.fork("wrong shards").decide("omitsShards", 0.5) ? 1 : shards + 1;
}

/** Call this before the first start. The simulated network does not keep listed nodes of different clusters apart. */
export async function foundWithWrongOptions(cluster: ShardCluster): Promise<void> {
  const { log, settings } = cluster.site;
  const dice = cluster.site.dice.fork("wrong founder");
  const shards = settings.discovers ? drawWrongShards(cluster) : cluster.shards + 1;
  await withWrongShards(dice.pick(cluster.machines), shards, () => log.sleep(dice.below(4000)));
  cluster.reach("a first node has wrong options");
}

export async function joinWithWrongOptions(cluster: ShardCluster, machine: ShardMachine): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("wrong newcomer");
  await withWrongShards(machine, drawWrongShards(cluster), async () => {
    await admit(cluster, machine);
    await log.sleep(500 + dice.below(2000));
    const hasPlace = cluster.serving.some(({ node }) =>
      node.members().some(({ name, hasStarted }) => name === machine.name && hasStarted),
    );
    demand(machine.id === 0 && !hasPlace, () => `refusesWrongOptions: ${machine.name} has joined`);
  });
  cluster.reach("a new node has wrong options");
}

/** One fault that passes, at a random time. */
export async function restartWithWrongOptions(cluster: ShardCluster): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("wrong restart");
  await log.sleep(dice.below(FAULTS_MS));
  const machine = dice.pick(cluster.machines);
  if (machine.copies.size === 0 || machine.wrongShards !== undefined) return;
  await withWrongShards(machine, drawWrongShards(cluster), () => log.sleep(dice.below(1000)));
  cluster.reach("a node restarts with wrong options");
}

/**
 * So many nodes start without their volumes that a shard loses its majority, and the operator or discovery tries to
 * replace them. Those that the cluster accepts keep their new disks, and the others get their volumes back.
 */
export async function forgetVolumes(cluster: ShardCluster): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("forgotten volumes");
  const holders = cluster.holdersOf(dice.below(cluster.shards));
  const victims = (dice.chance(0.5) ? holders : holders.toReversed()).slice(0, Math.ceil(cluster.copies / 2));
  const end = log.now + 3000 + dice.below(3000);
  await cluster.whileHealing(async () => {
    await Promise.all(victims.map((machine) => forgetVolume(cluster, machine, end)));
  });
  for (const machine of victims) machine.absentCopies = [];
}

async function forgetVolume(cluster: ShardCluster, machine: ShardMachine, end: number): Promise<void> {
  const { log, settings } = cluster.site;
  const dice = cluster.site.dice.fork("forgotten volume");
  const laterMs = dice.below(1500);
  await log.sleep(dice.decide("forgetsAtOnce", 0.5) ? 0 : laterMs);
  const { id, name, address } = machine;
  const mount = machine.unmount();
  upgradeFirst(cluster, machine);
  machine.joins = !settings.discovers;
  for (; log.now < end && machine.id === 0; await log.sleep(300))
    if (!settings.discovers) attempt(cluster, (node) => node.addMember({ name, address, replaces: id }));
  if (machine.id !== 0) return cluster.reach("a node that starts without its volume is replaced");
  mount();
  cluster.reach("a node gets its volume back");
  void dropReservations(cluster, name).catch(log.fail);
}

/** A replacement may have been accepted too late to start. This goes on for ever. */
async function dropReservations(cluster: ShardCluster, name: string): Promise<void> {
  for (const { log } = cluster.site; ; await log.sleep(500)) {
    const machine = cluster.machines.find((one) => one.name === name);
    // A machine with an empty disk needs its reservation.
    if (machine?.id === 0) continue;
    attempt(cluster, async (node) => {
      const unused = node.members().find((member) => member.name === name && !member.hasStarted);
      if (unused !== undefined && unused.id !== machine?.id) await node.removeMember(unused.id);
    });
  }
}

/** A machine may be drained for good while the operator still adds it again. */
export function dropReservationsOfGone(cluster: ShardCluster): void {
  const isInUse = (name: string): boolean => cluster.machines.some((machine) => machine.name === name);
  const members = cluster.serving.flatMap(({ node }) => node.members());
  const unused = members.find(({ name, hasStarted }) => !hasStarted && name !== "" && !isInUse(name));
  if (unused !== undefined) attempt(cluster, (node) => node.removeMember(unused.id));
}

type Node = ShardCluster["serving"][number]["node"];

/** Asks any node, so that most requests are forwarded to the leader. */
function attempt(cluster: ShardCluster, change: (node: Node) => Promise<unknown>): void {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("operator");
  if (cluster.serving.length === 0) return;
  change(dice.pick(cluster.serving).node).catch((error: unknown) => {
    if (!isBusy(error) && !(error instanceof MemberError)) log.fail(error);
    else if (/shard \d/.test(String(error))) cluster.reach("a replacement is refused because of a shard");
  });
}

/**
 * Like an orchestrator, it destroys the next machine as soon as the new one is ready. It also restarts the new one
 * while that receives its copies, as after a failed probe.
 */
export async function replaceInTurn(cluster: ShardCluster): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("replacement");
  const [first, second] = cluster.holdersOf(dice.below(cluster.shards));
  if (first === undefined || second === undefined) return;
  await cluster.whileHealing(async () => {
    first.slownessOfNewCopies = SLOW_COPIES;
    await replaceDisk(cluster, first);
    const hasCopy = (): boolean => first.copies.size > 0;
    const isDone = (): boolean => first.isReady || first.isGone;
    await cluster.until(
      () => hasCopy() || isDone(),
      () => `progress: ${first.name} gets no copy`,
    );
    await log.sleep(dice.below(1000));
    if (!isDone()) cluster.reach("a new node restarts before it is ready");
    first.stop(dice.chance(0.5));
    first.speedUpCopies();
    // The slow copies come one after the other, so each gets its own time.
    for (let most = first.copies.size; !isDone(); most = first.copies.size) {
      await cluster.until(
        () => isDone() || first.copies.size > most,
        () => `progress: ${first.name} is never ready`,
      );
    }
    first.slownessOfNewCopies = undefined;
    first.speedUpCopies();
    if (first.isGone || second.isGone) return;
    for (let shard = 0; shard < cluster.shards; shard += 1)
      demand(
        cluster.holdersOf(shard).length >= cluster.copies,
        () => `readyMeansWhole: the new ${first.name} is ready, although shard ${shard} lacks a copy`,
      );
    await replaceDisk(cluster, second);
    cluster.reach("a node is destroyed as soon as another is ready");
  });
}

/** The new ones take longer than `ready()` waits for a shard that is down. `ShardMachine` checks that it waits on. */
export async function copiesAreDeleted(cluster: ShardCluster): Promise<void> {
  const machine = cluster.site.dice.fork("trial").pick(cluster.holdersOf(0));
  await cluster.whileHealing(async () => {
    machine.stop(false);
    machine.lostVoters = [...machine.copies.keys()];
    machine.copies.clear();
    machine.slownessOfNewCopies = SLOW_COPIES;
    await cluster.until(
      () => machine.isReady,
      () => `progress: ${machine.name} is never ready`,
    );
    machine.speedUpCopies();
  });
  cluster.reach("a node is ready only when its deleted copies are rebuilt");
}

function replaceDisk(cluster: ShardCluster, machine: ShardMachine): Promise<void> {
  const { id } = machine;
  machine.wipe();
  return admit(cluster, machine, id);
}

/** A node is replaced by mistake, and another dies before the replacement starts. The first one is needed again. */
export async function replacementCompletesLate(cluster: ShardCluster): Promise<void> {
  const { log } = cluster.site;
  const [absent, dead] = cluster.holdersOf(0);
  if (absent === undefined || dead === undefined) return;
  await cluster.whileHealing(async () => {
    absent.stop(false);
    absent.downUntil = Number.POSITIVE_INFINITY;
    upgradeFirst(cluster, absent);
    const successor = cluster.add(absent.release);
    successor.joins = !cluster.site.settings.discovers;
    successor.downUntil = Number.POSITIVE_INFINITY;
    const { name, address } = successor;
    const isAccepted = (): boolean => {
      if (cluster.serving.some(({ node }) => node.members().some((member) => member.name === name)))
        return true;
      const replaces = cluster.placement?.nodes.find(({ id }) => id === absent.id)?.id;
      attempt(cluster, (node) => node.addMember({ name, address, replaces }));
      return false;
    };
    await cluster.until(isAccepted, () => `progress: ${absent.name} cannot be replaced`);
    dead.stop(true);
    dead.isGone = true;
    successor.downUntil = 0;
    await log.sleep(3000);
    if (cluster.placement?.nodes.some(({ id }) => id === absent.id))
      cluster.reach("a node that was replaced is kept, because a shard needs it again");
    absent.downUntil = 0;
  });
}
