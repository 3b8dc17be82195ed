// `structuredClone` refuses proxies. So while a command or a query runs, it is replaced by one that first removes them.
import { copyOf } from "../copy.js";

type Clone = (value: unknown, options?: unknown) => unknown;

const platform = globalThis as { structuredClone?: Clone | undefined };
let original: Clone | undefined;

const structuredClone: Clone = (value, options) =>
  original!(
    copyOf(value, (part) => (ArrayBuffer.isView(part) ? part : undefined)),
    options,
  );

/** Returns `run(state)`. */
export function withCloning(run: (state: object) => unknown, state: object): unknown {
  const present = platform.structuredClone;
  if (present === undefined || present === structuredClone) return run(state);
  original = present;
  platform.structuredClone = structuredClone;
  try {
    return run(state);
  } finally {
    platform.structuredClone = present;
  }
}
