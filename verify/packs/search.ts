// The search `packs`: compares the database of objects with a map, with tiny packs, colliding hashes, full disks,
// power failures and flipped bits.
//
// The file is shrunk between commits. Commits find the disk full at any statement, or lose power and leave a torn log
// or checkpoint. The packs must stay small. At the end a random bit of the file is flipped, and then a bit of an
// object's time. Each must give an error or no wrong answer.

import type { Search } from "../search/search.js";
import { runPacks, SITUATIONS } from "./run.js";

export const search: Search = { situations: SITUATIONS, fullCampaign: 100, run: runPacks };
