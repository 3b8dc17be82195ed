// `npm run sim:store`: uses the store on real lmdb in every way at once, with tiny sizes, and compares it with a model.
// It stops at the first seed that fails. Exit status 0: none does; 1: one does; 2: wrong usage.
import { runStores } from "./run.js";
import { SITUATIONS } from "./scene.js";
import { campaign, readSeeds } from "./seeds.js";

await campaign(readSeeds("npm run sim:store", "1-200"), SITUATIONS, runStores);
