// The faults that a machine keeps for a long time, whatever product it runs.
import type { Machine } from "./machine.js";
import type { Site } from "./site.js";
import type { LastingFault } from "./situations.js";

const DAY_MS = 86_400_000;
/** Under a container's limit, a process runs for a part of each period. */
const CPU_PERIOD_MS = 100;
const CPU_QUOTA_MS = 20;
/** For each machine, since it asks and is asked by all: enough for ten rounds of the slowest inquiries. */
const REJOIN_TIMEOUT_MS = 60_000;

export interface Patient {
  readonly site: Site;
  readonly machine: Machine;
  /** The speeds that a thin link may have. They must suit what the product's callers send. */
  readonly thinBytesPerMs: readonly number[];
  isOver(): boolean;
}

/** Each lasts until `isOver`, and until `cure` is called. */
export const SICKNESSES: Record<LastingFault, (patient: Patient) => unknown> = {
  async "a minority stays in a restart loop"({ site: { dice, log }, machine, isOver }) {
    const upMs = dice.pick([200, 1000, 2500]);
    while (!isOver()) {
      machine.stop(dice.chance(0.5));
      await log.sleep(dice.below(500));
      if (machine.process === null) machine.start();
      await log.sleep(upMs);
    }
  },
  "a minority's disks stay full": ({ machine }) => machine.setFull(true),
  "a minority's disks hang": ({ machine }) => machine.setDiskAilment("hangs"),
  "a minority's disks stay a hundred times slower": ({ machine }) =>
    machine.setDiskAilment("isHundredTimesSlower"),
  "a minority's opens fail": ({ machine }) => machine.setDiskAilment("hasNoDescriptors"),
  "a minority's links stay thin": ({ site, machine, thinBytesPerMs }) =>
    site.degradeLinks(machine, { bytesPerMs: site.dice.pick(thinBytesPerMs) }),
  "a minority's clocks stay wrong": ({ site, machine }) =>
    machine.setClockError(site.dice.pick([-DAY_MS, DAY_MS])),
  "a minority stays short of CPU": starve,
  "a minority's commands stay slow": ({ site, machine }) => {
    machine.commandMs = site.dice.choose("commandMs", [10, 30, 60]);
  },
};

/** Ends any of the `AILMENTS`. */
export function endAilment(site: Site, machine: Machine): void {
  machine.setFull(false);
  machine.setDiskAilment(null);
  machine.commandMs = site.settings.commandMs;
}

export function cure(site: Site, machine: Machine): void {
  endAilment(site, machine);
  machine.inquiryMs = 0;
  if (machine.process !== null) machine.setClockError(0);
  site.mendLinks();
}

/** The machine restarts, and must connect to the healthy ones again however slow it is (`slowRejoins`). */
async function starve({ site, machine, isOver }: Patient): Promise<void> {
  const { dice, log } = site;
  // An inquiry costs a TLS handshake, which is most of what a process does until it is connected.
  machine.inquiryMs = dice.choose("inquiryMs", [400, 1200, 3000]);
  machine.stop(false);
  machine.start();
  const started = machine.process;
  let hasRejoined = false;
  for (const end = log.now + REJOIN_TIMEOUT_MS * site.machines.length; !hasRejoined || !isOver();) {
    await log.sleep(CPU_QUOTA_MS);
    const life = machine.process?.life;
    if (life !== undefined) life.isPaused = true;
    await log.sleep(CPU_PERIOD_MS - CPU_QUOTA_MS);
    life?.resume();
    // With `replaceAfterMs` it may be removed meanwhile, and exits as soon as it is connected and hears that.
    hasRejoined ||= machine.process !== started || isLinkedToHealthy(site, machine);
    if (!hasRejoined && log.now > end)
      log.violate(`slowRejoins: ${machine.name} has not connected to the others`);
  }
}

/** Another starved machine is judged by itself. */
function isLinkedToHealthy({ machines, network }: Site, machine: Machine): boolean {
  const own = machine.process?.identity?.replica;
  const others = machines.flatMap(
    (other) => (other.inquiryMs === 0 && other.process?.identity?.replica) || [],
  );
  return own !== undefined && others.every((other) => network.isLinked(own, other));
}
