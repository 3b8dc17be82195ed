// The search `store`: uses the store on real lmdb in every way at once, with tiny sizes, and compares it with a model.

import type { Search } from "../search/search.js";
import { runStores } from "./run.js";
import { SITUATIONS } from "./scene.js";

export const search: Search = { situations: SITUATIONS, fullCampaign: 100, run: runStores };
