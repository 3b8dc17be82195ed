// The numbers that `random()` gives a command. They follow from its stamp, so a log keeps its numbers in every release.
import { Random } from "../../base/random.js";
import type { Stamp } from "./machine.js";

/** With an extended seed they have 53 bits, like those of `Math.random`. Synod 0.4.0 and earlier had 32 for both. */
export function randomOf({ seed, seedExtension }: Pick<Stamp, "seed" | "seedExtension">): () => number {
  if (seedExtension === undefined) {
    const generator = new Random(seed);
    return () => generator.next();
  }
  return with53Bits(Random.ofState([seed, ...seedExtension]));
}

/** The numbers of the migration to `version`. Several migrations may run at the same `now`. */
export function migrationRandom(now: number, version: number): () => number {
  const ofTime = new Random(Math.floor(now));
  const ofVersion = new Random(version);
  return with53Bits(Random.ofState([...ofTime.state.slice(0, 2), ...ofVersion.state.slice(0, 2)]));
}

function with53Bits(generator: Random): () => number {
  return () => generator.below(2 ** 21) / 2 ** 21 + generator.next() / 2 ** 21;
}
