// An operator gives one machine a wrong clock, while it runs or before it starts. That must not move the cluster's time
// ahead, and a fault must name the replica. A single replica has no other clock to go by, and needs the way back.
import { demand } from "../server/checks/answers.js";
import { DRIFT } from "../world/process.js";
import type { Entry } from "./program.js";
import type { World } from "./world.js";

const ERRORS_MS = [600_000, 3 * 3_600_000, 365 * 86_400_000];
/** The skew of right clocks, the difference that replicas tolerate, and the longest wait for an answer. */
const TOLERATED_MS = 10_000;

export async function setWrongClock(world: World): Promise<void> {
  const { dice, log, settings } = world.site;
  const machine = dice.pick(world.machines);
  const errorMs = dice.pick(ERRORS_MS) * (dice.chance(0.7) ? 1 : -1);
  const { id } = machine.ledger!.status();
  const faultsBefore = world.faults.length;
  const isAtStart = dice.chance(0.5);
  if (isAtStart) await machine.close();
  machine.setClockError(errorMs);
  if (isAtStart) world.reached.add("a replica starts with a wrong clock");
  machine.start();
  await Promise.all([world.depositFor(3000), dice.chance(0.5) && restartAnother(world)]);

  if (settings.size > 1) {
    const isNamed = (): boolean =>
      world.faults.slice(faultsBefore).some(({ code, members }) => code === "CLOCK" && members?.includes(id));
    await world.until(isNamed, `namesTheClock: no fault names replica ${id}`);
    world.reached.add("one clock is wrong, and a fault names its replica");
    for (const { entry } of world.receipts.values())
      demand(
        aheadMs(world, entry) < toleratedMs(world),
        () => `keepsTime: now is ${aheadMs(world, entry)} ms ahead`,
      );
  }
  // Two clocks cannot tell which is right, so they go by the earlier one.
  if (settings.size > 2) await checkTime(world);

  machine.setClockError(0);
  if (settings.size === 1 && errorMs > 0) {
    const isTold = (): boolean => machine.faults.some(({ code }) => code === "TIME_AHEAD");
    await world.until(isTold, "saysSo: no fault says that the cluster's time is ahead");
    await machine.ledger!.resetTime();
    world.reached.add("the cluster's time is wrong, and the operator resets it");
  }
  await world.until(() => world.isWell, "progress: an alarm outlasts the wrong clock");
  await log.sleep(dice.below(2000));
  await checkTime(world);
}

async function restartAnother(world: World): Promise<void> {
  const { dice, log } = world.site;
  const machine = dice.pick(world.machines);
  await log.sleep(dice.below(1000));
  machine.stop(dice.chance(0.5));
  await log.sleep(dice.below(1500));
  machine.start();
}

/** A command at any replica must get the true time. */
async function checkTime(world: World): Promise<void> {
  await world.until(
    () => world.running.every((ledger) => ledger.status().connected.length === world.machines.length - 1),
    "progress: the replicas do not connect",
  );
  for (const machine of world.withState) {
    await machine.ledger!.ready();
    const ms = aheadMs(world, (await world.depositAt(machine))!);
    demand(Math.abs(ms) < toleratedMs(world), () => `keepsTime: at ${machine.name}, now is off by ${ms} ms`);
  }
}

function aheadMs(world: World, { at }: Entry): number {
  return Math.round(at - world.trueTime);
}

function toleratedMs({ site }: World): number {
  return TOLERATED_MS + DRIFT * site.log.now;
}
