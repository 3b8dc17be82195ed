// How any part of a simulated world reaches the runner: to add a line to the trace, and to ask before it injects a
// fault. A thread has one run at a time. Rule: nothing here draws a random number or waits, so it changes no run.
import { assert } from "../../src/base/assert.js";

export interface Directions {
  readonly trace?: ((line: string) => void) | undefined;
  /** The faults to inject, by the order in which the run comes to them, from 1. By default, all. */
  readonly faults?: readonly number[] | undefined;
  readonly onFault?: (number: number) => void;
}

let current: (Directions & { faultsSoFar: number }) | null = null;

/** Undefined unless the run is traced, so `trace?.(...)` costs nothing in a campaign. */
export let trace: Directions["trace"];

/** Whether to inject this fault. The run must be able to pass without it. */
export function injects(fault: string): boolean {
  if (current === null) return true;
  current.faultsSoFar += 1;
  const number = current.faultsSoFar;
  if (current.faults?.includes(number) === false) return false;
  current.onFault?.(number);
  trace?.(`--------- fault ${number}: ${fault}`);
  return true;
}

export async function directed<Result>(directions: Directions, run: () => Promise<Result>): Promise<Result> {
  assert(current === null, "a thread has one run at a time");
  current = { ...directions, faultsSoFar: 0 };
  trace = directions.trace;
  try {
    return await run();
  } finally {
    current = null;
    trace = undefined;
  }
}

/** For tests: the trace of a run, which must pass. */
export async function traceOf(run: () => Promise<{ readonly failure: Error | null }>): Promise<string[]> {
  const lines: string[] = [];
  const { failure } = await directed({ trace: (line) => lines.push(line) }, run);
  if (failure !== null) throw failure;
  return lines;
}
