// `npm run mutants`: plants known bugs one at a time in scratch copies, and runs the same campaign on each. A bug is
// caught if the campaign fails with it; without a bug it must pass. Exit status 0: all caught; 1: not all; 2: wrong
// usage. It plants all of them, and notes in catches.txt what has caught each, as it goes.
//   --only M10,F4    only these
//   --changed        only those whose files have changed since they were caught, or that a full run has not reached
//   --quick          as --changed, but for at most --budget S CPU seconds (default 240), and without notes
//   --seeds A-B      default 1-100
//   --walks N        random walks of the core between the seeds; default 1500
//   --workers N      default: all cores    --limit S    CPU seconds for each bug; default 400
//   --no-control     leaves out the simulator's campaign without a bug; other catches are still checked

import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { helpIfAsked } from "../../test/support/help.js";
import { HAS_SQLITE } from "../search/has-sqlite.js";
import { type Catches, changedAmong, DUE, readCatches, sourcesOf, writeCatches } from "./catches.js";
import type { Mutant } from "./mutant.js";
import { MUTANTS } from "./mutants.js";
import { type Campaign, tryOut, type Verdict } from "./trial.js";

/** The rest of a violation is evidence, which replaying the seed shows. */
const SHOWN = 150;

interface Plan {
  readonly campaign: Campaign;
  readonly workers: number;
  readonly limit: number;
  /** CPU seconds for all bugs together. The rest is left to a later run. */
  readonly budget: number;
  readonly mutants: readonly Mutant[];
  readonly hasControl: boolean;
  /** `all`: every bug is due until this run has caught it. */
  readonly notes: "none" | "some" | "all";
}

const OPTIONS = {
  seeds: { type: "string", default: "1-100" },
  walks: { type: "string", default: "1500" },
  workers: { type: "string", default: String(availableParallelism()) },
  only: { type: "string", default: "" },
  changed: { type: "boolean", default: false },
  quick: { type: "boolean", default: false },
  budget: { type: "string", default: "240" },
  limit: { type: "string", default: "400" },
  "no-control": { type: "boolean", default: false },
} as const;

/** Returns a sentence if the arguments are invalid. */
function readPlan(): Plan | string {
  const { values } = parseArgs({ options: OPTIONS });
  const { seeds } = values;
  const [, firstSeed, lastSeed] = (/^(\d{1,9})-(\d{1,9})$/.exec(seeds) ?? []).map(Number);
  if (firstSeed === undefined || lastSeed === undefined || lastSeed < firstSeed)
    return `--seeds ${seeds} is not a range of seeds such as 1-100`;
  const workers = Number(values.workers);
  const limit = Number(values.limit);
  const walks = Number(values.walks);
  if (!Number.isInteger(workers) || workers < 1) return `--workers ${values.workers} is not a number from 1`;
  if (!Number.isInteger(walks) || walks < 0) return `--walks ${values.walks} is not a number from 0`;
  if (!(limit > 0)) return `--limit ${values.limit} is not a number of seconds`;
  if (!(Number(values.budget) > 0)) return `--budget ${values.budget} is not a number of seconds`;
  const named = chosen(values.only);
  if (typeof named === "string") return named;
  if (!HAS_SQLITE && named.some(({ needsSqlite }) => needsSqlite))
    return "some of these bugs need node:sqlite, which `npm run mutants` provides";
  const { quick, changed } = values;
  return {
    campaign: { walks, firstSeed, lastSeed },
    workers,
    limit,
    budget: quick ? Number(values.budget) : Number.POSITIVE_INFINITY,
    mutants: quick || changed ? changedAmong(named, readCatches()) : named,
    hasControl: !values["no-control"],
    notes: quick ? "none" : changed || values.only !== "" ? "some" : "all",
  };
}

function chosen(wanted: string): readonly Mutant[] | string {
  const names = wanted.split(",").filter((name) => name !== "");
  // M13 selects M13 and all its variants.
  const isMeant = (name: string, mutant: string) => mutant === name || mutant.startsWith(`${name} `);
  const unknown = names.find((name) => !MUTANTS.some((mutant) => isMeant(name, mutant.name)));
  if (unknown !== undefined) return `there is no planted bug ${unknown}`;
  return MUTANTS.filter((mutant) => names.length === 0 || names.some((name) => isMeant(name, mutant.name)));
}

