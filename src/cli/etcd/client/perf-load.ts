// The load of `check perf` and the verdict on it. The sizes and the thresholds are those of etcdctl.
import { setTimeout as sleep } from "node:timers/promises";
import { CommandFailed, orFailure } from "../../failures.js";

export interface Load {
  readonly perSecond: number;
  readonly clients: number;
}

export const LOADS: readonly (Load & { readonly names: readonly string[] })[] = [
  { names: ["s", "small"], perSecond: 150, clients: 50 },
  { names: ["m", "medium"], perSecond: 1_000, clients: 200 },
  { names: ["l", "large"], perSecond: 8_000, clients: 500 },
  { names: ["xl", "xLarge"], perSecond: 15_000, clients: 1_000 },
];

const LEAST_SHARE = 0.9;
const SLOWEST_SECONDS = 0.5;
const DEVIATION_SECONDS = 0.1;

/** Times are in seconds. */
export interface Measured {
  seconds: number;
  /** The number of writes that succeeded. The three fields after it are of their times. */
  writes: number;
  sum: number;
  sumOfSquares: number;
  slowest: number;
  /** How often each error occurred. */
  readonly errors: Map<string, number>;
}

/** Calls the `writers` at the given rate in all, each only when its last call has ended, while `goesOn` says so. */
export async function applyLoad(
  writers: readonly (() => Promise<unknown>)[],
  perSecond: number,
  goesOn: (seconds: number) => boolean,
): Promise<Measured> {
  const measured: Measured = {
    seconds: 0,
    writes: 0,
    sum: 0,
    sumOfSquares: 0,
    slowest: 0,
    errors: new Map(),
  };
  const start = performance.now();
  const now = (): number => (performance.now() - start) / 1000;
  let nextAt = 0;
  const work = async (write: () => Promise<unknown>): Promise<void> => {
    for (;;) {
      // After a stall, at most one write per client is made up for.
      const at = Math.max(nextAt, now() - writers.length / perSecond);
      nextAt = at + 1 / perSecond;
      if (!goesOn(Math.max(at, now()))) return;
      if (at > now()) await sleep(1000 * (at - now()));
      const begun = now();
      const outcome = await orFailure(write());
      note(measured, outcome, now() - begun);
    }
  };
  await Promise.all(writers.map(work));
  return { ...measured, seconds: Math.max(now(), measured.writes / perSecond) };
}

function note(measured: Measured, outcome: unknown, seconds: number): void {
  if (outcome instanceof CommandFailed) {
    measured.errors.set(outcome.message, (measured.errors.get(outcome.message) ?? 0) + 1);
    return;
  }
  measured.writes += 1;
  measured.sum += seconds;
  measured.sumOfSquares += seconds ** 2;
  measured.slowest = Math.max(measured.slowest, seconds);
}

/** In etcdctl's words, which scripts look for. The last line is PASS or FAIL. */
export function verdictOn(measured: Measured, perSecond: number): string[] {
  const { seconds, writes, sum, sumOfSquares, slowest, errors } = measured;
  const rate = writes / seconds;
  const deviation = writes === 0 ? 0 : Math.sqrt(Math.max(0, sumOfSquares / writes - (sum / writes) ** 2));
  const isFast = rate > LEAST_SHARE * perSecond;
  const isLate = slowest > SLOWEST_SECONDS;
  const isUneven = deviation > DEVIATION_SECONDS;
  return [
    ...(errors.size === 0 ? [] : ["FAIL: too many errors"]),
    ...[...errors].map(([text, count]) => `FAIL: ERROR(${text}) -> ${count}`),
    `${isFast ? "PASS: Throughput is" : "FAIL: Throughput too low:"} ${Math.round(rate)} writes/s`,
    `${isLate ? "Slowest request took too long:" : "PASS: Slowest request took"} ${slowest.toFixed(6)}s`,
    `${isUneven ? "Stddev too high:" : "PASS: Stddev is"} ${deviation.toFixed(6)}s`,
    errors.size === 0 && isFast && !isLate && !isUneven ? "PASS" : "FAIL",
  ];
}
