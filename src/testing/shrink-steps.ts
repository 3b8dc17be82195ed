// Leaves out steps of a failing run as long as it still fails. Source: delta debugging, Zeller and Hildebrandt, IEEE
// TSE 2002 (`ddmin`).

/** The most runs that shrinking takes. */
const MOST_RUNS = 400;

/** Returns the smallest list for which `fails` still resolves with a failure, and that failure. */
export async function shrinkSteps<Step, Failure>(
  steps: readonly Step[],
  failure: Failure,
  fails: (steps: readonly Step[]) => Promise<Failure | null>,
): Promise<{ readonly steps: readonly Step[]; readonly failure: Failure }> {
  let best = { steps, failure };
  let runs = 0;
  for (let size = Math.ceil(steps.length / 2); size > 0 && runs < MOST_RUNS;) {
    let isSmaller = false;
    // From the end, because late steps are usually not needed.
    for (let end = best.steps.length; end > 0 && runs < MOST_RUNS; end -= size) {
      const left = [...best.steps.slice(0, Math.max(0, end - size)), ...best.steps.slice(end)];
      runs += 1;
      const found = await fails(left);
      if (found === null) continue;
      best = { steps: left, failure: found };
      isSmaller = true;
    }
    if (size > 1) size = Math.ceil(size / 2);
    else if (!isSmaller) break;
  }
  return best;
}
