// The search `shards`: like `objects`, with several shards on 3 to 9 nodes that come and go.

import type { Search } from "../../search/search.js";
import { SHARD_SITUATIONS } from "../situations.js";
import { runShards } from "./run.js";
import { SHARD_SCENARIOS } from "./scenarios.js";

export const search: Search = {
  situations: SHARD_SITUATIONS,
  scenarios: SHARD_SCENARIOS,
  fullCampaign: 60,
  run: runShards,
};
