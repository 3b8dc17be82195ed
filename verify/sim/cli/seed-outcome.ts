// Runs a seed or a schedule in the simulator, and returns the result as plain data, so that a worker can send it.
import { drawFirst, drawSchedule, isDefaultProfile, withLeaderLease } from "../runs/draw-schedule.js";
import { type RunResult, simulate } from "../runs/run.js";
import { scenarioText } from "../runs/scenario-text.js";
import type { Schedule } from "../runs/schedule.js";
import { shrink } from "../runs/shrink.js";
import type { TraceSink } from "../world/world.js";

export interface RunOutcome extends Omit<RunResult, "history" | "reached"> {
  readonly reached: Readonly<Record<string, number>>;
}

export interface SeedOutcome extends RunOutcome {
  /** Real time of the run alone. */
  readonly ms: number;
  /** Whether the run used the default profile. */
  readonly isDefault: boolean;
  /** The shrunk scenario, if the run failed and was shrunk. */
  readonly scenario: ShrunkScenario | null;
}

/**
 * `nextTick` callbacks run when there are no more microtasks. A turn of the event loop would cost more than a simulated
 * event.
 */
const tick = (resolve: () => void): void => process.nextTick(resolve);
const drain = (): Promise<void> => new Promise(tick);

export async function runSchedule(schedule: Schedule, trace?: TraceSink): Promise<RunResult> {
  return simulate({ schedule, drain, ...(trace === undefined ? {} : { trace }) });
}

export interface ShrunkScenario {
  /** The content of the scenario file. */
  readonly text: string;
  /** The size of the shrunk scenario, in one sentence. */
  readonly summary: string;
}

/** Shrinks a schedule that fails with `result`, for at most `seconds`. */
export async function shrunkScenario(
  schedule: Schedule,
  result: RunResult,
  seconds: number,
): Promise<ShrunkScenario> {
  const until = performance.now() + seconds * 1000;
  const shrunk = await shrink(schedule, result, {
    run: runSchedule,
    mayGoOn: () => performance.now() < until,
  });
  const { faults, operations } = shrunk.schedule;
  const size = `${counted(faults.length, "fault")} and ${counted(operations.length, "operation")}`;
  const end = shrunk.isDone ? "" : `, stopped after ${seconds} s`;
  return {
    text: scenarioText({ schedule: shrunk.schedule, breaks: shrunk.violation }),
    summary: `shrunk in ${shrunk.runs} runs to ${size}${end}`,
  };
}

function counted(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? "" : "s"}`;
}

export function outcomeOf(result: RunResult): RunOutcome {
  const { history, reached, ...rest } = result;
  return { ...rest, reached: Object.fromEntries(reached) };
}

/** `leases`: with leader leases. */
export function scheduleOf(seed: number, leases: boolean): Schedule {
  return leases ? withLeaderLease(drawSchedule(seed)) : drawSchedule(seed);
}

/** `shrinkSeconds` is how long to shrink a failed run; 0: not at all. */
export async function runSeed(seed: number, shrinkSeconds = 0, leases = false): Promise<SeedOutcome> {
  const { schedule: first, later } = drawFirst(seed);
  const schedule = leases ? withLeaderLease(first) : first;
  const begun = performance.now();
  const result = await simulate({ schedule, later, drain });
  const ms = performance.now() - begun;
  const shrinks = result.violation !== null && shrinkSeconds > 0;
  const scenario = shrinks ? await shrunkScenario(scheduleOf(seed, leases), result, shrinkSeconds) : null;
  return { ...outcomeOf(result), ms, isDefault: isDefaultProfile(schedule), scenario };
}
