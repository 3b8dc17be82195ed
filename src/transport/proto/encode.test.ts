// Messages that are encoded with a shared writer: each is complete, and one that fails leaves nothing behind.
import assert from "node:assert/strict";
import test from "node:test";
import { encodeMessage } from "./encode.js";
import { PutRequest } from "./gen/rpc.js";

const put = (valueBytes: number, lease = 0n): PutRequest =>
  PutRequest.fromPartial({ key: Uint8Array.of(1, 2), value: new Uint8Array(valueBytes).fill(7), lease });

test("a message encoded with the shared writer has the same bytes as with its own, and keeps them", () => {
  const sizes = [0, 5, 100_000, 300, 1_000_000, 1];
  const encoded = sizes.map((size) => encodeMessage(PutRequest, put(size)));
  for (const [i, size] of sizes.entries()) {
    assert.deepEqual(encoded[i], PutRequest.encode(put(size)).finish());
  }
});

test("the kind comes before the message", () => {
  const bytes = encodeMessage(PutRequest, put(3), 9);
  assert.deepEqual([...bytes], [9, ...PutRequest.encode(put(3)).finish()]);
});

test("a message that cannot be encoded does not affect the next one", () => {
  assert.throws(() => encodeMessage(PutRequest, put(3, 2n ** 64n), 9), /lease/);
  assert.deepEqual(encodeMessage(PutRequest, put(3)), PutRequest.encode(put(3)).finish());
});
