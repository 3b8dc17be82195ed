// Each deposit is an object, whose alarm settles it and sends a receipt.
import { appendFileSync } from "node:fs";
import { jsonObject } from "../../src/objects/index.js";

export const deposit = jsonObject({
  initial: { made: 0, settled: 0 },
  commands: {
    make(state, _: undefined, { now, random, schedule }) {
      schedule("settle", now + 1500 * random());
      return ++state.made;
    },
    settle(state, _: undefined, { effect }) {
      state.settled += 1;
      effect("receipt");
    },
  },
  queries: { all: (state) => state },
  effects: {
    receipt: (_: undefined, { key, id }) => appendFileSync(process.env.RECEIPTS!, `${key} ${id}\n`),
  },
});
