// The search `sessions`: only that part of `sqlite` which has the sessions of `createDatabase`.

import type { Search } from "../../search/search.js";
import { SessionsRun } from "./run.js";
import { SCENARIOS } from "./scenarios.js";
import { SESSION_SITUATIONS } from "./situations.js";

export const search: Search = {
  situations: SESSION_SITUATIONS,
  scenarios: SCENARIOS,
  fullCampaign: 100,
  async run(seed) {
    const run = new SessionsRun(seed);
    await run.run();
    return { failure: null, reached: run.reached };
  },
};
