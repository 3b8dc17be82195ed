// The flags that are advised for etcd.
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_LIMIT_VALUES, type LimitValues } from "../../server/kv/state/cluster-limits.js";
import { etcdNeeds } from "./etcd-needs.js";

function advice(limits: LimitValues, bytes = 2 ** 30, largestPut = 1_500_000): string {
  return etcdNeeds({ bytes, largestPut, limits: { ...DEFAULT_LIMIT_VALUES, ...limits } }).join("\n");
}

test("a store within etcd's defaults needs no flag", () => {
  assert.equal(advice({ "quota-backend-bytes": 2 ** 31, "max-txn-ops": 64 }), "");
});

test("a large file gets room to double, and a large value can be written again", () => {
  assert.match(advice({}, 2e9), /--quota-backend-bytes=4294967296: the file has 2.0 GB/);
  assert.match(advice({}, 9e9), /advises against more than 8 GiB/);
  assert.match(advice({}, 0, 2 ** 21), /--max-request-bytes=3145728,/);
});

test("the cluster's limits become flags, or are said to be lost", () => {
  assert.match(advice({ "quota-backend-bytes": 5e9 }), /--quota-backend-bytes=5000000000: the cluster had/);
  assert.match(advice({ "max-txn-ops": 500 }), /--max-txn-ops=500:/);
  assert.match(advice({ "max-txn-ops": 0 }), /--max-txn-ops .* had no limit/);
  assert.match(advice({ "max-leases-per-user": 5 }), /will not enforce max-leases-per-user$/);
});
