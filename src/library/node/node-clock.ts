// Implements the Clock port with Node.js: a monotonic clock, timers, and callbacks at the end of a turn of the event
// loop.
import { MAX_TIMER_MS } from "../../base/timer-limit.js";
import { clearTimeout, performance, setImmediate, setTimeout, type Timer } from "../../runtime/timers.js";
import type { Clock } from "../replica/ports.js";

/** A long wait takes several timers, one after the other. */
interface Wait {
  timer?: Timer;
}

export class NodeClock implements Clock {
  now(): number {
    return performance.now();
  }

  wallNow(): number {
    return Date.now();
  }

  at(at: number, task: () => void): Wait {
    const wait: Wait = {};
    const start = (): void => {
      const ms = Math.max(0, Math.ceil(at - performance.now()));
      wait.timer = ms > MAX_TIMER_MS ? setTimeout(start, MAX_TIMER_MS) : setTimeout(task, ms);
    };
    start();
    return wait;
  }

  cancel(handle: unknown): void {
    clearTimeout((handle as Wait | null | undefined)?.timer);
  }

  soon(task: () => void): void {
    setImmediate(task);
  }
}
