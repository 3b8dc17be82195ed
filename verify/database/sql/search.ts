// The search `database`: compares `openDatabase` on a simulated cluster with native SQLite.

import type { Search } from "../../search/search.js";
import { restoreCarelessly } from "../../world/restoring-operator.js";
import { SQL_SCENARIOS } from "../scenarios.js";
import { restoredDatabase } from "./restored-database.js";
import { run } from "./run.js";
import { SQL_SITUATIONS } from "./situations.js";
import { Stage } from "./stage.js";

export const search: Search = {
  situations: SQL_SITUATIONS,
  scenarios: SQL_SCENARIOS,
  fullCampaign: 100,
  async run(seed) {
    const stage = new Stage(seed);
    await run(stage);
    (await restoreCarelessly(seed, restoredDatabase)).forEach(stage.reach);
    return { failure: null, reached: stage.reached };
  },
};
