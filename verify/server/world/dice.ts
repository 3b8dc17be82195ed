// Random choices of a run.
import { Random } from "../../../src/base/random.js";

export class Dice extends Random {
  chance(of: number): boolean {
    return this.next() < of;
  }

  pick<T>(among: readonly T[]): T {
    return among[this.below(among.length)]!;
  }

  /** Picks a key, with its value as its weight. */
  weighted<Key extends string>(weights: Readonly<Record<Key, number>>): Key {
    const entries = Object.entries(weights) as [Key, number][];
    let left = this.next() * entries.reduce((sum, [, weight]) => sum + weight, 0);
    for (const [key, weight] of entries) {
      left -= weight;
      if (left < 0) return key;
    }
    return entries[0]![0];
  }

  readonly hex = (bytes: number): string =>
    Array.from({ length: bytes }, () => this.below(256).toString(16).padStart(2, "0")).join("");
}
