// The objects of the benchmark, in a module that threads can load.
import { jsonObject } from "../../src/objects/index.js";

const PADDING = "x".repeat(180);
export const add = (state: { total: number }, amount: number): number => (state.total += amount);
export let rung = 0;
export const counter = jsonObject({
  initial: { total: 0 } as { total: number; text?: string; best?: { player: string; score: number }[] },
  commands: {
    add,
    /** More work than `add`: it keeps a leaderboard of 100 players. */
    rank(state, score: number, { random }) {
      state.best ??= [];
      state.best.push({ player: `player ${score}`, score: Math.floor(1e6 * random()) });
      state.best.sort((a, b) => b.score - a.score).splice(100);
    },
    fill(state) {
      state.text = PADDING;
    },
    remind: (_state, at: number, { schedule }) => schedule("ring", at),
    ring(state) {
      state.total += 1;
      rung += 1;
    },
  },
  queries: { total: (state) => state.total },
});
