// An operator puts last night's copy of one member's disk back, and restarts members until it might work. The copy has
// forgotten votes, so it must stay out (G2), whoever restarts how often.
import { Machine } from "../world/machine.js";
import type { Site } from "../world/site.js";

const LOOK_MS = 100;
/** Long enough for all members to start and connect. */
const ROUND_MS = 1500;
const ROUNDS = 4;

/** `heal` resolves with whether the cluster is whole. In the end, the member has its own disk again. */
export async function restoreOldCopy(site: Site, heal: () => Promise<boolean>): Promise<void> {
  const { dice, log } = site;
  const restored = dice.pick(site.machines);
  const others = site.machines.filter((machine) => machine !== restored);
  const { replica } = restored.process!.identity!;
  const spare = new Machine(site, restored.name, restored.address, restored.version);
  restored.tell("* its disk is copied");
  spare.copyDiskOf(restored);
  for (let restarts = 1 + dice.below(2); restarts > 0; restarts -= 1) {
    restored.stop(false);
    if (!(await heal())) return;
    await log.sleep(ROUND_MS);
  }
  if (restored.process?.identity?.replica !== replica) return;

  swapDisks(restored, spare);
  for (let crashes = dice.below(4); crashes > 0; crashes -= 1) await crashWhileStarting(site, restored);
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const machine of site.machines) if (dice.chance(0.6)) machine.stop(dice.chance(0.5));
    // The copy may also count some starts that nobody sees.
    for (const machine of dice.chance(0.3) ? [restored] : site.machines) machine.start();
    for (let passed = 0; passed < ROUND_MS; passed += LOOK_MS) {
      await log.sleep(LOOK_MS);
      for (const { name, member } of others) {
        if (member?.replica.isOpen && member.replica.status().connected.includes(replica))
          log.violate(`oldCopyStaysOut: ${name} is connected to an old copy of ${restored.name}`);
      }
    }
  }
  swapDisks(restored, spare);
  if (await heal()) log.reach("an old copy of a disk stays out, and the right disk comes back");
}

/** The start is counted, but what it writes in the background is lost. */
async function crashWhileStarting({ log }: Site, machine: Machine): Promise<void> {
  machine.start();
  for (let ms = 0; ms < ROUND_MS && !machine.process?.identity; ms += 1) await log.sleep(1);
  machine.stop(true);
}

function swapDisks(machine: Machine, spare: Machine): void {
  machine.stop(false);
  machine.tell("* gets another disk");
  [machine.disk, spare.disk] = [spare.disk, machine.disk];
  [machine.medium, spare.medium] = [spare.medium, machine.medium];
}
