// The faults that need to know nothing about the product on a machine. Each is over when its promise resolves.
import type { Machine } from "./machine.js";
import type { Site } from "./site.js";

export async function pause({ log }: Site, machine: Machine, ms: number): Promise<void> {
  const life = machine.process?.life;
  if (life === undefined || life.isPaused) return;
  machine.tell(`* is paused for ${Math.round(ms)} ms`);
  life.isPaused = true;
  await log.sleep(ms);
  life.resume();
}

/** A later partition takes the place of this one. */
export async function cutOff(site: Site, machines: readonly Machine[], ms: number): Promise<void> {
  for (const machine of machines) machine.tell(`* is cut off for ${Math.round(ms)} ms`);
  site.partition(machines);
  const { side } = site;
  await site.log.sleep(ms);
  if (site.side === side) site.endPartition();
}

export async function loseMessages(site: Site, machine: Machine, ms: number): Promise<void> {
  machine.tell(`* loses, repeats and reorders messages for ${Math.round(ms)} ms`);
  site.degradeLinks(machine, { loss: 0.1, doubling: 0.1, jitter: 10 });
  await site.log.sleep(ms);
  site.mendLinks();
}

export interface Rollout<Kind extends Machine> {
  /** Resolves when it is that machine's turn. */
  before(machine: Kind, old: readonly Kind[]): Promise<unknown>;
  restart(machine: Kind): unknown;
}

/** The next release of Synod rolls through the machines that lack it. Resolves with those. */
export async function rollUpgrade<Kind extends Machine>(
  { settings }: Site,
  machines: readonly Kind[],
  { before, restart }: Rollout<Kind>,
): Promise<Kind[]> {
  const [, newest] = settings.versions;
  const old = machines.filter(({ version }) => version < newest);
  for (const machine of old) {
    await before(machine, old);
    machine.version = newest;
    await restart(machine);
  }
  return old;
}
