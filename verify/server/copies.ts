// Copies of a discovered cluster's disks run on the same network, with the same secret and token. They must never mix
// with the originals (G10, G11). They are a site of their own, so links between the two are judged instead of made.
import type { Machine } from "../world/machine.js";
import { Site } from "../world/site.js";

const LOOK_MS = 100;
const TWIN_MS = 2000;

/** A clone for staging, with its own DNS. Its machines get addresses that originals have had, and the reverse. */
export async function runClone(original: Site, ms: number): Promise<void> {
  const { dice, log } = original;
  const left = dice.chance(0.3) ? dice.pick(original.machines) : null;
  const clone = copyOf(
    original,
    original.machines.filter((machine) => machine !== left),
  );
  const wiped = original.settings.size >= 3 ? clone.machines[0] : undefined;
  const remembered = original.machines.map(({ address }) => address);
  await watch(clone, ms, () => {
    for (const machine of clone.machines) {
      if (dice.chance(0.2)) machine.start();
      if (!dice.chance(0.02)) continue;
      if (machine === wiped) machine.wipe();
      machine.stop(false);
      machine.address = clone.freeAddress();
      if (remembered.includes(machine.address)) log.reach("a copy gets the former address of an original");
    }
    if (clone.machines.length > 1 && clone.isWhole) log.reach("copies run as a cluster of their own");
  });
  end(clone);
}

/** A copy of one running member, which DNS lists too. It must stay out even while the original restarts. */
export async function runTwin(original: Site): Promise<void> {
  const machine = original.dice.pick(original.machines);
  const twin = copyOf(original, [machine]);
  original.dns = twin.dns = "shared";
  // One that restarts has no link that would show it which of the two is the original.
  const other = original.dice.pick(original.machines);
  if (other !== machine) other.stop(false);
  other.start();
  twin.machines[0]!.start();
  await watch(twin, TWIN_MS);
  machine.stop(false);
  await watch(twin, TWIN_MS / 2);
  machine.start();
  await watch(twin, TWIN_MS / 2);
  end(twin);
  original.log.reach("a member runs twice");
}

function copyOf(original: Site, machines: readonly Machine[]): Site {
  const { log, dice, settings, observer } = original;
  log.tell("-", `the disks of ${machines.map(({ name }) => name)} are copied`);
  const site = new Site(log, dice, { ...settings, backupMs: 0 }, { ...observer, follow: () => {} });
  site.neighbour = original;
  original.neighbour = site;
  for (const machine of machines) site.add(machine.version, machine.name).copyDiskOf(machine);
  return site;
}

async function watch(site: Site, ms: number, disturb = () => {}): Promise<void> {
  for (let passed = 0; passed < ms; passed += LOOK_MS) {
    await site.log.sleep(LOOK_MS);
    disturb();
    for (const one of [site, site.neighbour!]) checkApart(one, one.neighbour!);
  }
}

function checkApart({ machines, log }: Site, other: Site): void {
  for (const { name, address, process, member } of machines) {
    if (!process?.identity || process.life.isPaused) continue;
    for (const { diskId = "", name: foreign } of member!.replica.roster?.members ?? [])
      if (other.newDisks.has(diskId))
        log.violate(`neverMix: ${name} has admitted ${foreign} of another site`);
    const dialled = other.machines.filter((one) => [...process.peers.values()].includes(one.address));
    for (const { name: foreign, process: called } of dialled) {
      if (called === null || called.life.isPaused) continue;
      called.port?.onCaller(address);
      // One side is enough: it would take the other one for a later start of the same disk.
      if (
        called.identity &&
        (called.recognizes(process.identity, address) || process.recognizes(called.identity))
      )
        log.violate(`neverMix: ${name} at ${address} connects to ${foreign} of another site`);
    }
  }
}

function end(site: Site): void {
  for (const machine of site.machines) machine.stop(false);
  site.neighbour!.neighbour = null;
  site.neighbour!.newDisks.clear();
}
