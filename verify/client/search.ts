// The search `client`: runs `synod/client` against the simulated server, over HTTP/2 in virtual time and under faults.

import type { Search } from "../search/search.js";
import { runClients } from "./run.js";
import { SITUATIONS } from "./situations.js";

export const search: Search = { situations: SITUATIONS, fullCampaign: 80, run: runClients };
