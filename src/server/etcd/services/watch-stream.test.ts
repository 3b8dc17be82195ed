// A watch stream whose client does not read. `watch-service.test.ts` has what clients see.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { WatchRequest } from "../../../transport/proto/gen/rpc.js";
import { CallSignal } from "../calls/call-signal.js";
import { Headers } from "../calls/header.js";
import { CLUSTER_ID } from "../client-for-tests.js";
import { ReplicaForTests } from "../replica-for-tests.js";
import { WatchStream } from "./watch-stream.js";

test("requests are not read while their client does not take the answers", async (t) => {
  const replica = await ReplicaForTests.open();
  t.after(() => replica.leaseTimes.stop());
  const { watches, access } = replica;
  const host = {
    ...{ replica, watches, access, gate: { ended: () => {} }, headers: new Headers(replica, CLUSTER_ID) },
    ...{ maxResponseBytes: 1000, progressIntervalMs: 1000 },
  };
  const refused = WatchRequest.fromPartial({ createRequest: { startRevision: -1 } });
  let read = 0;
  let take = (): void => {};
  const taken = new Promise<void>((resolve) => {
    take = resolve;
  });
  const exchange = { next: async () => (++read < 10_000 ? refused : null), send: () => taken, sendAll: () => taken };
  const signal = new CallSignal();
  const ended = new WatchStream(host, exchange, { signal, caller: undefined, address: "", metadata: () => undefined }).run();
  await nextTurn();
  assert.equal(read, 1000);
  take();
  await nextTurn();
  assert.equal(read, 10_000);
  signal.abort();
  await ended;
});
