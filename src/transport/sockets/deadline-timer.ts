// Runs the deadlines of calls with a single timer, which stops while there are none.
import { Deadlines } from "../grpc/deadlines.js";

const STEP_MS = 8;

export function runDeadlines(): Deadlines {
  let timer: NodeJS.Timeout | null = null;
  const step = (): void => {
    deadlines.advance(performance.now());
    if (deadlines.size > 0 || timer === null) return;
    clearInterval(timer);
    timer = null;
  };
  const deadlines = new Deadlines(performance.now(), () => {
    timer ??= setInterval(step, STEP_MS);
  });
  return deadlines;
}
