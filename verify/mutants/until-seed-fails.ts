// One search in a scratch copy, up to its first failure. The arguments are its name, and the seeds in their order.
// The last line of the output is a `Found`.
import { type SeededName, seeded } from "../search/searches.js";
import { trySeed } from "../search/try-seed.js";
import type { Found } from "./until-broken.js";

const [name, ...seeds] = process.argv.slice(2);

async function firstFailure(): Promise<Found> {
  const search = await seeded(name as SeededName).load();
  for (const seed of seeds) {
    const { violation } = await trySeed(search, Number(seed));
    if (violation !== null) return { by: `${name} seed ${seed}`, violation };
  }
  return { by: null, violation: null };
}

// A run that has failed may leave work behind that never ends.
process.stdout.write(`${JSON.stringify(await firstFailure())}\n`, () => process.exit(0));
