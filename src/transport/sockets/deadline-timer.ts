// Runs the deadlines of calls with a single timer, which sleeps until one may be due.

import { clearTimeout, performance, setTimeout, type Timer } from "../../runtime/timers.js";
import { Deadlines } from "../grpc/deadlines.js";

export function runDeadlines(): Deadlines {
  let timer: Timer | undefined;
  const advance = (): void => deadlines.advance(performance.now());
  const deadlines = new Deadlines(performance.now(), (at) => {
    clearTimeout(timer);
    // It outlasts calls that end in time. While one is open, its socket keeps the process running.
    timer = setTimeout(advance, Math.max(1, Math.ceil(at - performance.now()))).unref();
  });
  return deadlines;
}
