// Members with and without the optional package must compute the same checksums.
import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 as ofZlib } from "node:zlib";
import { fc } from "../../../test/support/seeded.js";
import { crc32 } from "../../base/crc32.js";
import { useFastChecksums } from "./fast-checksums.js";

test("the package agrees with zlib, for any seed, start and length", async () => {
  await useFastChecksums();
  const some = fc.uint8Array({ minLength: 600, maxLength: 5000, size: "max" });
  const seeds = fc.integer({ min: 0, max: 2 ** 32 - 1 });
  await fc.assert(
    fc.property(some, seeds, fc.nat(64), (bytes, seed, from) => {
      assert.equal(crc32(bytes, seed, from), ofZlib(bytes.subarray(from), seed));
    }),
  );
});
