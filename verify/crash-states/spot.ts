// Identifies a state by workload, variant, point, and what chance decides there. It can be written as text to recreate
// the state.
import type { Choice } from "./places.js";

export interface Spot {
  readonly workload: string;
  readonly variant: number;
  /** The power fails before the step with this number. */
  readonly point: number;
  /** "killed": the process is killed there, and the power fails after the next one has started. */
  readonly choice: Choice | "killed";
}

export function spotText({ workload, variant, point, choice }: Spot): string {
  return `${workload}/${variant}/${point}/${choice === "killed" ? choice : choice.join(".")}`;
}

/** The inverse of `spotText`; null if the text is not valid. */
export function readSpot(text: string): Spot | null {
  const [, workload, variant, point, choice] =
    /^([a-z-]+)\/(\d+)\/(\d+)\/(killed|(?:\d+(?:\.\d+)*)?)$/.exec(text) ?? [];
  if (workload === undefined || choice === undefined) return null;
  const outcomes = choice === "" ? [] : choice.split(".").map(Number);
  return {
    workload,
    variant: Number(variant),
    point: Number(point),
    choice: choice === "killed" ? choice : outcomes,
  };
}
