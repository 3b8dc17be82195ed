// State machines for the tests of the simulator: a correct one, and some with common mistakes.
import { jsonMachine } from "../library/machine/json-machine.js";
import type { JsonMachine } from "../library/machine/saving.js";

export interface Sum {
  total: number;
  at?: number;
}

export interface Add {
  readonly add: number;
}

type Apply = (state: Sum, command: Add) => unknown;

export function sumOf(apply: Apply): () => JsonMachine<Sum, Add, unknown, "total", number> {
  const initial: Sum = { total: 0 };
  return () => jsonMachine({ initial, apply, query: (state, _query: "total") => state.total });
}

export function sum(): ReturnType<ReturnType<typeof sumOf>> {
  return sumOf((state, { add }) => {
    state.total += add;
    return state.total;
  })();
}

/** Two replicas that execute a command in the same millisecond would agree. */
export const withClock = sumOf((state, { add }) => {
  state.total += add;
  state.at = Date.now();
});

/** Two replicas would agree on most days. */
export const withYear = sumOf((state, { add }) => {
  state.total += new Date().getFullYear() > 2030 ? 2 * add : add;
});

export const withChance = sumOf((state, { add }) => {
  state.total += Math.random() < 0.1 ? 2 * add : add;
});

/** Its result depends on a variable that all machines share. */
export function withVariable(): ReturnType<typeof sum> {
  return sumOf((state, { add }) => {
    outside += add;
    state.total += add;
    return outside;
  })();
}
let outside = 0;

export const withTimeZone = sumOf((state, { add }) => {
  state.total += add * new Date(0).getDate();
});

export const withLocale = sumOf((state, { add }) => {
  state.total += add * "ä".localeCompare("z");
});
