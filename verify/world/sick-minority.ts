// A minority of the machines stays sick, and the callers of the others must go on succeeding (`majorityServes`). The
// searches of the server and of objects share this trial.
import { injects } from "../search/current-run.js";
import { checkMajorityServes } from "../search/majority-serves.js";
import type { LASTING_FAULTS } from "../server/situations.js";
import type { Machine } from "./machine.js";
import type { Site } from "./site.js";

type LastingFault = (typeof LASTING_FAULTS)[number];

const DURATION_MS = 10_000;
/** Enough for an election, and for a call that was sent to the old leader to time out. A lease adds its length. */
const MAX_STALLED_MS = 4000;
const LOOK_MS = 200;
const DAY_MS = 86_400_000;

export interface Subject<Kind extends Machine> {
  readonly site: Site;
  /** Those that take calls. */
  readonly servers: readonly Kind[];
  readonly leader: Kind | undefined;
  /** How many of them the cluster can do without. */
  readonly spare: number;
  /** Writes and reads through that machine, and resolves with whether both have succeeded. */
  use(machine: Kind): Promise<boolean>;
}

/** Each lasts until `isOver`, at least. */
const FAULTS: Record<LastingFault, (site: Site, machine: Machine, isOver: () => boolean) => unknown> = {
  async "a minority stays in a restart loop"({ dice, log }, machine, isOver) {
    const upMs = dice.pick([200, 1000, 2500]);
    while (!isOver()) {
      machine.stop(dice.chance(0.5));
      await log.sleep(dice.below(500));
      if (machine.process === null) machine.start();
      await log.sleep(upMs);
    }
  },
  "a minority's disks stay full": (_site, machine) => machine.setFull(true),
  "a minority's links stay thin"({ dice, machines, network }, machine) {
    const bytesPerMs = dice.pick([3, 10, 30]);
    const own = machine.process!.identity!.replica;
    for (const other of machines.flatMap(({ process }) => process?.identity?.replica ?? []))
      for (const wire of [network.wire(own, other), network.wire(other, own)]) wire.bytesPerMs = bytesPerMs;
  },
  "a minority's clocks stay wrong": ({ dice }, machine) =>
    machine.setClockError(dice.pick([-DAY_MS, DAY_MS])),
};

/** Begins with a cluster that is whole, and heals nothing. Resolves with the fault, unless that is left out. */
export async function serveBesideSickMinority<Kind extends Machine>(
  subject: Subject<Kind>,
): Promise<LastingFault | null> {
  const { site, servers, leader, spare } = subject;
  const { dice, log, settings } = site;
  const fault = dice.choose("lastingFault", Object.keys(FAULTS) as LastingFault[]);
  const sick = new Set(
    Array.from({ length: spare }, () => (leader && dice.chance(0.5) ? leader : dice.pick(servers))),
  );
  if (!injects(fault)) return null;
  let isOver = false;
  const inject = async (machine: Kind): Promise<void> => {
    machine.tell(`* falls sick: ${fault}`);
    await FAULTS[fault](site, machine, () => isOver);
  };
  // Their own callers go on too, and may get no answer at all.
  const keepUsing = async (machine: Kind): Promise<void> => {
    for (; !isOver; await log.sleep(LOOK_MS)) subject.use(machine).catch(log.fail);
  };
  for (const machine of sick) Promise.all([inject(machine), keepUsing(machine)]).catch(log.fail);
  await checkMajorityServes({
    fault,
    durationMs: DURATION_MS,
    maxStalledMs: MAX_STALLED_MS + settings.leaderLeaseMs,
    callers: servers.filter((machine) => !sick.has(machine)).map((machine) => () => subject.use(machine)),
    now: () => log.now,
    sleep: (ms) => log.sleep(ms),
  });
  isOver = true;
  return fault;
}
