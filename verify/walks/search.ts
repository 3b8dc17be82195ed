// The search `walks`: random walks over the bare core, which find races of the protocol fastest. Each seed has one
// with fixed members, and one in which they change.
import { trace } from "../search/current-run.js";
import type { Search } from "../search/search.js";
import { changingWalkOf, walk, walkOf } from "./walk.js";

export const search: Search = {
  situations: [],
  scenarios: {
    "rival-leaders": {
      coups: 6,
      lateMessages: 6,
      partialHuddles: [2, 6],
      crashes: 0,
      cuts: 0,
      hidesEnds: false,
    },
    "hidden-ends": { hidesEnds: true, hiddenEndChance: [0.015, 0.05], huddles: [2, 6], cuts: 0 },
  },
  fullCampaign: 100,
  async run(seed) {
    const lines: string[] = [];
    try {
      for (const options of [walkOf(seed), changingWalkOf(seed)])
        walk({ ...options, ...(trace && { trace: lines }) });
    } finally {
      for (const line of lines) trace?.(line);
    }
    return { failure: null };
  },
};
