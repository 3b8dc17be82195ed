// Derives a schedule from a seed. Swarm testing (Groce et al., ISSTA 2012): each seed picks its own kinds of faults,
// pace and keys, so that a run does a lot of a few things.

import type { ReplicaId } from "../../../src/paxos/terms/ballot.js";
import { type Dice, streamOf } from "../../dice.js";
import { currentScenario } from "../../scenario.js";
import { ALL_FAULTS } from "../faults/all-faults.js";
import { DAMAGE_FAULTS } from "../faults/disk-faults.js";
import { LEASE_FAULTS, QUORUM_CHANGE } from "../faults/lease-faults.js";
import { MEMBER_CHANGES } from "../faults/member-changes.js";
import { SLOW_COMMANDS } from "../faults/process-faults.js";
import { ROT_FAULTS } from "../faults/rot-faults.js";
import { Requests } from "../world/requests.js";
import type { FaultLine, OperationLine, Schedule } from "./schedule.js";

const REPLICAS = 5;
const CLIENTS = 5;
const HOLDERS = 2;
const WATCHING = 2;
const REPEATING = 1;
/** By then the cluster has formed, with plenty of time to spare. */
const BEGIN_MS = 1000;
/**
 * Mean time between two operations of a client. All clients together send nine operations per second, in some runs
 * more, and the users of locks add two.
 */
const PACE_MS = 560;
const BUSY_MS = 80;
/**
 * Length of long values, used in some runs: a batch of the log then fills several sectors, and a crash may keep only
 * some.
 */
const LONG_VALUE = 2000;
const SHORT_VALUE = 100;
/** Operations per second. Normal runs have about ten, busy ones about sixty. */
const MOST_BY_DEFAULT = 15;
/** So many draws, with repetitions, give a run about half of the kinds of faults. */
const KIND_DRAWS = 24;
/** Share of the seeds in which states are corrupted, and the minimum mean time between two attempts. */
const ROTS = 0.25;
const ROT_MS = 4000;
/** Share of the other seeds in which the voters change, and the minimum mean time between two changes. */
const CHANGES = 0.3;
const CHANGE_MS = 1500;
/** Share of the seeds in which commands are slow now and then, and the longest time for which they stay slow. */
const SLOW = 0.2;
const SLOW_MS = 8000;
/** Share of the seeds in which the cluster has a witness, and how many members it then has at first. */
const WITNESSES = 0.2;
const WITH_WITNESS = [3, 5] as const;
/** Share of the seeds that draw the sizes of slices, pieces and segments. */
const SIZES = 1 / 3;
/** Mean time between two of the faults that runs with leader leases add. */
const LEASE_FAULT_MS = 1500;
/** Seeds of faults and clients are below this: they are short, because people type them. */
const SEEDS = 1_000_000;

/** Length of the phase with faults, in virtual milliseconds. */
const LENGTH_MS = 60_000;
/** Most runs need only a few more seconds to have enough operations and faults; hardly any reaches this time. */
const FIRST_MS = 90_000;

/**
 * Returns the schedule without its late operations, and a function that creates those. A schedule stays in memory for
 * the whole run, and most runs never get that far. Together they equal the result of `drawSchedule`.
 */
export function drawFirst(seed: number): { schedule: Schedule; later: () => readonly OperationLine[] } {
  const later = () => drawSchedule(seed).operations.filter(({ at }) => at > FIRST_MS);
  return { schedule: drawSchedule(seed, LENGTH_MS, FIRST_MS), later };
}

/** `length`: of the phase with faults. `until`: later operations are left out. */
export function drawSchedule(seed: number, length = LENGTH_MS, until = Number.POSITIVE_INFINITY): Schedule {
  // A separate generator, so that the schedule does not depend on the random numbers that the world uses.
  const random = streamOf(seed, "schedule");
  const end = BEGIN_MS + length;
  // While faults keep a cluster from serving, few operations complete, so the run may need more time to have enough.
  const goesOn = 3 * length;
  const witness = drawWitness(seed);
  const replicas = witness === 0 ? REPLICAS : witness;
  const operations = drawOperations(random.fork("operations"), Math.min(end + goesOn, until), replicas);
  const damageable = random.decide("damagesDisk", 0.5) ? [1 + random.below(replicas)] : [];
  const struck = drawFaults(random.fork("faults"), end + goesOn, damageable.length > 0);
  const rot = drawRot(seed, end + goesOn);
  // To tell which state is right, all must be voters.
  const changes = rot.length > 0 ? [] : drawChanges(seed, end + goesOn);
  const slow = drawSlowCommands(seed, end + goesOn);
  const faults = [...struck, ...rot, ...changes, ...slow].sort((a, b) => a.at - b.at);
  const healing = random.below(SEEDS);
  const others = { holders: HOLDERS, watching: WATCHING, repeating: REPEATING, sizes: drawSizesSeed(seed) };
  const scenario = currentScenario();
  const fixed = Object.keys(scenario).length > 0 ? { choices: scenario } : {};
  return {
    seed,
    ...fixed,
    replicas,
    witness,
    damageable,
    end,
    goesOn,
    healing,
    ...others,
    faults,
    operations,
  };
}

/** 0: this seed has the usual sizes. */
function drawSizesSeed(seed: number): number {
  const random = streamOf(seed, "sizes");
  return random.decide("hasTinySizes", SIZES) ? 1 + random.below(SEEDS) : 0;
}

