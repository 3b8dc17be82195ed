// `npm run sim:deploys`: runs a `jsonMachine` on a simulated cluster, with a developer who edits a command without a
// `version` and an operator who sets a clock wrong. TRACE=1 prints what happens.
// It stops at the first seed that fails. Exit status 0: none does; 1: one does; 2: wrong usage.
import { campaign, readSeeds } from "../store/seeds.js";
import { runDeploys } from "./run.js";
import { SITUATIONS } from "./situations.js";

const plan = readSeeds("npm run sim:deploys", "1-300", 300);
await campaign(plan, SITUATIONS, (seed) => runDeploys(seed, process.env.TRACE ? console.log : undefined));
