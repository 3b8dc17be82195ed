// Waits for lmdb to confirm a write or a flush. Rule: a failure becomes an error, never an endless wait. After a failed
// sync or a failed write of its meta page, lmdb only prints a line, and settles neither that promise nor any later one.

export interface AnswerLimits {
  readonly probeMs: number;
  readonly mostMs: number;
}

/** A disk that takes longer is broken, or might as well be. Time in which the process was suspended does not count. */
const LIMITS: AnswerLimits = { probeMs: 100, mostMs: 20_000 };

/**
 * Calls `probe` regularly, which must throw once lmdb has given up. Rejects with that error, or after the time limit.
 */
export function answered(
  answer: PromiseLike<unknown>,
  probe: () => void,
  { probeMs, mostMs }: AnswerLimits = LIMITS,
): Promise<void> {
  return new Promise((resolve, reject) => {
    let probes = 0;
    const settle = (end: () => void): void => {
      clearInterval(timer);
      end();
    };
    const timer = setInterval(() => {
      try {
        probe();
      } catch (error) {
        settle(() => reject(error));
        return;
      }
      // Counts probes instead of time, so that after a suspension the process first receives results that are waiting.
      probes += 1;
      if (probes * probeMs < mostMs) return;
      const text = `the store has not finished a write within ${mostMs / 1000} s: its disk has failed or hangs`;
      settle(() => reject(new Error(text)));
    }, probeMs);
    answer.then(
      () => settle(resolve),
      (error: unknown) => settle(() => reject(error)),
    );
  });
}
