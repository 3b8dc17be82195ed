// The numbers that `random()` gives a command. They follow from its stamp, so a log keeps its numbers in every release.
import { Random } from "../../base/random.js";
import type { Stamp } from "./machine.js";

/** With an extended seed they have 53 bits, like those of `Math.random`. Synod 0.4.0 and earlier had 32 for both. */
export function randomOf({ seed, seedExtension }: Pick<Stamp, "seed" | "seedExtension">): () => number {
  if (seedExtension === undefined) {
    const generator = new Random(seed);
    return () => generator.next();
  }
  const generator = Random.ofState([seed, ...seedExtension]);
  return () => generator.below(2 ** 21) / 2 ** 21 + generator.next() / 2 ** 21;
}
