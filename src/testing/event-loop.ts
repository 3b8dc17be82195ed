// Lets everything run that waits for a promise, by means of a turn of the event loop.
import { setImmediate } from "node:timers";

// They are imported, because test runners can replace the global functions by some that never fire.
export const yieldToLoop = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

/** For when nothing is left to do in virtual time: the process may end, unless something real is in progress. */
export const yieldWhileIdle = (): Promise<void> =>
  new Promise((resolve) => void setImmediate(resolve).unref());
