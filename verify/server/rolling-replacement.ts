// All machines of a discovered cluster are replaced by others with new names, as by an auto scaling group: in any order
// and at any pace, but each step only when the new machines of the last one have said that they are ready (G9).

import type { Machine } from "../world/machine.js";
import type { Site } from "../world/site.js";
import { demand } from "./checks/answers.js";
import type { Operator } from "./operator.js";

const LOOK_MS = 10;
const READY_MS = 30_000;
/** Until the others have surely noticed that a machine without power is silent. */
const SILENT_MS = 2500;

export async function replaceAll(site: Site, operator: Operator): Promise<void> {
  const { dice, log, settings } = site;
  const tolerated = Math.floor((settings.size - 1) / 2);
  const old = [...site.machines];
  const names = old.map(({ name }) => name);
  log.tell("-", "all machines are replaced");
  site.dns = dice.pick(["true", "frozen"]);
  for (let hasFailed = false; old.length > 0;) {
    const startsFirst = tolerated === 0 || dice.chance(0.5);
    const isOrderly = tolerated === 0 || dice.chance(0.5);
    const count = 1 + dice.below(Math.min(old.length, startsFirst && isOrderly ? settings.size : tolerated));
    const going = Array.from({ length: count }, () => old.splice(dice.below(old.length), 1)[0]!);
    if (startsFirst) await startNew(site, count, tolerated);
    // Two failures at once are more than the size promises.
    else if (hasFailed) await log.sleep(2 * SILENT_MS);
    hasFailed = startsFirst && !isOrderly;
    await Promise.all(going.map((machine) => switchOff(site, machine, isOrderly)));
    if (!startsFirst) await startNew(site, count, tolerated);
    if (count > tolerated) log.reach("more members stop in order than a cluster could lose");
    log.reach(
      startsFirst
        ? "a new machine starts before the old one stops"
        : "a new machine starts after the old one is gone",
    );
    if (dice.chance(0.3)) await log.sleep(dice.below(2000));
  }
  if (settings.replaceAfterMs === undefined) for (const name of names) operator.gone.add(name);
}

async function startNew(site: Site, count: number, tolerated: number): Promise<void> {
  const fresh = Array.from({ length: count }, () => site.add(site.settings.versions[1]));
  const started = fresh.map(async (machine) => {
    machine.start();
    await until(site, `${machine.name} does not get ready`, () => machine.process?.isReady === true);
    const { voters, isLearner } = machine.member!.replica;
    const running = site.machines.filter(({ process }) => voters.includes(process?.identity?.replica ?? 0));
    demand(
      !isLearner && 2 * (running.length - tolerated) > voters.length,
      () =>
        `readyIsSafe: ${machine.name} is ready, but of the voters ${voters} only ${running.map(({ name }) => name)} run`,
    );
  });
  await Promise.all(started);
}

async function switchOff(site: Site, machine: Machine, isOrderly: boolean): Promise<void> {
  const { dice, log, machines } = site;
  machine.tell("* is switched off for good");
  if (isOrderly) {
    machine.process!.askToStop("SIGTERM");
    await until(site, `${machine.name} does not stop`, () => machine.process === null);
  } else if (dice.chance(0.5)) machine.stop(false);
  else {
    machine.process!.life.isPaused = true;
    log.time.after(SILENT_MS, () => machine.stop(true));
  }
  machines.splice(machines.indexOf(machine), 1);
}

async function until({ log }: Site, failure: string, isSo: () => boolean): Promise<void> {
  for (const end = log.now + READY_MS; !isSo(); await log.sleep(LOOK_MS))
    demand(log.now < end, () => `progress: ${failure}`);
}
