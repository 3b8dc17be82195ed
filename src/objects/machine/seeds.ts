// The numbers that `random()` gives a command on the leader.
import { randomOf } from "../../library/for-products/machines.js";

/** A seed has four words of 32 bits. */
export function randomFrom([seed = 0, a = 0, b = 0, c = 0]: readonly number[]): () => number {
  return randomOf({ seed, seedExtension: [a, b, c] });
}

/** Each task has its own, so that a command can be run again by itself. Few need one, so it is drawn late. */
export class TaskRandom {
  /** Null until a number is drawn. */
  seed: readonly number[] | null = null;
  readonly #drawWord: () => number;
  #next: (() => number) | undefined;

  constructor(drawWord: () => number) {
    this.#drawWord = drawWord;
  }

  readonly random = (): number => {
    this.seed ??= Array.from({ length: 4 }, this.#drawWord);
    this.#next ??= randomFrom(this.seed);
    return this.#next();
  };
}
