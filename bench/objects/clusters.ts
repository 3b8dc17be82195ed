// Starts the clusters of the benchmarks of objects, and compares them under load.
import { freePorts } from "../../test/support/free-port.js";
import { IDS, MemberProcesses } from "../../test/support/member-processes.js";
import { amount, markdownTable, ratio } from "../markdown.js";
import { median } from "../median.js";
import type { Load } from "./dragonboat.js";
import type { Requests, Setup, Work } from "./member.js";

export type Members = MemberProcesses<Requests>;

const ROUNDS = 5;
/** Objects are committed every three seconds, and a round must pay for that. */
const ROUND_MS = 6500;
/** A process that has been idle during the rounds of the others is slower at first. */
const WARM_UP_MS = 2500;
/** On each member. */
const IN_FLIGHT = 100;
export const ACTIVE = 10_000;

export function idsUpTo(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i + 1);
}

export async function started({
  nodes = 3,
  ...rest
}: Omit<Setup, "ids"> & { readonly nodes?: number } = {}): Promise<Members> {
  const ids = idsUpTo(nodes);
  const members: Members = new MemberProcesses(
    new URL("./member.js", import.meta.url),
    await freePorts(ids),
    JSON.stringify({ ids, ...rest }),
  );
  await Promise.all(ids.map((id) => members.start(id)));
  return members;
}

export const loadOf =
  (members: Members): Load =>
  (...given) =>
    Promise.all(IDS.map((id) => members.ask(id, "load", ...given)));
export const total = (works: readonly Work[], field: keyof Work): number =>
  works.reduce((sum, work) => sum + work[field], 0);

/** Measures the systems in turns, after a warm-up round. Ratios are to the first. */
export async function compare(
  systems: readonly (readonly [name: string, load: Load, keys: number])[],
): Promise<void> {
  const rounds = systems.map(() => ({ rates: [] as number[], cpus: [] as number[] }));
  for (let round = 0; round <= ROUNDS; round += 1) {
    for (const [i, [, load, keys]] of systems.entries()) {
      await load(WARM_UP_MS, IN_FLIGHT, keys);
      const before = performance.now();
      const works = await load(ROUND_MS, IN_FLIGHT, keys);
      if (round === 0) continue;
      rounds[i]!.rates.push((1000 * total(works, "done")) / (performance.now() - before));
      rounds[i]!.cpus.push(total(works, "cpuMicros") / total(works, "done"));
    }
  }
  const medians = rounds.map(({ rates, cpus }) => [median(rates), median(cpus)] as const);
  const [firstRate, firstCpu] = medians[0]!;
  const rows = medians.map(([rate, cpu], i) => [
    systems[i]![0],
    amount(rate),
    ratio(rate / firstRate),
    amount(cpu, "µs"),
    ratio(cpu / firstCpu),
  ]);
  console.log(`${markdownTable(["", "commands a second", "ratio", "CPU", "ratio"], rows).join("\n")}\n`);
}
