// A run that was recorded elsewhere, such as by `simulate` of synod/testing. It can be watched, but not changed.
import { isQuiet, type Step } from "./run.js";

export interface RecordedRun {
  readonly steps: readonly Pick<Step, "cause" | "sent" | "view">[];
}

export function stepsOf({ steps }: RecordedRun): readonly Step[] {
  return steps.map(({ cause, sent, view }, i) => {
    const before = steps[i - 1]?.view ?? view;
    return {
      cause,
      sent,
      writes: [],
      readings: [],
      view,
      delay: 0,
      isQuiet: i > 0 && isQuiet(cause, before, view, sent),
    };
  });
}
