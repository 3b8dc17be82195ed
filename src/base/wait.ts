// Waiting on a clock: once, for something with a time limit, and again and again.
import { type CancelSignal, newCancelController, type PlatformSignal, untilCanceled } from "./cancel.js";
import type { Timers } from "./clock.js";

/** Resolves after `ms`, or as soon as the signal is aborted. Never rejects. */
export function sleep(clock: Timers, ms: number, signal?: CancelSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      clock.cancel(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = clock.at(clock.now() + ms, end);
    signal?.addEventListener("abort", end);
  });
}

/** The reason of the signal that `within` aborts. */
export class TimeIsUp extends Error {
  override readonly name = "TimeoutError";
}

/** Settles like `work`, whose signal is aborted after `ms`. */
export async function within<T>(
  clock: Timers,
  ms: number,
  work: (signal: PlatformSignal) => Promise<T>,
): Promise<T> {
  const controller = newCancelController();
  const timer = clock.at(clock.now() + ms, () => controller.abort(new TimeIsUp(`no answer within ${ms} ms`)));
  try {
    return await work(controller.signal);
  } finally {
    clock.cancel(timer);
  }
}

/** Settles like `promise`, or resolves with null after `ms`. Rejects with the signal's reason when it is aborted. */
export async function inTime<T>(
  clock: Timers,
  ms: number,
  promise: Promise<T>,
  signal?: CancelSignal,
): Promise<T | null> {
  let timer: unknown;
  const late = new Promise<null>((resolve) => {
    timer = clock.at(clock.now() + ms, () => resolve(null));
  });
  try {
    const first = Promise.race([promise, late]);
    return await (signal ? untilCanceled(first, signal) : first);
  } finally {
    clock.cancel(timer);
  }
}

/** Runs `task` after `ms`, and then again after the time that it returns. Returns the function that ends this. */
export function repeat(clock: Timers, ms: number, task: () => number): () => void {
  let isStopped = false;
  const tick = (): void => {
    const pauseMs = task();
    if (!isStopped) timer = clock.at(clock.now() + pauseMs, tick);
  };
  let timer = clock.at(clock.now() + ms, tick);
  return () => {
    isStopped = true;
    clock.cancel(timer);
  };
}

/** Runs `task` every `ms`, for the first time after `ms`. Returns the function that ends this. */
export function every(clock: Timers, ms: number, task: () => void): () => void {
  const tick = (): void => {
    timer = clock.at(clock.now() + ms, tick);
    task();
  };
  let timer = clock.at(clock.now() + ms, tick);
  return () => clock.cancel(timer);
}
