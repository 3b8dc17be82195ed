// The real timers and the monotonic clock. The globals belong to the application, whose tests may fake them before or
// after Synod is loaded, and a replica on fake timers would answer nothing. The time of day is still that of `Date`.
import { performance as nodePerformance } from "node:perf_hooks";
import * as nodeTimers from "node:timers";
import { ScheduledTimer } from "./scheduled-timer.js";

export interface Timer {
  unref(): this;
}

type Task = () => void;

interface TimerSource {
  setTimeout(task: Task, ms: number): Timer;
  setInterval(task: Task, ms: number): Timer;
  setImmediate(task: Task): Timer;
  clearTimeout(timer: never): void;
  nextTick(task: Task): void;
  now(): number;
}

/** The fakes of Sinon, Jest and Vitest keep the name, and have a `clock`. */
function isReal(candidate: { readonly name: string }, name: string): boolean {
  return candidate.name === name && !("clock" in candidate);
}

/** Some tools fake the module `node:timers` too. */
function realTimers(): Omit<TimerSource, "nextTick" | "now"> {
  const { setTimeout, setInterval, setImmediate, clearTimeout } = nodeTimers;
  const found = { setTimeout, setInterval, setImmediate, clearTimeout };
  if (Object.entries(found).every(([name, candidate]) => isReal(candidate, name))) return found;
  return {
    setTimeout: (task, ms) => new ScheduledTimer(task, ms, false),
    setInterval: (task, ms) => new ScheduledTimer(task, ms, true),
    setImmediate: (task) => new ScheduledTimer(task, 0, false),
    clearTimeout: (timer: ScheduledTimer) => timer.clear(),
  };
}

/** A mocked method leaves the prototype alone, and a fake of the whole object has none. */
function realClock(): () => number {
  return (
    Object.getPrototypeOf(nodePerformance)?.now?.bind(nodePerformance) ?? (() => 1000 * process.uptime())
  );
}

/** Only our own tests change it. */
export const TIMER_SOURCE: TimerSource = {
  ...realTimers(),
  nextTick: isReal(process.nextTick, "nextTick") ? process.nextTick : queueMicrotask,
  now: realClock(),
};

export const performance = { now: (): number => TIMER_SOURCE.now() };

/** How long this thread's event loop has waited for events in all. It stands still on runtimes that do not say. */
export function idleMs(): number {
  return nodePerformance.nodeTiming?.idleTime ?? 0;
}

export function setTimeout(task: Task, ms: number): Timer {
  return TIMER_SOURCE.setTimeout(task, ms);
}

export function setInterval(task: Task, ms: number): Timer {
  return TIMER_SOURCE.setInterval(task, ms);
}

export function setImmediate(task: Task): Timer {
  return TIMER_SOURCE.setImmediate(task);
}

export function clearTimeout(timer: Timer | undefined): void {
  if (timer !== undefined) TIMER_SOURCE.clearTimeout(timer as never);
}

export function clearInterval(timer: Timer | undefined): void {
  clearTimeout(timer);
}

export function nextTick(task: Task): void {
  TIMER_SOURCE.nextTick(task);
}

/** As with the global, what `task` throws is an uncaught exception, and not a rejection. */
export function queueMicrotask(task: Task): void {
  void Promise.resolve().then(() => {
    try {
      task();
    } catch (error) {
      setImmediate(() => {
        throw error;
      });
    }
  });
}

/** Resolves in the next turn of the event loop. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

/** Rejects with the reason of `signal` as soon as that is aborted. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const onAbort = (): void => {
      clearTimeout(timer);
      reject(signal!.reason);
    };
    const timer = setTimeout(() => {
      signal?.removeEventListener("abort", onAbort);
      resolve();
    }, ms);
    signal?.addEventListener("abort", onAbort, { once: true });
  });
}
