// The pool of random bytes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fillRandom, randomHex } from "./random-hex.js";

test("no random bytes are handed out twice, whichever way they are taken, and across refills of the pool", () => {
  const seen = new Set();
  const sizes = [16, 32, 24, 2000, 40];
  for (let round = 0; round < 100; round += 1)
    for (const size of sizes) {
      const bytes = Buffer.alloc(size);
      fillRandom(bytes);
      for (const hex of [bytes.toString("hex"), randomHex(size)]) {
        assert.equal(hex.length, 2 * size);
        for (const word of hex.match(/.{16}/g)!) {
          assert.ok(!seen.has(word));
          seen.add(word);
        }
      }
    }
});
