// Closes the parts of a replica, even if closing some of them fails.

export type ClosingStep = () => Promise<unknown> | undefined;

/** Runs all steps in order, then rejects with the first error, if any. */
export async function closeAll(steps: readonly ClosingStep[]): Promise<void> {
  const errors: unknown[] = [];
  for (const step of steps) {
    try {
      await step();
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}
