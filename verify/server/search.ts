// The search `server`: runs the member that we ship, with features drawn at random, in virtual time and under faults.

import type { Search } from "../search/search.js";
import { runServer } from "./run.js";
import { SCENARIOS } from "./scenarios.js";
import { SITUATIONS } from "./situations.js";

export const search: Search = {
  situations: Object.values(SITUATIONS).flat(),
  scenarios: SCENARIOS,
  fullCampaign: 300,
  async run(seed) {
    const { violation, reached } = await runServer(seed);
    return { failure: violation === null ? null : new Error(violation), reached };
  },
};
