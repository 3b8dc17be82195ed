// The random choices of a run. Each part of a world forks a stream of its own, so that one more draw in one part leaves
// the draws of the others as they are. A choice that has a name can be fixed by a scenario.
import { Random } from "../src/base/random.js";
import { type Option, optionsInScenario } from "./scenario.js";

export class Dice extends Random {
  readonly #seed: number;
  /** How often each name has been forked. */
  readonly #forks = new Map<string, number>();

  constructor(seed: number) {
    super(seed);
    this.#seed = seed;
  }

  /** A stream that depends on the seed and the name, but on no draw. A name that comes again gets a new stream. */
  fork(name: string): Dice {
    const earlier = this.#forks.get(name) ?? 0;
    this.#forks.set(name, earlier + 1);
    return new Dice(seedFrom(`${this.#seed}/${name}/${earlier}`));
  }

  chance(of: number): boolean {
    return this.next() < of;
  }

  pick<T>(among: readonly T[]): T {
    return among[this.below(among.length)]!;
  }

  /** Picks a key, with its value as its weight. */
  weighted<Key extends string>(weights: Readonly<Record<Key, number>>): Key {
    return this.#byWeight(Object.entries(weights) as [Key, number][]);
  }

  /** Like `chance`, but a scenario can fix it. */
  decide(choice: string, chance: number): boolean {
    return this.#named(choice, [
      [true, chance],
      [false, 1 - chance],
    ]);
  }

  /** Like `pick`, but a scenario can fix it. */
  choose<const T extends Option>(choice: string, among: readonly T[]): T {
    return this.#named(
      choice,
      among.map((option) => [option, 1]),
    );
  }

  /** Like `weighted`, but a scenario can fix it. */
  chooseWeighted<Key extends string>(choice: string, weights: Readonly<Record<Key, number>>): Key {
    return this.#named(choice, Object.entries(weights) as [Key, number][]);
  }

  #named<T extends Option>(choice: string, options: readonly (readonly [T, number])[]): T {
    return this.#byWeight(optionsInScenario(choice, options));
  }

  #byWeight<T>(options: readonly (readonly [T, number])[]): T {
    let left = this.next() * options.reduce((sum, [, weight]) => sum + weight, 0);
    for (const [option, weight] of options) {
      left -= weight;
      if (left < 0) return option;
    }
    return options[0]![0];
  }

  readonly hex = (bytes: number): string =>
    Array.from({ length: bytes }, () => this.below(256).toString(16).padStart(2, "0")).join("");
}

/** The stream with this name, for a part of a world that is given only the seed. */
export function streamOf(seed: number, name: string): Dice {
  return new Dice(seed).fork(name);
}

/** 53 bits of a generator into which each character has been mixed. */
function seedFrom(text: string): number {
  const mixer = new Random(0);
  for (let i = 0; i < text.length; i += 1) {
    mixer.state[0]! ^= text.charCodeAt(i);
    mixer.next();
    mixer.next();
  }
  return mixer.below(2 ** 21) * 2 ** 32 + mixer.below(2 ** 32);
}
