// The campaign, in a scratch copy; it does not know which bug is planted. It stops at the first failure. Each round has
// random walks over the bare core, which find races of the protocol fastest, and one seed of the simulator. The network
// over TCP, which no simulation includes, is tested once. Arguments: walks, first seed, last seed, and `--leases` for
// nothing but seeds with leader leases. The last line of the output is a `Found`.

import { NETWORK_CONTRACT } from "../../src/library/replica/network-contract.js";
import { TcpLab } from "../../test/support/tcp-lab.js";
import { runSeed } from "../sim/cli/seed-outcome.js";
import { changingWalkOf, walk, walkOf } from "../walks/walk.js";

export interface Found {
  /** What failed, for example `seed 7` or `walk 31`; null: nothing did. */
  readonly by: string | null;
  /** The violated invariant, with its evidence. */
  readonly violation: string | null;
}

const [walks = 0, first = 1, last = 0] = process.argv.slice(2).map(Number);
const hasLeases = process.argv.includes("--leases");

/** Each kind of run finds most of its bugs early, so no kind should wait until another has finished. */
const ROUNDS = last - first + 1;
/** It waits for real timers, and finds few bugs. */
const TCP_ROUND = Math.min(6, ROUNDS - 1);

async function campaign(): Promise<Found> {
  for (let round = 0; round < ROUNDS; round += 1) {
    const found =
      walkAll(hasLeases ? [] : walksOf(round)) ??
      (await simulate(first + round)) ??
      (round === TCP_ROUND && !hasLeases ? await overTcp() : null);
    if (found !== null) return found;
  }
  return { by: null, violation: null };
}

function walksOf(round: number): number[] {
  const start = (of: number) => 1 + Math.floor((walks * of) / ROUNDS);
  return Array.from({ length: start(round + 1) - start(round) }, (_, i) => start(round) + i);
}

function walkAll(seeds: readonly number[]): Found | null {
  for (const seed of seeds) {
    for (const of of [walkOf, changingWalkOf]) {
      try {
        walk(of(seed));
      } catch (error) {
        return {
          by: `walk ${seed}${of === walkOf ? "" : " with changes"}`,
          violation: messageOf(error),
        };
      }
    }
  }
  return null;
}

async function simulate(seed: number): Promise<Found | null> {
  const { violation } = await runSeed(seed, 0, hasLeases);
  return violation === null ? null : { by: `seed ${seed}${hasLeases ? " with leases" : ""}`, violation };
}

async function overTcp(): Promise<Found | null> {
  for (const { name, run } of NETWORK_CONTRACT) {
    const lab = await TcpLab.open();
    try {
      await run(lab);
    } catch (error) {
      return { by: "tcp", violation: `${name}: ${messageOf(error)}` };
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
