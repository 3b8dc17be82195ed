// A voter behind a thin link copies the state at most once, keeps its votes bounded, and helps when it is needed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { FAR_CASES, farVoter } from "./far-voter.js";

const drain = () => new Promise<void>((resolve) => setImmediate(resolve));

for (const farCase of FAR_CASES) {
  test(`a far voter: ${farCase}`, async () => {
    for (const seed of [1, 2, 3, 4]) {
      const { violation } = await farVoter({ seed, drain }, farCase);
      assert.equal(violation?.message, undefined, `seed ${seed}: ${violation?.message}`);
    }
  });
}
