// The search `sqlite`: compares `synod/sqlite` on a simulated cluster with SQLite alone, on generated schemas,
// migrations and statements.

import type { Search } from "../search/search.js";
import { runSqlite, SITUATIONS } from "./run.js";

export const search: Search = { situations: SITUATIONS, fullCampaign: 100, run: runSqlite };
