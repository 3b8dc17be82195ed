// Members never come back, as many as the cluster tolerates. The others must write, read and renew leases, and an
// operator must be able to replace the missing ones: with a witness, with any quorum sizes, and during a change.
import type { Dice } from "../../dice.js";
import type { HealedCore } from "./healed-core.js";
import { areEnough, survivors } from "./healing.js";
import { Operator } from "./operator.js";

/** As for any healed core. */
const RECOVERY_MS = 10_000;
/** Two request timeouts by a slow clock. A request that is still open then was made by a process that has died. */
const REQUEST_MS = 7500;
/** By then a change that was in flight when the members died is chosen. */
const IN_FLIGHT_MS = 4000;
/** T, measured by a clock that is slow by a fifth. */
const T_MS = 625;
/** Share of the runs without a witness that lose members at the end, and of all these that get other quorum sizes. */
const LOSS_CHANCE = 0.4;
const SIZES_CHANCE = 0.5;

/** The members outside `core` died at the healing, while others were being added and removed. */
export async function outliveChanges(core: HealedCore, random: Dice): Promise<void> {
  const { world } = core;
  core.begin("members die during changes");
  const operator = giveUpOnOthers(core, random);
  await core.until(world.queue.now + IN_FLIGHT_MS, () => false);
  await core.until(world.queue.now + REQUEST_MS, () => world.openMemberRequests === 0);
  operator.regroup();
  // The leader could not know that the new voters of its change were about to die.
  if (!areEnough(world, core.ids)) core.isExcused = true;
  if (await serves(core, "after deaths during changes")) await operator.repair();
}

/** One member misses a replacement, and is back only when others have died. */
export async function outliveLosses(core: HealedCore, random: Dice): Promise<void> {
  const { world } = core;
  if (!core.hosts.some(({ isWitness }) => isWitness) && random.next() >= LOSS_CHANCE) return;
  core.begin("members gone for good");
  const operator = giveUpOnOthers(core, random);
  if (!(await operator.repair()) || !(await core.levelAgain("repair", RECOVERY_MS)) || !core.isSound) return;
  if (random.next() < SIZES_CHANCE) await changeSizes(core, operator, random);
  const { voters, witness } = world.ghost.memberships.newest.membership;
  // Of two replicas and a witness, no running member can be replaced while a replica is away.
  const isWitnessAway = witness !== undefined && (voters.length === 3 || random.next() < 0.5);
  const away = world.host(isWitnessAway ? witness : voters[random.below(voters.length)]!);
  const others = voters.filter((id) => id !== away.id);
  // An idle witness may have written nothing since its disk dropped a write. Then it could not come back.
  if (core.isOver || !areEnough(world, others) || away.disk.hasLiedUnseen) return;
  operator.away = away.id;
  away.kill();
  operator.regroup();
  const added = await operator.add(others[random.below(others.length)]!);
  if (!(await operator.settle())) return;
  operator.away = 0;
  operator.regroup();
  const left = survivors(world, core.ids, random, random.next() < 0.75 ? [away.id, added] : [away.id]);
  for (const id of core.ids) if (!left.includes(id)) operator.destroy(id);
  away.start();
  if ((await serves(core, "after losses")) && (await operator.repair()))
    await serves(core, "after the repair");
}

function giveUpOnOthers(core: HealedCore, random: Dice): Operator {
  const operator = new Operator(core, random);
  const outside = core.world.ids.filter((id) => !core.hosts.includes(core.world.host(id)));
  for (const id of outside) operator.destroy(id);
  return operator;
}

/** Any sizes with which the cluster still tolerates a failure. */
async function changeSizes({ world }: HealedCore, operator: Operator, random: Dice): Promise<void> {
  const { length } = world.ghost.memberships.newest.membership.voters;
  if (length < 4) return;
  const accept = 2 + random.below(length - 2);
  world.reach("losses with other quorum sizes");
  await operator.ask(`quorums of ${accept} to accept`, (replica) => replica.changeQuorums({ accept }));
}

async function serves(core: HealedCore, what: string): Promise<boolean> {
  return (
    (await core.levelAgain(what, RECOVERY_MS)) &&
    (await core.demand(
      core.world.queue.now + RECOVERY_MS,
      () => core.areClientsIdle,
      () => `${what}: operations pending`,
    )) &&
    (await core.mustDoInTheEnd(core.hosts, RECOVERY_MS, what)) &&
    core.mustRenew(core.hosts, T_MS, what)
  );
}
