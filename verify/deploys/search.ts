// The search `deploys`: runs a `jsonMachine` on a simulated cluster, with a developer who edits a command without a
// `version` and an operator who sets a clock wrong.

import type { Search } from "../search/search.js";
import { runDeploys } from "./run.js";
import { SITUATIONS } from "./situations.js";

export const search: Search = { situations: SITUATIONS, fullCampaign: 300, run: runDeploys };
