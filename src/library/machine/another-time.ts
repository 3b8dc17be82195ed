// Detects state machines that use the clock, random numbers, the time zone or the locale, by giving them others than
// the rest of the program has.
import { LOCALES, type Locale, localMethods, parseAt, type Replacement } from "./another-locale.js";

const HOUR_MS = 3_600_000;

/** Runs a synchronous function with another clock and other random numbers, at another place. */
export type Elsewhere = <T>(run: () => T) => T;

/** Numbers of places that follow each other have different time zones and locales. */
export function elsewhere(now: () => number, random: () => number, placeNumber: number): Elsewhere {
  const place = LOCALES[placeNumber % LOCALES.length]!;
  return replacing((present) => [
    [globalThis, "Date", dateWith(present, now, place)],
    [Math, "random", random],
    ...localMethods(place),
  ]);
}

/** Like `elsewhere`, but in the time zone and locale of the process. `crypto.randomUUID` uses `random`, too. */
export function withClock(now: () => number, random: () => number): Elsewhere {
  const digit = (x: string): string => Math.floor(x === "x" ? random() * 16 : 8 + random() * 4).toString(16);
  const randomUUID = (): string => "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx".replace(/[xy]/g, digit);
  return replacing((present) => [
    [globalThis, "Date", dateWith(present, now, null)],
    [Math, "random", random],
    [Object.getPrototypeOf(Reflect.get(globalThis, "crypto")), "randomUUID", randomUUID],
  ]);
}

function replacing(replacementsFor: (present: DateConstructor) => readonly Replacement[]): Elsewhere {
  // Tests may replace the clock meanwhile, too.
  let present: DateConstructor | null = null;
  let replacements: readonly Replacement[] = [];
  return (run) => {
    if (globalThis.Date !== present) {
      present = globalThis.Date;
      replacements = replacementsFor(present);
    }
    const own = replacements as readonly (readonly [Record<string, unknown>, string, unknown])[];
    const originals = own.map(([holder, name]) => holder[name]);
    for (const [holder, name, other] of own) holder[name] = other;
    try {
      return run();
    } finally {
      for (const [i, [holder, name]] of own.entries()) holder[name] = originals[i];
    }
  };
}

function dateWith(present: DateConstructor, now: () => number, place: Locale | null): DateConstructor {
  const parse = place === null ? present.parse : parseAt(place, present);
  const argumentsOf = (parts: unknown[]): unknown[] => {
    if (parts.length === 0) return [now()];
    if (place === null) return parts;
    if (parts.length > 1) return [present.UTC(...(parts as [number, number])) - place.aheadMs];
    return typeof parts[0] === "string" ? [parse(parts[0])] : parts;
  };
  return new Proxy(present, {
    apply: () => new present(now()).toString(),
    construct: (_, parts, type) => Reflect.construct(present, argumentsOf(parts), type),
    get: (target, name) => (name === "now" ? now : name === "parse" ? parse : Reflect.get(target, name)),
  });
}

/** Calls `run` with the clock an hour ahead, at another place. */
export function anHourLater<T>(run: () => T): T {
  const present = globalThis.Date;
  return elsewhere(() => present.now() + HOUR_MS, globalThis.Math.random, 0)(run);
}
