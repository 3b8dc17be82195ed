// Stops a function of the program that takes too long. Each use starts a thread, which costs about 240 µs, and
// milliseconds on busy cores. A function that is stopped skips its `finally` blocks. So it is only for commands that
// are under suspicion, and those in the same batch (O5).
import { type Context, createContext, Script } from "node:vm";

/** Runs `work`, which does not throw. Returns false if it was stopped, after `ms`. */
export type Stopwatch = (ms: number, work: () => void) => boolean;

let sandbox: { readonly context: Context; readonly script: Script } | undefined;

export const NODE_STOPWATCH: Stopwatch = (ms, work) => {
  sandbox ??= { context: createContext(), script: new Script("work()") };
  const { context, script } = sandbox;
  context.work = work;
  try {
    script.runInContext(context, { timeout: Math.ceil(ms) });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ERR_SCRIPT_EXECUTION_TIMEOUT") return false;
    throw error;
  } finally {
    context.work = undefined;
  }
};

export class TookTooLong extends Error {
  override readonly name = "TimeoutError";
  readonly code = "TOOK_TOO_LONG";

  constructor(ms: number) {
    super(`it was stopped after ${ms} ms: correct it, or raise requestTimeoutMs if it needs that long`);
  }
}

/** Returns or throws what `work` does. Throws `TookTooLong` if it was stopped. */
export function within<T>(stopwatch: Stopwatch, ms: number, work: () => T): T {
  let ending: { readonly value: T } | { readonly thrown: unknown } | undefined;
  const { structuredClone } = globalThis;
  const hasEnded = stopwatch(ms, () => {
    try {
      ending = { value: work() };
    } catch (thrown) {
      ending = { thrown };
    }
  });
  if (!hasEnded || ending === undefined) {
    // While a command runs, `withCloning` has replaced it.
    globalThis.structuredClone = structuredClone;
    throw new TookTooLong(ms);
  }
  if ("thrown" in ending) throw ending.thrown;
  return ending.value;
}
