// What all clients of a run share, and the keys that they use.
import { bytesOfLatin1 } from "../../../src/base/latin1.js";
import type { Dice } from "../../dice.js";
import type { Site } from "../../world/site.js";
import type { Backups } from "../checks/backups.js";
import type { Truth } from "../checks/truth.js";

export interface Ground {
  readonly site: Site;
  readonly truth: Truth;
  readonly backups: Backups;
}

/** Rights are given for these. */
export const PREFIXES = ["a/", "b/"];
const KEYS_IN_PREFIX = 16;

export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

export function keyAt(prefix: string, number: number): Uint8Array {
  return bytesOfLatin1(prefix + (number % KEYS_IN_PREFIX).toString(16));
}

export function someKey(dice: Dice, prefix = dice.pick(PREFIXES)): Uint8Array {
  return keyAt(prefix, dice.below(KEYS_IN_PREFIX));
}

export function allOf(prefix: string): KeyRange {
  return { key: bytesOfLatin1(prefix), rangeEnd: bytesOfLatin1(`${prefix[0]}0`) };
}

/** Within one prefix. */
export function someRange(dice: Dice, prefix = dice.pick(PREFIXES)): KeyRange {
  return dice.chance(0.5) ? allOf(prefix) : { ...allOf(prefix), key: someKey(dice, prefix) };
}

/** One that no other request has, of any length. */
export function newValue(dice: Dice): string {
  return dice.hex(7).padEnd(dice.pick([0, 0, 60, 400]), ".");
}
