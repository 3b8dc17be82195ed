// Responses that are encoded in steps have the same bytes as from the generated codecs.
import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "../../../base/bytes.js";
import type { MessageEncoder } from "../../../transport/proto/encode.js";
import {
  DeleteRangeResponse,
  LeaseLeasesResponse,
  LeaseTimeToLiveResponse,
  TxnResponse,
} from "../../../transport/proto/gen/rpc.js";
import type { Budget } from "../reads/read-scheduler.js";
import type { Steps } from "../reads/steps.js";
import { bytes } from "./requests-for-tests.js";
import { encodeDelete, encodeLeases, encodeTimeToLive, encodeTxn, isLongerThan } from "./response-steps.js";

const header = { clusterId: 1n, memberId: 2n, revision: 3, raftTerm: 4 };

function check<T>(
  codec: MessageEncoder<T>,
  message: T,
  encode: (budget: Budget) => Steps<Uint8Array[]>,
): number {
  const budget = { left: 1_000 };
  const steps = encode(budget);
  for (let pauses = 0; ; pauses += 1, budget.left = 1_000) {
    const { done, value } = steps.next();
    if (done !== true) continue;
    assert.equal(Buffer.compare(concatBytes(value), codec.encode(message).finish()), 0);
    return pauses;
  }
}

for (const count of [0, 3, 6_000]) {
  test(`responses with ${count} items`, () => {
    const keys = Array.from({ length: count }, (_, i) => bytes(`key-${i}`));
    const kvs = keys.map((key) => ({
      key,
      value: bytes(""),
      lease: 0n,
      createRevision: 2,
      modRevision: 2,
      version: 1,
    }));
    const deletion = { header, deleted: count, prevKvs: kvs };
    const responses = [
      { responsePut: { header, prevKv: kvs[0] } },
      { responseRange: { header, kvs, more: true, count: count + 1 } },
      { responseDeleteRange: deletion },
    ];
    const nested = { responseTxn: { header, succeeded: false, responses } };
    const txn = { header, succeeded: true, responses: [nested, ...responses] };
    const lease = { header, ID: 5n, TTL: -1, grantedTTL: 7, keys };
    const ids = keys.map((_, i) => BigInt(i + 1));
    const pauses = [
      check(DeleteRangeResponse, deletion, (budget) => encodeDelete(deletion, budget)),
      check(TxnResponse, txn, (budget) => encodeTxn(txn, budget)),
      check(LeaseTimeToLiveResponse, lease, (budget) =>
        encodeTimeToLive({ ...lease, keys: [] }, keys, budget),
      ),
      check(LeaseLeasesResponse, { header, leases: ids.map((ID) => ({ ID })) }, (budget) =>
        encodeLeases(header, ids, budget),
      ),
    ];
    for (const each of pauses) assert.equal(each > 1, count > 3);
    // Sessions rely on this: otherwise they would drop an answer that earlier releases keep.
    assert.equal(isLongerThan(txn, TxnResponse.encode(txn).finish().length), false);
    assert.equal(isLongerThan(deletion, DeleteRangeResponse.encode(deletion).finish().length), false);
  });
}
