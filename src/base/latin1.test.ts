// Bytes as latin1 strings and back, for every value of a byte.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../test/support/seeded.js";
import { latin1OfBytes, writeLatin1 } from "./latin1.js";

test("short and long texts are written as their bytes, into a view, and nothing else changes", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40, size: "max" }), fc.nat(5), (bytes, at) => {
      const memory = new Uint8Array(50).fill(7);
      const expected = memory.slice();
      expected.set(bytes, 3 + at);
      writeLatin1(memory.subarray(3), at, latin1OfBytes(bytes));
      assert.deepEqual(memory, expected);
    }),
  );
});
