// The responses for single keys, compared with the generated codecs.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../../test/support/seeded.js";
import { PutResponse, RangeResponse, TxnResponse } from "../../../transport/proto/gen/rpc.js";
import { SingleKeyResponses } from "./single-key-response.js";

const number = fc.oneof(fc.constantFrom(0, 1, 127, 128, 2 ** 32), fc.maxSafeNat());
const id = fc.bigInt(1n, 2n ** 64n - 1n);
const headers = fc.record({ clusterId: id, memberId: id, revision: number, raftTerm: number });
const kvs = fc.record({
  key: fc.uint8Array({ minLength: 1, maxLength: 200, size: "max" }),
  createRevision: number,
  modRevision: number,
  version: number,
  value: fc.oneof(fc.nat(3), fc.nat(300), fc.nat(20_000)).map((length) => new Uint8Array(length).fill(7)),
  lease: fc.oneof(fc.constant(0n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)),
});

test("the bytes are those of the generated codecs", async () => {
  await fc.assert(
    fc.property(headers, fc.option(kvs, { nil: undefined }), fc.nat(1), (header, kv, count) => {
      const { clusterId, memberId, revision, raftTerm } = header;
      const responses = new SingleKeyResponses(clusterId, memberId);
      const range = responses.encode(revision, raftTerm, kv, count);
      const put = responses.encode(revision, raftTerm, kv, 0);
      assert.deepEqual(
        range,
        RangeResponse.encode({ header, kvs: kv ? [kv] : [], more: false, count }).finish(),
      );
      assert.deepEqual(put, PutResponse.encode({ header, prevKv: kv }).finish());
    }),
    { numRuns: 1000 },
  );
});

test("so are those for transactions of puts", async () => {
  await fc.assert(
    fc.property(headers, fc.boolean(), fc.nat(128), (some, succeeded, puts) => {
      const header = { ...some, revision: Math.max(1, some.revision) };
      const { clusterId, memberId, revision, raftTerm } = header;
      const responses = Array.from({ length: puts }, () => ({ responsePut: { header: { revision } } }));
      assert.deepEqual(
        new SingleKeyResponses(clusterId, memberId).encodePuts(revision, raftTerm, succeeded, puts),
        TxnResponse.encode(TxnResponse.fromPartial({ header, succeeded, responses })).finish(),
      );
    }),
  );
});
