// The search `store-crashes`: cuts the power before each sync of a store that is being defragmented.
import { Random } from "../../../src/base/random.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { trace } from "../../search/current-run.js";
import type { Search } from "../../search/search.js";
import { PowerCuts } from "./power-cut.js";

export const search: Search = {
  situations: [],
  fullCampaign: 2,
  async run(seed) {
    const cuts = await PowerCuts.in(scratchFolder());
    const random = new Random(seed);
    for (let sync = 1; ; sync += 1) {
      trace?.(`the power fails before sync ${sync}`);
      const hasMore = await cuts.before(sync, random).catch((cause: Error) => {
        throw new Error(`before sync ${sync}: ${cause.message}`, { cause });
      });
      if (!hasMore) return { failure: null, figures: { states: sync } };
    }
  },
};
