// The search `sqlite`: compares `synod/sqlite` on a simulated cluster with SQLite alone, on generated schemas,
// migrations and statements.

import type { Search } from "../search/search.js";
import { runSqlite, SITUATIONS } from "./run.js";
import { SCENARIOS } from "./sessions/scenarios.js";

export const search: Search = {
  situations: SITUATIONS,
  scenarios: SCENARIOS,
  fullCampaign: 100,
  run: runSqlite,
};
