// `npm run sim:database`: compares `openDatabase` on a simulated cluster with native SQLite.
// It stops at the first seed that fails. Exit status 0: none does; 1: one does; 2: wrong usage.
import { campaign, readSeeds } from "../../store/seeds.js";
import { SQL_SITUATIONS } from "./situations.js";

const plan = readSeeds("npm run sim:database", "1-100");
// Only now, so that `--help` works without a driver.
const { run } = await import("./run.js");
const { Stage } = await import("./stage.js");
await campaign(plan, SQL_SITUATIONS, async (seed) => {
  const stage = new Stage(seed);
  const failure = await run(stage).then(
    () => null,
    (error: Error) => error,
  );
  return { failure, reached: stage.reached };
});
