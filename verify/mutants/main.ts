// `npm run mutants`: plants known bugs one at a time in scratch copies, and runs what must catch each. Exit status 0:
// every selected bug is caught; 1: one is missed or has no verdict; 2: wrong usage.
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { messageOf } from "../../src/base/thrown.js";
import { changedFiles } from "../../test/support/changed-files.js";
import { helpIfAsked } from "../../test/support/help.js";
import { catcherOf, control, groupsOf, judge, type Limits, type Verdict } from "./judge.js";
import type { Mutant } from "./mutant.js";
import { MUTANTS } from "./mutants.js";
import { ScratchCopy } from "./scratch-copy.js";
import { named, reachedBy, sampleOf } from "./selection.js";

const USAGE = `npm run mutants -- [options]
  --only M10,F4,server  only the bugs with these names, or of these searches
  --changed             only the bugs whose code, search or test differs from main, or from --since COMMIT
  --sample              only a fixed sample from every search
  --survey N            go on until N seeds have failed, count them by check, and leave out the control runs
  --first-seed N        default: 1
  --limit SECONDS       CPU time for each bug; default: 400
  --workers N           default: all cores`;

const OPTIONS = {
  only: { type: "string" },
  changed: { type: "boolean", default: false },
  since: { type: "string" },
  sample: { type: "boolean", default: false },
  survey: { type: "string" },
  "first-seed": { type: "string", default: "1" },
  limit: { type: "string", default: "400" },
  workers: { type: "string", default: String(availableParallelism()) },
} as const;

interface Plan {
  readonly mutants: readonly Mutant[];
  readonly limits: Limits;
  readonly workers: number;
}

function readPlan(): Plan {
  const { values } = parseArgs({ options: OPTIONS });
  const count = (option: keyof typeof OPTIONS): number => {
    const number = Number(values[option]);
    if (Number.isSafeInteger(number) && number >= 1) return number;
    throw new Error(`--${option} ${values[option]} is not a whole number from 1`);
  };
  if (values.since !== undefined && !values.changed) throw new Error("--since needs --changed");
  let mutants = MUTANTS;
  if (values.only !== undefined) mutants = named(mutants, values.only.split(","));
  if (values.changed) mutants = reachedBy(mutants, changedFiles(values.since));
  if (values.sample) mutants = sampleOf(mutants);
  const survey = values.survey === undefined ? undefined : count("survey");
  const limits = { firstSeed: count("first-seed"), seconds: count("limit"), survey };
  return { mutants, limits, workers: count("workers") };
}

function tell({ mutant, isCaught, lines, seconds }: Verdict): void {
  const time = `${seconds.toFixed(1).padStart(5)} s`;
  const title = `${isCaught ? "caught" : "MISSED"} ${mutant.name.padEnd(12)} ${time}  ${mutant.what}`;
  console.log([title, ...lines].join("\n  "));
}

/** Each copy takes the next item as soon as it is free. */
async function inCopies<Item>(
  copies: readonly ScratchCopy[],
  items: readonly Item[],
  work: (copy: ScratchCopy, item: Item) => Promise<void>,
): Promise<void> {
  const waiting = items.values();
  await Promise.all(
    copies.map(async (copy) => {
      for (const item of waiting) await work(copy, item);
    }),
  );
}

/** Returns the exit status. */
async function runAll({ mutants, limits, workers }: Plan): Promise<number> {
  console.log(`planting ${mutants.length} of ${MUTANTS.length} bugs`);
  if (mutants.length === 0)
    console.log("no change reaches one; --since COMMIT compares with an earlier commit");
  const copies = Array.from({ length: Math.min(workers, mutants.length) }, () => new ScratchCopy());
  process.on("exit", () => {
    for (const copy of copies) copy.remove();
  });
  process.on("SIGINT", () => process.exit(130));
  const catches = new Map<Mutant, Verdict>();
  let cpuSeconds = 0;
  await inCopies(copies, mutants, async (copy, mutant) => {
    const verdict = await judge(copy, mutant, limits);
    tell(verdict);
    cpuSeconds += verdict.seconds;
    if (verdict.isCaught) catches.set(mutant, verdict);
  });
  const toRepeat = limits.survey === undefined ? [...catches.values()] : [];
  if (toRepeat.length > 0) console.log("repeating each catch without its bug");
  const groups = groupsOf(toRepeat, ({ mutant }) => catcherOf(mutant)).sort((a, b) => b.length - a.length);
  await inCopies(copies, groups, async (copy, group) => {
    const { failure, seconds } = await control(copy, group, limits);
    cpuSeconds += seconds;
    if (failure === null) return;
    console.log(
      `${catcherOf(group[0]!.mutant)} fails without any bug, so its catches do not count\n  ${failure}`,
    );
    for (const { mutant } of group) catches.delete(mutant);
  });
  const missed = mutants.filter((mutant) => !catches.has(mutant)).map(({ name }) => name);
  if (missed.length > 0) console.log(`not caught: ${missed.join(",")}`);
  console.log(`${process.uptime().toFixed(0)} s, and ${cpuSeconds.toFixed(0)} s of CPU time`);
  console.log(`${catches.size} passed, ${missed.length} failed`);
  return missed.length === 0 ? 0 : 1;
}

function planOrExit(): Plan {
  try {
    return readPlan();
  } catch (error) {
    console.error(`Error: ${messageOf(error)}\nUsage: ${USAGE}`);
    process.exit(2);
  }
}

helpIfAsked(USAGE);
process.exitCode = await runAll(planOrExit());
