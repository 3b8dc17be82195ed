// The search `shards`: like `objects`, with several shards on 3 to 9 nodes that come and go.

import type { Search } from "../../search/search.js";
import { SHARD_SITUATIONS } from "../situations.js";
import { runShards } from "./run.js";

export const search: Search = {
  situations: SHARD_SITUATIONS,
  // The rarest situation comes up in about one seed in a hundred.
  fullCampaign: 1000,
  run: runShards,
};
