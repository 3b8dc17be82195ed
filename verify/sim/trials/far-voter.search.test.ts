// A voter behind a thin link copies the state at most once, keeps its votes bounded, and helps when it is needed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { FAR_CASES, type FarCase, farVoter } from "./far-voter.js";

const drain = () => new Promise<void>((resolve) => setImmediate(resolve));

/** The rule, or the planted bug, that each case is mainly for. */
const NAMES: Record<FarCase, string> = {
  "a burst": "P9 alarm",
  "a burst and a restart": "L6 followers",
  "an absence": "L6",
  "an absence and a new leader": "L6 copy",
  "a lost server": "P9 unbounded",
  "a swap of the servers": "P9",
};

// Of these seeds, only the last keeps the voter behind for long enough to need the alarm.
for (const farCase of FAR_CASES) {
  test(`${NAMES[farCase]}: a far voter outlasts ${farCase}`, async () => {
    for (const seed of [1, 2, 3, 4, 5]) {
      const { violation } = await farVoter({ seed, drain }, farCase);
      assert.equal(violation?.message, undefined, `seed ${seed}: ${violation?.message}`);
    }
  });
}
