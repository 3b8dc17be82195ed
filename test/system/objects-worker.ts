// An object whose command blocks its thread for as long as it is told to.
import { jsonObject } from "../../src/objects/index.js";

export const worker = jsonObject({
  initial: { done: [] as number[], ticks: 0 },
  commands: {
    work(state, ms: number) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
      state.done.push(ms);
    },
    later: (_state, ms: number, { now, schedule }) => schedule("work", now + 100, ms),
    tick: (state) => (state.ticks += 1),
  },
  queries: { done: (state) => state.done },
});
