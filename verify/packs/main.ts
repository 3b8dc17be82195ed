// `npm run sim:packs`: compares the database of objects with a map, with tiny packs, colliding hashes, full disks,
// power failures and flipped bits. It needs `node:sqlite`, or the folder of another driver in TEST_SQLITE_DRIVER. It
// stops at the first seed that fails. Exit status 0: none does; 1: one does; 2: wrong usage.
import { campaign, readSeeds } from "../store/seeds.js";

const plan = readSeeds("npm run sim:packs", "1-100");
// Only now, so that `--help` works without a driver.
const { runPacks, SITUATIONS } = await import("./run.js");
await campaign(plan, SITUATIONS, runPacks);
