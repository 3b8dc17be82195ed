// Runs variants of every workload on several threads, until each workload has its share of states or one fails.
import { runPool } from "../pool/pool.js";
import type { Failure, UnitResult } from "./unit.js";
import type { UnitOrder } from "./worker.js";
import { sharesOf, WORKLOADS } from "./workloads.js";

export interface CampaignOptions {
  readonly states: number;
  readonly seed: number;
  readonly workers: number;
}

/** What was done for one workload. */
export interface Tally {
  readonly name: string;
  readonly share: number;
  /** How many variants were started, and how many of the last ones returned no new state. */
  variants: number;
  stale: number;
  points: number;
  /** Points at which not every choice was tried. */
  sampled: number;
  recoveries: number;
  /** The sums of the distinct states. */
  readonly sums: Set<number>;
}

/** How many choices are tried at one point, at least: more are tried if more states are wanted. */
const LEAST_OF_POINT = 64;
const MOST_OF_POINT = 1024;
const STATES_FOR_EACH = 500;
/** After this many variants in a row without a new state, the workload has no more. */
const MOST_REPEATS = 50;

export class Campaign {
  readonly #options: CampaignOptions;
  readonly #mostOfPoint: number;
  readonly tallies: readonly Tally[];
  failure: Failure | null;

  constructor(options: CampaignOptions) {
    const shares = sharesOf(options.states);
    this.#options = options;
    this.#mostOfPoint = Math.min(
      MOST_OF_POINT,
      Math.max(LEAST_OF_POINT, Math.floor(options.states / STATES_FOR_EACH)),
    );
    this.tallies = WORKLOADS.map(({ name }) => ({
      name,
      share: shares.get(name)!,
      variants: 0,
      stale: 0,
      points: 0,
      sampled: 0,
      recoveries: 0,
      sums: new Set<number>(),
    }));
    this.failure = null;
  }

  run(): Promise<void> {
    return runPool<UnitOrder, UnitResult>({
      worker: new URL("./worker.js", import.meta.url),
      size: this.#options.workers,
      next: () => this.#next(),
      answered: (result, { workload }) => this.#count(workload, result),
    });
  }

  /**
   * The next variant, for the workload that has the smallest part of its share and may have more states. Null: done.
   */
  #next(): UnitOrder | null {
    let next: Tally | null = null;
    let all = 0;
    const done = ({ sums, share }: Tally) => sums.size / share;
    for (const tally of this.tallies) {
      all += tally.sums.size;
      if (tally.stale < MOST_REPEATS && (next === null || done(tally) < done(next))) next = tally;
    }
    if (next === null || all >= this.#options.states || this.failure !== null) return null;
    next.variants += 1;
    return {
      workload: next.name,
      seed: this.#options.seed,
      variant: next.variants - 1,
      mostOfPoint: this.#mostOfPoint,
      most: next.share,
    };
  }

  #count(workload: string, { points, sampled, recoveries, sums, failure }: UnitResult): void {
    const tally = this.tallies.find(({ name }) => name === workload)!;
    tally.points += points;
    tally.sampled += sampled;
    tally.recoveries += recoveries;
    const { size } = tally.sums;
    for (const sum of sums) tally.sums.add(sum);
    tally.stale = tally.sums.size > size ? 0 : tally.stale + 1;
    this.failure ??= failure;
  }
}