function planOrUsage(): Plan | string {
  try {
    return readPlan();
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

function shown({ by, violation, trouble }: Verdict): string {
  if (violation === null) return `not caught: ${trouble ?? "everything passed"}`;
  return `${by}: ${violation.replace(/\s+/g, " ").slice(0, SHOWN)}`;
}

function tell({ name, what }: Mutant, verdict: Verdict): void {
  const mark = verdict.violation === null ? "MISSED" : "caught";
  console.log(`${mark} ${name.padEnd(12)} ${inSeconds(verdict.seconds)}  ${what}\n  ${shown(verdict)}`);
}

function inSeconds(seconds: number): string {
  return `${seconds.toFixed(1).padStart(5)} s`;
}

function note(catches: Catches, mutant: Mutant, { by, seconds }: Verdict): void {
  const last = catches.get(mutant.name);
  if (by === null) catches.delete(mutant.name);
  else
    catches.set(mutant.name, {
      by,
      seconds: by === last?.by ? last.seconds : seconds,
      sources: sourcesOf(mutant),
    });
}

/** Runs the campaign without a bug, and returns whether it passes. */
async function control({ campaign, limit }: Plan): Promise<boolean> {
  const { walks, firstSeed, lastSeed } = campaign;
  const verdict = await tryOut(null, campaign, {
    limit: Math.max(limit, (lastSeed - firstSeed + 1) * 30),
    spend: () => {},
    signal: new AbortController().signal,
  });
  const passes = verdict.violation === null && verdict.trouble === null;
  console.log(
    passes
      ? `without any planted bug: ${walks} walks and seeds ${firstSeed}-${lastSeed} pass, ${inSeconds(verdict.seconds).trim()}`
      : `the campaign fails without any planted bug, so it has shown nothing: ${verdict.trouble ?? shown(verdict)}`,
  );
  return passes;
}

/** Returns the exit status. */
async function runAll(plan: Plan): Promise<number> {
  const { campaign, workers, limit, budget, notes, mutants } = plan;
  const before = readCatches();
  const catches = new Map(before);
  if (notes === "all") for (const [name, last] of before) catches.set(name, { ...last, sources: DUE });
  const save = (all: Catches): void => (notes === "none" ? undefined : writeCatches(all, MUTANTS));
  save(catches);
  console.log(`planting ${mutants.length} of ${MUTANTS.length} bugs`);

  const stop = new AbortController();
  let spent = 0;
  const spend = (seconds: number): void => {
    spent += seconds;
    if (spent > budget) stop.abort();
  };
  const waiting = [...mutants];
  const verdicts = new Map<Mutant, Verdict>();
  let isSound = true;
  const work = async (_: unknown, worker: number): Promise<void> => {
    // It runs to its end, which takes longest, so it starts first.
    if (worker === 0 && plan.hasControl) isSound = await control(plan);
    if (!isSound) stop.abort();
    while (waiting.length > 0 && !stop.signal.aborted) {
      const mutant = waiting.shift()!;
      const allowance = { limit, spend, signal: stop.signal };
      const verdict = await tryOut(mutant, campaign, allowance, before.get(mutant.name)?.by);
      if (verdict.isCutShort) break;
      verdicts.set(mutant, verdict);
      tell(mutant, verdict);
      note(catches, mutant, verdict);
      save(catches);
    }
  };
  await Promise.all(Array.from({ length: workers }, work));
  if (!isSound) {
    save(before);
    return 1;
  }
  const left = mutants.filter((mutant) => !verdicts.has(mutant)).map(({ name }) => name);
  if (left.length > 0) {
    console.log(
      `the budget of ${budget} s is spent, and ${left.length} bugs have no verdict: ${left.join(", ")}`,
    );
    console.log("run `npm run mutants -- --changed`, and commit verify/mutants/catches.txt");
  }
  const missed = [...verdicts.values()].filter(({ violation }) => violation === null).length;
  console.log(`${inSeconds(spent).trim()} of CPU time for the bugs`);
  console.log(`${changedAmong(MUTANTS, catches).length} of ${MUTANTS.length} planted bugs are due`);
  console.log(`${verdicts.size - missed} passed, ${missed} failed`);
  return missed === 0 ? 0 : 1;
}

const USAGE =
  "npm run mutants -- [--only NAMES] [--changed | --quick [--budget SECONDS]] [--seeds A-B] [--walks N] [--workers W] [--limit SECONDS] [--no-control]";

helpIfAsked(USAGE);
const plan = planOrUsage();
if (typeof plan === "string") {
  console.error(`Error: ${plan}\nUsage: ${USAGE}`);
  process.exitCode = 2;
} else {
  process.exitCode = await runAll(plan);
}
