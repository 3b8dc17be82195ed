// `npm run sim:pages`: the replicated file of `openDatabase`, without SQL, against an array of bytes.
// It stops at the first seed that fails. Exit status 0: none does; 1: one does; 2: wrong usage.
import { campaign, readSeeds } from "../../store/seeds.js";
import { PAGE_SITUATIONS, PagesRun } from "./run.js";

await campaign(readSeeds("npm run sim:pages", "1-100"), PAGE_SITUATIONS, async (seed) => {
  const run = new PagesRun(seed);
  const failure = await run.run().then(
    () => null,
    (error: Error) => error,
  );
  return { failure, reached: run.reached };
});
