// The writers of fields must give the bytes that the generated codecs give.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import { latin1OfBytes } from "../../base/latin1.js";
import { encodeMessage } from "./encode.js";
import { fieldLength, keyValueLength, writeKeyValue } from "./fields.js";
import { RangeResponse } from "./gen/rpc.js";

test("a key with its value is written as the generated codec writes it", async () => {
  const number = fc.oneof(fc.nat(300), fc.maxSafeNat());
  const anyKv = fc.record({
    key: fc.uint8Array({ minLength: 1, maxLength: 200, size: "max" }),
    createRevision: number,
    modRevision: number,
    version: number,
    value: fc.uint8Array({ maxLength: 200, size: "max" }),
    lease: fc.oneof(fc.bigInt(0n, 300n), fc.bigInt(0n, 2n ** 36n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)),
  });
  await fc.assert(
    fc.property(anyKv, (kv) => {
      const expected = encodeMessage(RangeResponse, { ...RangeResponse.create(), kvs: [kv] });
      for (const key of [kv.key, latin1OfBytes(kv.key)]) {
        const bytes = new Uint8Array(fieldLength(keyValueLength({ ...kv, key })));
        assert.equal(writeKeyValue(bytes, 0, 0x12, { ...kv, key }), bytes.length);
        assert.deepEqual(bytes, expected);
      }
    }),
    { numRuns: 500 },
  );
});
