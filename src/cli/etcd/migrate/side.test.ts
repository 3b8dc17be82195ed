// The pages in which a migration reads all keys.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Calls } from "../../../client/calls/calls.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import type { RangeRequest } from "../../../transport/proto/gen/rpc.js";
import { Side } from "./side.js";

test("a page that fails because large values follow small ones is read in smaller pages", async () => {
  const small = new Uint8Array(1);
  const large = new Uint8Array(1 << 20);
  const all = Array.from({ length: 6_000 }, (_, i) => ({
    key: Buffer.from(String(10_000 + i)),
    value: i < 5_000 ? small : large,
  }));
  for (const code of [GrpcCode.resourceExhausted, GrpcCode.deadlineExceeded]) {
    const repeatable = async (_service: unknown, _method: unknown, { key, limit }: RangeRequest) => {
      const rest = all.filter((one) => one.key.compare(key) >= 0);
      const kvs = rest.slice(0, limit);
      if (kvs.filter(({ value }) => value === large).length > 200) throw new GrpcError(code, "too much");
      return { kvs, more: rest.length > limit };
    };
    let count = 0;
    for await (const one of new Side("etcd", { repeatable } as unknown as Calls).keys(1))
      assert.equal(one, all[count++]);
    assert.equal(count, all.length);
  }
});
