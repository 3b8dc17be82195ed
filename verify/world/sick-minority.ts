// A minority of the machines stays sick, and the callers of the others must go on succeeding (`majorityServes`). The
// searches of the server and of objects share this trial. The database has callers of its own, with the same faults.
import { allKnow } from "../../src/base/protocol-versions.js";
import { type AilingCluster, outlastAilment } from "../search/ailing-members.js";
import { injects } from "../search/current-run.js";
import { checkMajorityServes } from "../search/majority-serves.js";
import type { Machine } from "./machine.js";
import { endAilment, SICKNESSES } from "./sicknesses.js";
import type { Site } from "./site.js";
import { isAilment, LASTING_FAULTS, type LastingFault } from "./situations.js";

const DURATION_MS = 10_000;
/** Enough for an election, and for a call that was sent to the old leader to time out. A lease adds its length. */
const MAX_STALLED_MS = 4000;
/**
 * A machine whose commands are slow may be busy all the time with a shard that it follows. A shard that it leads is
 * then slow, but steady, and keeps its leader until that is far behind there (E10). That takes a lag of at least this.
 * A machine on a thin link may also keep one shard for a while, because each follower judges that link alone (E8).
 */
const BUSY_LEADER = { stallMs: 2000 };
const SLOWING_FAULTS: readonly LastingFault[] = [
  "a minority's commands stay slow",
  "a minority's links stay thin",
];
const LOOK_MS = 200;
const THIN_BYTES_PER_MS = [3, 10, 30];

export interface Subject<Kind extends Machine> {
  readonly site: Site;
  /** Those that take calls. */
  readonly servers: readonly Kind[];
  /** Those that vote. */
  readonly voters: readonly Kind[];
  leader(): Kind | undefined;
  /** Whether that machine leads a shard and has a copy of another, in which it follows now or after a handover. */
  leadsOneOfSeveral?(machine: Kind): boolean;
  /** How many of them the cluster can do without. */
  readonly spare: number;
  /** Writes and reads through that machine, and resolves with whether both have succeeded. */
  use(machine: Kind): Promise<boolean>;
  /** What the status of that machine says; 0 while it is down. */
  toleratedFailures(machine: Kind): number;
  /** Ends the process and keeps it down. Returns what lets it start again. */
  kill(machine: Kind): () => void;
}

/** Begins with a cluster that is whole, and heals only an ailment. Resolves with the fault, unless that is left out. */
export async function serveBesideSickMinority<Kind extends Machine>(
  subject: Subject<Kind>,
): Promise<LastingFault | null> {
  const { site, servers, spare } = subject;
  const leader = subject.leader();
  const { log, settings } = site;
  const dice = site.dice.fork("sick minority");
  const fault = dice.choose("lastingFault", LASTING_FAULTS);
  const sick = new Set(
    Array.from({ length: spare }, () => (leader && dice.chance(0.5) ? leader : dice.pick(servers))),
  );
  if (!injects(fault)) return null;
  let isOver = false;
  const inject = async (machine: Kind): Promise<void> => {
    machine.tell(`* falls sick: ${fault}`);
    await SICKNESSES[fault]({ site, machine, thinBytesPerMs: THIN_BYTES_PER_MS, isOver: () => isOver });
  };
  // Their own callers go on too, and may get no answer at all.
  const keepUsing = async (machine: Kind): Promise<void> => {
    for (; !isOver; await log.sleep(LOOK_MS)) subject.use(machine).catch(log.fail);
  };
  const failoverMs = MAX_STALLED_MS + settings.leaderLeaseMs;
  const time = { now: () => log.now, sleep: (ms: number) => log.sleep(ms) };
  let injected: Promise<unknown> = Promise.resolve();
  const begin = async (): Promise<void> => {
    injected = Promise.all([...sick].flatMap((one) => [inject(one), keepUsing(one)])).catch(log.fail);
    const callers = servers
      .filter((machine) => !sick.has(machine))
      .map((machine) => () => subject.use(machine));
    const hasBusyLeader =
      SLOWING_FAULTS.includes(fault) && [...sick].some((one) => subject.leadsOneOfSeveral?.(one));
    await checkMajorityServes({
      fault,
      durationMs: DURATION_MS,
      maxStalledMs: failoverMs,
      callers,
      ...time,
      ...(hasBusyLeader && BUSY_LEADER),
    });
  };
  const end = async (): Promise<void> => {
    isOver = true;
    await injected;
  };
  if (!isAilment(fault)) {
    await begin();
    await end();
    return fault;
  }
  const cluster: AilingCluster<Kind> = {
    ...subject,
    ...time,
    members: subject.voters,
    knowsHealth: subject.voters.every((machine) => allKnow(machine, "health")),
    failoverMs,
    async useLeader() {
      const machine = subject.leader();
      return machine !== undefined && subject.use(machine);
    },
    processOf: ({ process }) => process,
    pick: (machines) => dice.pick(machines),
  };
  const cureAll = async (): Promise<void> => {
    await end();
    for (const machine of sick) endAilment(site, machine);
  };
  await outlastAilment(cluster, { fault, sick: [...sick], begin, cure: cureAll });
  return fault;
}
