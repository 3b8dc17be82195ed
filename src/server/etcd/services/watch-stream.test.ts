// A watch stream whose client misbehaves. `test/server/services/watch-service.test.ts` has what clients see.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { PATIENT_THREE, run as runMember } from "../../../../test/support/member-cluster.js";
import { countCalls } from "../../../../test/support/replica-mocks.js";
import { until } from "../../../../test/support/until.js";
import { NodeClock } from "../../../library/node/node-clock.js";
import { WatchRequest, type WatchResponse } from "../../../transport/proto/gen/rpc.js";
import { CallSignal } from "../calls/call-signal.js";
import { Headers } from "../calls/header.js";
import type { Exchange } from "../calls/service.js";
import { UserCounts } from "../calls/user-counts.js";
import { WatchStream } from "./watch-stream.js";

async function run(t: TestContext, exchange: Omit<Exchange<WatchRequest, WatchResponse>, "send">) {
  const { replica, store, cluster } = await runMember(t, PATIENT_THREE);
  const signal = new CallSignal();
  t.after(() => signal.abort());
  const { watches, access } = store;
  const host = {
    ...{ clock: new NodeClock(), randomHex: () => "0" },
    ...{
      replica,
      watches,
      access,
      gate: { ended: () => {} },
      headers: new Headers(replica, cluster.clusterId),
    },
    ...{ maxResponseBytes: 1000, progressIntervalMs: 1000, ofUsers: new UserCounts(access, () => 0) },
  };
  const call = { signal, caller: undefined, address: "", metadata: () => undefined };
  const [calls, resume] = [countCalls(t, replica), cluster.pauseOthers()];
  return {
    watches,
    calls,
    resume,
    ended: new WatchStream(host, { ...exchange, send: async () => {} }, call).run(),
  };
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
  const { watches, calls, resume, ended } = await run(t, { next, sendAll: async () => {} });
  await assert.rejects(ended, /malformed/);
  resume();
  await until(() => calls.waiting === 0);
  await nextTurn();
  assert.equal(watches.counts.open, 0);
});
