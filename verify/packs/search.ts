// The search `packs`: compares the database of objects with a map, with tiny packs, colliding hashes, full disks,
// power failures and flipped bits.

import type { Search } from "../search/search.js";
import { runPacks, SITUATIONS } from "./run.js";

export const search: Search = { situations: SITUATIONS, fullCampaign: 100, run: runPacks };
