// Keeps an `async` callback in a command or query from ending the process. Nobody awaits its promise, so a rejection
// would be unhandled: on every replica, and again whenever the log is replayed.
import { inspect } from "node:util";
import * as v8 from "node:v8";
import { messageOf } from "../../base/thrown.js";
import { queueMicrotask, setImmediate } from "../../runtime/timers.js";

// Deno lacks it, and would refuse to load a module that imports it by name.
const { promiseHooks } = v8;

const ADVICE = "commands and queries are synchronous, so remove async and await from their callbacks";
const NONE: readonly Promise<unknown>[] = [];

/** The promises that one command or query has made. */
interface Made {
  stray: Set<Promise<unknown>> | null;
  /** Those that `then`, `catch` or `await` have handled. */
  readonly parents: Promise<unknown>[];
}

/** Null while no command or query runs. */
let running: Made | null = null;
let isHooked = false;

/** Setting the hook takes as long as a short command, so those of a turn share it. */
function hookForThisTurn(): void {
  if (isHooked) return;
  isHooked = true;
  const stop = promiseHooks?.onInit?.((promise, parent) => {
    if (running === null) return;
    running.stray ??= new Set();
    if (running.stray.add(promise).delete(parent)) running.parents.push(parent);
  });
  queueMicrotask(() => {
    isHooked = false;
    stop?.();
  });
}

/** Returns the result of `run`. With `refuses`, it throws if an `async` function has failed, unhandled. */
export function withoutStrayPromises(run: () => unknown, refuses: boolean): unknown {
  const outer = running;
  const made: Made = { stray: null, parents: [] };
  hookForThisTurn();
  running = made;
  let result: unknown;
  try {
    result = run();
  } finally {
    running = outer;
    if (made.stray !== null) handle(made.stray, made.parents);
  }
  // Whether one is still pending decides nothing: a logger may have made it, on this replica alone.
  if (refuses && made.stray !== null && [...made.stray].some(isRejected))
    throw new Error(`an async callback has failed: ${ADVICE}`);
  return result;
}

function handle(stray: ReadonlySet<Promise<unknown>>, parents: readonly Promise<unknown>[]): void {
  for (const promise of stray) promise.catch(warn);
  // A function that awaits anything but a promise counts as a parent too, although nothing handles its own promise.
  for (const promise of parents) if (!isRejected(promise)) promise.catch(warn);
  follow([...stray, ...parents]);
}

/** The promises of callbacks in this turn of the event loop; null if there are none. */
let followed: Set<Promise<unknown>> | null = null;

/** After an `await`, a callback may start others. Hooks slow every promise down, so they last only for this turn. */
function follow(promises: readonly Promise<unknown>[]): void {
  if (followed === null) {
    let made: Promise<unknown>[] | null = null;
    const stop = promiseHooks.createHook({
      before: (promise) => {
        made = followed?.has(promise) ? [] : null;
      },
      init: (promise) => void made?.push(promise),
      after: () => {
        const fresh = made ?? NONE;
        made = null;
        for (const promise of fresh) {
          followed?.add(promise);
          promise.catch(warn);
        }
      },
    });
    followed = new Set();
    setImmediate(() => {
      followed = null;
      stop();
    });
  }
  for (const promise of promises) followed.add(promise);
}

/** An error passes through every promise of a chain. */
let lastError: unknown = NONE;

function warn(error: unknown): void {
  if (error === lastError) return;
  lastError = error;
  process.emitWarning(`an async callback has failed (${messageOf(error)}): ${ADVICE}`);
}

/** Nothing else tells at once. */
function isRejected(promise: Promise<unknown>): boolean {
  return /^[^{]*\{\s*<rejected>/.test(inspect(promise, { depth: 0, colors: false, customInspect: false }));
}
