// `npm run crash-states:store`: cuts the power before each sync of a store that is being defragmented, once for each
// seed. It stops at the first failure. Exit status 0: there is none; 1: there is one; 2: wrong usage.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Random } from "../../../src/base/random.js";
import { readSeeds, report } from "../../store/seeds.js";
import { PowerCuts } from "./power-cut.js";

const plan = readSeeds("npm run crash-states:store", "1-2");
const folder = mkdtempSync(join(tmpdir(), "synod-crash-store-"));

async function campaign(): Promise<void> {
  const cuts = await PowerCuts.in(folder);
  let states = 0;
  for (const seed of plan.seeds) {
    const random = new Random(seed);
    for (let sync = 1, hasMore = true; hasMore; sync += 1) {
      try {
        hasMore = await cuts.before(sync, random);
      } catch (cause) {
        return report(plan, seed, new Error(`before sync ${sync}: ${(cause as Error).message}`, { cause }));
      }
      states += 1;
    }
  }
  console.log(plan.isJson ? JSON.stringify({ by: null, violation: null }) : `${states} states pass`);
}

try {
  await campaign();
} finally {
  rmSync(folder, { recursive: true });
}
