// The campaign, in a scratch copy; it does not know which bug is planted. It stops at the first failure. Each round has
// random walks over the bare core, which find races of the protocol fastest, and one seed of the simulator. The network
// over TCP, which no simulation includes, is tested once. Arguments: walks, first seed, last seed, `--leases` for
// nothing but seeds with leader leases, and `--first` with the name of a run that is moved to the front.
// The last line of the output is a `Found`.

import { parseArgs } from "node:util";
import { NETWORK_CONTRACT } from "../../src/library/replica/network-contract.js";
import { TcpLab } from "../../test/support/tcp-lab.js";
import { runSeed } from "../sim/cli/seed-outcome.js";
import { drawSizesSeed } from "../sim/runs/draw-schedule.js";
import { hasBusyCluster } from "../sim/trials/busy-cluster.js";
import { changingWalkOf, walk, walkOf } from "../walks/walk.js";

export interface Found {
  /** What failed, for example `seed 7` or `walk 31`; null: nothing did. */
  readonly by: string | null;
  /** The violated invariant, with its evidence. */
  readonly violation: string | null;
}

/** A walk, a seed or the test of TCP. */
interface Run {
  readonly name: string;
  /** Returns the violation, if any. */
  run(): string | null | Promise<string | null>;
}

const { values, positionals } = parseArgs({
  options: { leases: { type: "boolean", default: false }, first: { type: "string" } },
  allowPositionals: true,
});
const [walks = 0, first = 1, last = 0] = positionals.map(Number);

/** Each kind of run finds most of its bugs early, so no kind should wait until another has finished. */
const ROUNDS = last - first + 1;
/** As many as the range has: those with tiny sizes, which reach the most code, and the few with a busy cluster. */
const SEEDS: number[] = [];
for (let seed = first; SEEDS.length < ROUNDS; seed += 1)
  if (drawSizesSeed(seed) > 0 || hasBusyCluster(seed)) SEEDS.push(seed);
/** It waits for real timers, and finds few bugs. */
const TCP_ROUND = Math.min(6, ROUNDS - 1);

async function campaign(): Promise<Found> {
  const runs = Array.from({ length: ROUNDS }, (_, round) => runsOf(round)).flat();
  // A rare bug may have been caught by a longer campaign.
  const [, earlier] = /^seed (\d+)/.exec(values.first ?? "") ?? [];
  if (earlier !== undefined && !SEEDS.includes(Number(earlier))) runs.push(simulationOf(Number(earlier)));
  const earlierWalk = Number(/^walk (\d+)/.exec(values.first ?? "")?.[1] ?? 0);
  if (earlierWalk > walks) runs.push(...bothWalksOf(earlierWalk));
  runs.sort((a, b) => Number(b.name === values.first) - Number(a.name === values.first));
  for (const { name, run } of runs) {
    const violation = await run();
    if (violation !== null) return { by: name, violation };
  }
  return { by: null, violation: null };
}

function runsOf(round: number): Run[] {
  const simulation = simulationOf(SEEDS[round]!);
  if (values.leases) return [simulation];
  return [
    ...walksOf(round).flatMap(bothWalksOf),
    simulation,
    ...(round === TCP_ROUND ? [{ name: "tcp", run: overTcp }] : []),
  ];
}

function bothWalksOf(number: number): Run[] {
  return [
    { name: `walk ${number}`, run: () => violationOf(() => walk(walkOf(number))) },
    { name: `walk ${number} with changes`, run: () => violationOf(() => walk(changingWalkOf(number))) },
  ];
}

function simulationOf(seed: number): Run {
  return {
    name: values.leases ? `seed ${seed} with leases` : `seed ${seed}`,
    run: async () => (await runSeed(seed, values.leases)).violation,
  };
}

function walksOf(round: number): number[] {
  const start = (of: number) => 1 + Math.floor((walks * of) / ROUNDS);
  return Array.from({ length: start(round + 1) - start(round) }, (_, i) => start(round) + i);
}

function violationOf(run: () => unknown): string | null {
  try {
    run();
    return null;
  } catch (error) {
    return messageOf(error);
  }
}

async function overTcp(): Promise<string | null> {
  for (const { name, run } of NETWORK_CONTRACT) {
    const lab = await TcpLab.open();
    try {
      await run(lab);
    } catch (error) {
      return `${name}: ${messageOf(error)}`;
    } finally {
      await lab.close();
    }
  }
  return null;
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

console.log(JSON.stringify(await campaign()));
