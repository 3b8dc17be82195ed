// The texts of the answers of others. `failover.test.ts` has what the client does about them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { missOfAnswer } from "./misses.js";

test("a token that a gateway quotes stays out of the error", () => {
  for (const code of [undefined, "UNAUTHORIZED"]) {
    const { error } = missOfAnswer("http://r1", 403, { code, message: "invalid header: 'Bearer 0123abcd'" });
    assert.match(error.message, /invalid header: 'Bearer \.\.\.'/);
  }
});
