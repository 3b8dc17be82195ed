// `npm run sim:client`: runs `synod/client` against the simulated server's members, over HTTP/2 in virtual time and
// under faults. TRACE=1 prints what happens.
// It stops at the first seed that fails. Exit status 0: none does; 1: one does; 2: wrong usage.
import { campaign, readSeeds } from "../store/seeds.js";
import { runClients } from "./run.js";
import { SITUATIONS } from "./situations.js";

const plan = readSeeds("npm run sim:client", "1-80", 80);
await campaign(plan, SITUATIONS, (seed) => runClients(seed, process.env.TRACE ? console.log : undefined));
