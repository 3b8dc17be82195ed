// `npm run sim:sqlite`: compares `synod/sqlite` on a simulated cluster with SQLite alone, on generated schemas,
// migrations and statements. It needs `node:sqlite`, or the folder of another driver in TEST_SQLITE_DRIVER.
// It stops at the first seed that fails. Exit status 0: none does; 1: one does; 2: wrong usage.
import { campaign, readSeeds } from "../store/seeds.js";

const plan = readSeeds("npm run sim:sqlite", "1-100");
// Only now, so that `--help` works without a driver.
const { runSqlite, SITUATIONS } = await import("./run.js");
await campaign(plan, SITUATIONS, runSqlite);
