// A watch stream whose client misbehaves. `watch-service.test.ts` has what clients see.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { NodeClock } from "../../../library/node/node-clock.js";
import { WatchRequest, type WatchResponse } from "../../../transport/proto/gen/rpc.js";
import { CallSignal } from "../calls/call-signal.js";
import { Headers } from "../calls/header.js";
import type { Exchange } from "../calls/service.js";
import { UserCounts } from "../calls/user-counts.js";
import { CLUSTER_ID } from "../client-for-tests.js";
import { ReplicaForTests } from "../replica-for-tests.js";
import { WatchStream } from "./watch-stream.js";

async function run(t: TestContext, exchange: Omit<Exchange<WatchRequest, WatchResponse>, "send">) {
  const replica = await ReplicaForTests.open();
  const signal = new CallSignal();
  t.after(() => {
    signal.abort();
    replica.leaseTimes.stop();
  });
  const { watches, access } = replica;
  const host = {
    ...{ clock: new NodeClock(), randomHex: () => "0" },
    ...{ replica, watches, access, gate: { ended: () => {} }, headers: new Headers(replica, CLUSTER_ID) },
    ...{ maxResponseBytes: 1000, progressIntervalMs: 1000, ofUsers: new UserCounts(access, () => 0) },
  };
  const call = { signal, caller: undefined, address: "", metadata: () => undefined };
  replica.isHolding = true;
  return { replica, ended: new WatchStream(host, { ...exchange, send: async () => {} }, call).run() };
}

test("requests are not read while their client does not take the answers", async (t) => {
  const refused = WatchRequest.fromPartial({ createRequest: { startRevision: -1 } });
  let read = 0;
  let take = (): void => {};
  const taken = new Promise<void>((resolve) => {
    take = resolve;
  });
  await run(t, { next: async () => (++read < 10_000 ? refused : null), sendAll: () => taken });
  await nextTurn();
  assert.equal(read, 1000);
  take();
  await nextTurn();
  assert.equal(read, 10_000);
});

test("no watch is opened after a malformed request has ended the stream", async (t) => {
  const requests = [WatchRequest.fromPartial({ createRequest: {} })];
  const next = async () => requests.pop() ?? Promise.reject(new Error("malformed"));
  const { replica, ended } = await run(t, { next, sendAll: async () => {} });
  await assert.rejects(ended, /malformed/);
  replica.release();
  await nextTurn();
  assert.equal(replica.watches.counts.open, 0);
});
