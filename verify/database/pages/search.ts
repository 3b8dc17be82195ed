// The search `pages`: the replicated file of `openDatabase`, without SQL, against an array of bytes.

import type { Search } from "../../search/search.js";
import { PAGE_SCENARIOS } from "../scenarios.js";
import { PAGE_SITUATIONS, PagesRun } from "./run.js";

export const search: Search = {
  situations: PAGE_SITUATIONS,
  scenarios: PAGE_SCENARIOS,
  fullCampaign: 100,
  async run(seed) {
    const run = new PagesRun(seed);
    await run.run();
    return { failure: null, reached: run.reached };
  },
};
