// Detects state machines that use the clock or random numbers, by giving them others than the rest of the program has.

const HOUR_MS = 3_600_000;

/** Runs a synchronous function with another clock and other random numbers. */
export type Elsewhere = <T>(run: () => T) => T;

export function elsewhere(now: () => number, random: () => number): Elsewhere {
  // Tests may replace the clock meanwhile, too.
  let present = globalThis.Date;
  let other = dateWith(present, now);
  return (run) => {
    if (globalThis.Date !== present) {
      present = globalThis.Date;
      other = dateWith(present, now);
    }
    const chance = globalThis.Math.random;
    globalThis.Date = other;
    globalThis.Math.random = random;
    try {
      return run();
    } finally {
      globalThis.Date = present;
      globalThis.Math.random = chance;
    }
  };
}

function dateWith(present: DateConstructor, now: () => number): DateConstructor {
  return new Proxy(present, {
    apply: () => new present(now()).toString(),
    construct: (_, parts: []) => (parts.length === 0 ? new present(now()) : new present(...parts)),
    get: (target, name) => (name === "now" ? now : Reflect.get(target, name)),
  });
}

/** Calls `run` with the clock an hour ahead. */
export function anHourLater<T>(run: () => T): T {
  const present = globalThis.Date;
  return elsewhere(() => present.now() + HOUR_MS, globalThis.Math.random)(run);
}
