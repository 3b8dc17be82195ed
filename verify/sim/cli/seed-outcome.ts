// Runs and shrinks a seed or a schedule on Node.js.
import { drawFirst, drawSchedule, withLeaderLease } from "../runs/draw-schedule.js";
import { type RunResult, simulate } from "../runs/run.js";
import { scenarioText } from "../runs/scenario-text.js";
import type { Schedule } from "../runs/schedule.js";
import { shrink } from "../runs/shrink.js";
import type { TraceSink } from "../world/world.js";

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

/** `leases`: with leader leases. */
export function scheduleOf(seed: number, leases: boolean): Schedule {
  return leases ? withLeaderLease(drawSchedule(seed)) : drawSchedule(seed);
}

/** The same run as that of `scheduleOf`, but it draws late operations only if it gets to them. */
export function runSeed(
  seed: number,
  leases: boolean,
  trace?: (replicas: number) => TraceSink,
): Promise<RunResult> {
  const { schedule: first, later } = drawFirst(seed);
  const schedule = leases ? withLeaderLease(first) : first;
  return simulate({ schedule, later, drain, ...(trace && { trace: trace(schedule.replicas) }) });
}
