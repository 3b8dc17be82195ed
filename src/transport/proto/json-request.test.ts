// Requests in JSON are taken exactly or refused. Which are refused was compared with etcd 3.7.5.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import { MemberRemoveRequest, PutRequest, TxnRequest } from "./gen/rpc.js";
import { jsonMethodOf } from "./json.js";

const encode = (method: string, json: string): Uint8Array =>
  jsonMethodOf(`/etcdserverpb.${method}`)!.encodeRequest(json);
const put = (json: string): PutRequest => PutRequest.decode(encode("KV/Put", json));

test("64-bit integers are exact over their whole range, as numbers and as strings", async () => {
  await fc.assert(
    fc.property(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), fc.constantFrom("", '"'), (lease, quote) => {
      assert.equal(put(`{"lease" : ${quote}${lease}${quote}}`).lease, lease);
      const txn = encode("KV/Txn", `{"compare":[{"target":4,"lease":${quote}${lease}${quote}}]}`);
      assert.equal(TxnRequest.decode(txn).compare[0]!.lease, lease);
      const id = lease + 2n ** 63n;
      const remove = encode("Cluster/MemberRemove", `{"ID":${quote}${id}${quote}}`);
      assert.equal(MemberRemoveRequest.decode(remove).ID, id);
    }),
  );
});

test("whole numbers may have a fraction or an exponent", () => {
  const texts = [
    "1e2",
    '"1E+2"',
    "1.0",
    "-0",
    "0e999",
    "1500e-2",
    "0.05e2",
    "9.223372036854775807e18",
    "null",
  ];
  assert.deepEqual(
    texts.map((text) => put(`{"lease":${text}}`).lease),
    [100n, 100n, 1n, 0n, 0n, 15n, 5n, 2n ** 63n - 1n, 0n],
  );
});

test("other numbers are refused", () => {
  const numbers = ["1.5", "1.0000000000000000001", "1e-1", "1e400", "9223372036854775808", "true", "[1]"];
  for (const text of [...numbers, '"0x10"', '""', '" 1"', '"+1"', '"01"', '"1,000"']) {
    assert.throws(() => put(`{"lease":${text}}`), /PutRequest\.lease/, text);
  }
  assert.throws(() => put('{"a":1,"lease":01}'), SyntaxError);
});

test("base64 has one alphabet, and all of its padding or none", () => {
  const hexOf = (text: string): string => Buffer.from(put(`{"value":"${text}"}`).value).toString("hex");
  const good = ["", "YQ", "YQ==", "-_8=", "+\\/8=", "YWFh\\nYWFh", "1234"];
  assert.deepEqual(good.map(hexOf), ["", "61", "61", "fbff", "fbff", "616161616161", "d76df8"]);
  for (const text of ["Y", "YQ=", "YQ==YQ==", "Y Q==", "YQ==\\n", "-/8=", "====", "YWFh===="]) {
    assert.throws(() => hexOf(text), /PutRequest\.value is not valid base64/, text);
  }
  assert.throws(() => put('{"value":12345678901234567890}'), /PutRequest\.value/);
});

test("a field may be given once, and unknown ones are ignored", () => {
  assert.throws(() => put('{"lease":1,"lease":2}'), /is given twice/);
  assert.throws(() => put('{"prev_kv":true,"prevKv":false}'), /is given twice/);
  assert.throws(() => put('{"x":"\\ud800"}'), /not valid Unicode/);
  assert.equal(put('{"x":1.5,"x":["\\"2\\":","\\ud83d\\ude00"],"__proto__":{},"lease":7}').lease, 7n);
});

test("transactions may be nested as deep as in etcd, and far deeper ones are refused", () => {
  const nested = (depth: number): string =>
    `${'{"success":[{"request_txn":'.repeat(depth)}{}${"}]}".repeat(depth)}`;
  assert.ok(encode("KV/Txn", nested(128)).length > 0);
  assert.throws(() => encode("KV/Txn", nested(1_000)), /nested more than 512 deep/);
});

test("null leaves a choice of a oneof unset, but still counts as a name", () => {
  const txn = (operation: string) => encode("KV/Txn", `{"success":[{${operation}}]}`);
  const range = '"request_range":{"key":"YQ=="}';
  assert.deepEqual(txn(`"request_put":null,${range},"request_txn":null`), txn(range));
  assert.throws(() => txn(`"requestRange":null,${range}`), /is given twice/);
});
