// What happens to a cluster while it serves: faults, an upgrade of Synod and a change of members, all at the same time.

import { isBusy } from "../../src/library/replica/calls/errors.js";
import { MemberError } from "../../src/library/replica/members/member-error.js";
import { injects } from "../search/current-run.js";
import { cutOff, pause, rollUpgrade } from "../world/faults.js";
import type { Cluster } from "./cluster.js";
import type { NodeMachine, Running } from "./node-machine.js";

export const FAULTS_MS = 12_000;

/** One fault, at a random time. Resolves when it is over. */
export async function injectFault({ site, model, machines }: Cluster, withinMs = FAULTS_MS): Promise<void> {
  const { log } = site;
  const dice = site.dice.fork("fault");
  await log.sleep(dice.below(withinMs));
  const leader = machines.find(({ isLeader }) => isLeader);
  const machine = (dice.chance(0.5) ? leader : undefined) ?? dice.pick(machines);
  const ms = dice.below(dice.choose("maxFaultMs", [100, 3000]));
  const kind = dice.chooseWeighted("fault", { crash: 3, blackout: 1, close: 2, cut: 4, pause: 1, clock: 2 });
  if (!injects(kind)) return;
  if (kind === "clock") machine.moveClock(dice.pick([ms, -ms]));
  else if (kind === "cut") await cutOff(site, [machine, ...machines.filter(() => dice.chance(0.2))], ms);
  else if (kind === "pause") await pause(site, machine, ms);
  else {
    if (kind === "blackout") model.reached.add("all nodes lose their power");
    for (const one of kind === "blackout" ? machines : [machine]) {
      one.downUntil = Math.max(one.downUntil, log.now + ms);
      if (kind === "close") one.close();
      else one.stop(true);
    }
  }
}

/** An operator gives one node a wrong clock for a while. Each group needs another voter whose clock can be compared. */
export async function setWrongYear({ site, model, machines }: Cluster): Promise<void> {
  const { log } = site;
  const dice = site.dice.fork("wrong year");
  await log.sleep(dice.below(FAULTS_MS));
  await dice.pick(machines).withWrongYear(() => {
    model.reached.add("a clock is a year ahead");
    return log.sleep(dice.below(5000));
  });
}

/** An effect then runs twice, which a crash at a random time seldom brings about. */
export async function crashAfterEffect(cluster: Cluster): Promise<void> {
  if (!injects("crash after an effect")) return;
  cluster.crashesAfterEffect = true;
  await cluster.site.log.sleep(FAULTS_MS / 2);
  cluster.crashesAfterEffect = false;
}

/** The next release of Synod rolls through the nodes. `beforeLast` is awaited before the last one has its turn. */
export async function upgradeSynod(
  cluster: Cluster,
  beforeLast?: (machine: NodeMachine) => Promise<void>,
): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("upgrade");
  const old = await rollUpgrade(cluster.site, cluster.machines, {
    async before(machine, all) {
      await log.sleep((dice.next() * FAULTS_MS) / Math.max(3, all.length));
      if (machine === all.at(-1)) await beforeLast?.(machine);
    },
    restart(machine) {
      machine.close();
      cluster.model.reached.add("Synod is upgraded");
    },
  });
  if (old.length === 0) return;
  // The calls that this node logs meanwhile may come after the first batch.
  await log.sleep(dice.below(100));
  await cutOff(cluster.site, [dice.pick(old)], 100 + dice.below(500));
}

/** A node is replaced: by itself with an empty disk, or by a new one that joins first. */
export async function replaceNode(cluster: Cluster): Promise<void> {
  const { site, model } = cluster;
  const { log, settings } = site;
  const dice = site.dice.fork("replacement");
  await log.sleep(dice.below(FAULTS_MS / 2));
  await cluster.whole();
  const old = dice.pick(cluster.withState);
  const id = old.process!.identity!.replica;
  if (settings.size >= 3 && dice.chance(0.5)) {
    old.wipe();
    model.reached.add("a node loses its disk");
    return admit(cluster, old, id);
  }
  await admit(cluster, cluster.add(old.release));
  await cluster.whole();
  old.isLeaving = true;
  upgradeFirst(cluster, old);
  await insist(
    cluster,
    (node) => node.removeMember(id),
    (node) => node.members().every((member) => member.id !== id),
  );
  old.stop(false);
  site.disconnect(old);
  model.reached.add("a node is added and another is removed");
}

/** A release comes into force without the nodes that are joining or leaving, and stops those that lack it. */
export function upgradeFirst({ machines }: Cluster, machine: NodeMachine): void {
  machine.isUpgradedFirst = true;
  machine.release = Math.max(...machines.map(({ release }) => release));
  if (machine.running?.release !== machine.release) machine.stop(false);
}

export async function admit(cluster: Cluster, machine: NodeMachine, replaces?: number): Promise<void> {
  upgradeFirst(cluster, machine);
  if (cluster.site.settings.discovers) return;
  const { name, address } = machine;
  Object.assign(machine, { joins: true, downUntil: Number.POSITIVE_INFINITY });
  await insist(
    cluster,
    // With shards, the old one may have been removed for its absence.
    (node) =>
      node.addMember({ name, address, replaces: node.members().find(({ id }) => id === replaces)?.id }),
    (node) => node.members().some((member) => member.name === name && member.id !== replaces),
  );
  machine.downUntil = 0;
}

type Node = Running["node"];

/** Under faults, a change may fail or have its effect unnoticed. */
function insist(
  cluster: Cluster,
  change: (node: Node) => Promise<unknown>,
  isDone: (node: Node) => boolean,
): Promise<void> {
  const { log } = cluster.site;
  const attempt = async (): Promise<boolean> => {
    const node = cluster.serving.find((one) => one.node.status().role === "leader")?.node;
    if (node === undefined) return false;
    if (isDone(node)) return true;
    change(node).catch((error) => isBusy(error) || error instanceof MemberError || log.fail(error));
    await log.sleep(500);
    return false;
  };
  return cluster.until(attempt, () => "progress: the members do not change");
}
