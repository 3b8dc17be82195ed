// `npm run sim:shards`: like `npm run sim:objects`, with several shards on 3 to 9 nodes that come and go.
import { campaign, readSeeds } from "../../store/seeds.js";
import { SHARD_SITUATIONS } from "../situations.js";

/** The rarest situation comes up in about one seed in a hundred. */
const FULL_CAMPAIGN = 1000;

const plan = readSeeds("npm run sim:shards", "1-100", FULL_CAMPAIGN);
// Only now, so that `--help` works without a driver.
const { runShards } = await import("./run.js");
await campaign(plan, SHARD_SITUATIONS, (seed) =>
  runShards(seed, process.env.TRACE ? console.log : undefined),
);
