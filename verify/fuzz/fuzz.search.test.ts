// A short run of the fuzzer on every target. `npm run sim -- fuzz` runs it for longer.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SEED } from "../../test/support/seeded.js";
import { fuzz, TARGET_NAMES } from "./campaign.js";

/** Without these outcomes, the input would not reach the deeper layers, or break no rules. */
const REACHED = {
  http2: ["call succeeded", "reset", "goaway"],
  http1: ["status 1xx", "status 2xx", "status 4xx"],
  peers: ["message decoded", "inquiry answered", "refused"],
};

for (const target of TARGET_NAMES) {
  test(`generated input makes nothing throw or hang, and leaves no call behind: ${target}`, async () => {
    const { failure, outcomes } = await fuzz({
      target,
      seed: SEED,
      rounds: 4,
      seconds: Number.POSITIVE_INFINITY,
    });
    assert.equal(failure, null);
    for (const outcome of REACHED[target])
      assert.ok(outcome in outcomes, `${outcome}: ${JSON.stringify(outcomes)}`);
  });
}
