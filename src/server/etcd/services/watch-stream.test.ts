// A watch stream whose client misbehaves. `test/server/services/watch-service.test.ts` has what clients see.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { PATIENT_THREE, run as runMember } from "../../../../test/support/member-cluster.js";
import { countCalls } from "../../../../test/support/replica-mocks.js";
import { until } from "../../../../test/support/until.js";
import { WatchRequest } from "../../../transport/proto/gen/rpc.js";
import type { Origin } from "../calls/dispatch.js";
import type { ExchangeMethod, RawExchange } from "../calls/service.js";

const ORIGIN: Origin = {
  dueAt: Number.POSITIVE_INFINITY,
  client: { address: "", commonName: "" },
  metadata: () => undefined,
  field: () => undefined,
  onCancel: () => {},
  liftTimeLimit: () => {},
};

const creation = (startRevision: number) =>
  WatchRequest.encode(WatchRequest.fromPartial({ createRequest: { startRevision } })).finish();

async function run(t: TestContext, exchange: RawExchange) {
  const { replica, store, cluster, api } = await runMember(t, PATIENT_THREE);
  const calls = countCalls(t, replica);
  const resume = cluster.pauseOthers();
  const method = api.dispatch.methods.get("/etcdserverpb.Watch/Watch") as ExchangeMethod;
  const failure = api.dispatch.exchange(method, exchange, ORIGIN).catch(String);
  return { watches: store.watches, calls, resume, failure };
}

test("requests are not read while their client does not take the answers", async (t) => {
  const refused = creation(-1);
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
  const requests = [creation(0)];
  const next = async () => requests.pop() ?? Uint8Array.of(0xff);
  const { watches, calls, resume, failure } = await run(t, { next, sendAll: async () => {} });
  assert.match(`${await failure}`, /failed to unmarshal/);
  resume();
  await until(() => calls.waiting === 0);
  await nextTurn();
  assert.equal(watches.counts.open, 0);
});
