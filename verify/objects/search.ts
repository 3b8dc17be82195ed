// The search `objects`: compares `synod/objects` on a simulated cluster, with real SQLite files, with a model.

import type { Search } from "../search/search.js";
import { runObjects } from "./run.js";
import { SCENARIOS } from "./scenarios.js";
import { SITUATIONS } from "./situations.js";

export const search: Search = {
  situations: SITUATIONS,
  scenarios: SCENARIOS,
  fullCampaign: 100,
  run: runObjects,
};