/** The same run with leader leases, and with the faults that are dangerous for them. */
export function withLeaderLease(schedule: Schedule): Schedule {
  const random = streamOf(schedule.seed, "lease faults");
  // With other quorums, a damaged disk or state can be more than the cluster tolerates.
  const isIntact = schedule.damageable.length === 0 && !schedule.faults.some(isRot);
  const kinds = LEASE_FAULTS.filter((fault) => isIntact || fault !== QUORUM_CHANGE);
  const faults = [...schedule.faults];
  const draw = () => Math.ceil(LEASE_FAULT_MS * (0.5 + random.next()));
  for (let at = BEGIN_MS + draw(); at <= schedule.end; at += draw()) {
    const fault = kinds[random.below(kinds.length)]!.name;
    faults.push({ at, fault, duration: 300 + random.below(900), seed: random.below(SEEDS) });
  }
  return { ...schedule, hasLeaderLease: true, faults: faults.sort((a, b) => a.at - b.at) };
}

function isRot({ fault }: FaultLine): boolean {
  return ROT_FAULTS.some(({ name }) => name === fault);
}

/**
 * Whether the schedule has the default profile: ten operations per second with short values. Campaign speeds are
 * compared for these.
 */
export function isDefaultProfile({ operations, end }: Schedule): boolean {
  const first = operations.filter(({ at }) => at <= end);
  if (first.length / ((end - BEGIN_MS) / 1000) > MOST_BY_DEFAULT) return false;
  return first.every(({ request }) => request.kind !== "put" || request.value.length <= SHORT_VALUE);
}

function drawFaults(random: Dice, end: number, mayDamage: boolean): FaultLine[] {
  const apart = [...ROT_FAULTS, ...MEMBER_CHANGES, ...DAMAGE_FAULTS, SLOW_COMMANDS];
  const others = ALL_FAULTS.filter((fault) => !apart.includes(fault)).map(({ name }) => name);
  const damages = DAMAGE_FAULTS.map(({ name }) => name);
  const kinds = [
    ...new Set(Array.from({ length: KIND_DRAWS }, () => random.choose("fault", others))),
    // Runs with damage always get a lot of it: each fault affects only what it hits, most of which no longer matters.
    ...Array.from({ length: mayDamage ? 2 * damages.length : 0 }, () => random.choose("damage", damages)),
  ];
  const pace = random.decide("hasFrequentFaults", 0.2) ? 500 + random.below(500) : 1000 + random.below(2000);
  const longest = (random.decide("hasLongFaults", 0.5) ? 3200 : 200) + random.below(3000);
  const lines: FaultLine[] = [];
  for (let at = BEGIN_MS; ;) {
    at += Math.ceil(pace * (0.2 + 1.6 * random.next()));
    if (at > end) return lines;
    const fault = random.pick(kinds);
    const duration = 20 + Math.floor(random.next() * random.next() * longest);
    lines.push({ at, fault, duration, seed: random.below(SEEDS) });
  }
}

/**
 * Uses its own random generator, so that everything else in a schedule is the same with or without corrupted states.
 */
function drawRot(seed: number, end: number): FaultLine[] {
  const random = streamOf(seed, "rot");
  const lines: FaultLine[] = [];
  if (!random.decide("hasRot", ROTS)) return lines;
  const pace = ROT_MS * (1 + random.below(4));
  for (let at = BEGIN_MS; ;) {
    at += Math.ceil(2 * pace * random.next());
    if (at > end) return lines;
    for (const { name } of ROT_FAULTS)
      lines.push({ at, fault: name, duration: 0, seed: random.below(SEEDS) });
  }
}

/** Like `drawRot`. */
function drawChanges(seed: number, end: number): FaultLine[] {
  const random = streamOf(seed, "member changes");
  const lines: FaultLine[] = [];
  if (!random.decide("changesMembers", CHANGES)) return lines;
  const pace = CHANGE_MS * (1 + random.below(4));
  for (let at = BEGIN_MS; ;) {
    at += Math.ceil(2 * pace * random.next());
    if (at > end) return lines;
    for (const { name } of MEMBER_CHANGES)
      lines.push({ at, fault: name, duration: 0, seed: random.below(SEEDS) });
  }
}

/** Like `drawRot`. Slow commands last long, so that other faults meet slots that are only partly executed. */
function drawSlowCommands(seed: number, end: number): FaultLine[] {
  const random = streamOf(seed, "slow commands");
  const lines: FaultLine[] = [];
  if (!random.decide("hasSlowExecution", SLOW)) return lines;
  for (let at = BEGIN_MS; at <= end; at += SLOW_MS) {
    const duration = SLOW_MS - 1 - random.below(SLOW_MS / 2);
    lines.push({ at, fault: SLOW_COMMANDS.name, duration, seed: random.below(SEEDS) });
  }
  return lines;
}

/** Like `drawRot`. Returns 0 if there is none. */
function drawWitness(seed: number): ReplicaId {
  const random = streamOf(seed, "witness");
  return random.decide("hasWitness", WITNESSES) ? random.choose("membersWithWitness", WITH_WITNESS) : 0;
}

function drawOperations(random: Dice, end: number, replicas: number): OperationLine[] {
  const keys = 2 + random.below(10);
  const pace = random.decide("hasBusyClients", 0.05) ? BUSY_MS : PACE_MS;
  const longest = random.decide("hasLongValues", 0.25) ? LONG_VALUE : 0;
  const lines: OperationLine[] = [];
  for (let client = 1; client <= CLIENTS; client += 1) {
    const own = random.fork(`client ${client}`);
    const requests = new Requests(`${client}`, own, keys, { longest, refusals: 0.05 });
    for (let at = BEGIN_MS; ;) {
      at += Math.ceil(2 * pace * own.next());
      if (at > end) break;
      lines.push({ at, client, replica: 1 + own.below(replicas), request: requests.next() });
    }
  }
  return lines.sort((a, b) => a.at - b.at || a.client - b.client);
}
