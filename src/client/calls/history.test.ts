// Tests when the client takes a server for another cluster, and what it ends then.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { serveScript } from "../../../test/client/scripted-server.js";
import { until } from "../../../test/support/until.js";
import { encodeUtf8 } from "../../base/utf8.js";
import { clearTimeout, TIMER_SOURCE } from "../../runtime/timers.js";
import { GrpcCode } from "../../transport/grpc/codes.js";
import type { ServerCall } from "../../transport/grpc/server-call.js";
import {
  LeaseGrantResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  TxnResponse,
  WatchResponse,
} from "../../transport/proto/gen/rpc.js";
import { ClusterChanged, connect, LeaseLost, op, type Watch } from "../index.js";
import { Histories } from "./history.js";

const NEW_ID = {
  code: "CLUSTER_CHANGED",
  message: /^the cluster's id has changed from a to b: it was restored/,
};
const WENT_BACK = { code: "CLUSTER_CHANGED", message: /^the cluster's revision has gone back from 10 to 3:/ };
/** The only key of the store, which is also that of a lock `l` with the lease 1. */
const KV = { key: encodeUtf8("l/1"), createRevision: 10, modRevision: 10 };

/** A client that has seen revision 10 of the cluster `a`, and the state from which its server answers. */
async function clientAtTen(t: TestContext) {
  const state = {
    clusterId: 0xan,
    revision: 10,
    /** How far the member is behind, where it answers from its own state. */
    lag: 0,
    /** Returns true if it takes over a read. */
    onRead: (_call: ServerCall, _answer: () => void): boolean => false,
    watches: [] as ServerCall[],
  };
  const headerOf = (isLocal: boolean) => {
    return { clusterId: state.clusterId, revision: state.revision - (isLocal ? state.lag : 0) };
  };
  const createWatch = async (call: ServerCall): Promise<void> => {
    await call.next();
    const response = WatchResponse.fromPartial({ header: headerOf(true), created: true });
    await call.send(WatchResponse.encode(response).finish());
    state.watches.push(call);
  };
  const server = await serveScript(t, (call, name, _, request) => {
    if (name === "Range") {
      const header = headerOf(RangeRequest.decode(request).serializable);
      const response = RangeResponse.fromPartial({ header, kvs: [KV], more: true });
      const answer = () => call.reply(RangeResponse.encode(response).finish());
      if (!state.onRead(call, answer)) answer();
    } else if (name === "RangeStream") {
      call.fail(GrpcCode.unimplemented, "unknown method RangeStream");
    } else if (name === "Txn") {
      const response = TxnResponse.fromPartial({ header: headerOf(true), succeeded: true });
      call.reply(TxnResponse.encode(response).finish());
    } else if (name === "Watch") {
      void createWatch(call);
    } else {
      // The answers to grants, renewals and revocations begin with the same fields.
      const response = LeaseGrantResponse.fromPartial({ header: headerOf(true), ID: 1n, TTL: 600 });
      call.reply(LeaseGrantResponse.encode(response).finish());
    }
  });
  const client = connect({ endpoints: server.endpoint });
  t.after(() => client.close());
  await client.get("k");
  /** Sends events of one revision to the newest watch stream, once there have been `streams`. */
  const send = async (streams: number, modRevision: number, count = 1): Promise<void> => {
    const events = Array.from({ length: count }, () => ({ kv: { ...KV, modRevision } }));
    const call = await until(() => state.watches[streams - 1]);
    const response = WatchResponse.fromPartial({ header: headerOf(true), events });
    await call.send(WatchResponse.encode(response).finish());
  };
  return { client, server, state, send };
}

const next = (watch: Watch) => watch[Symbol.asyncIterator]().next();

test("another cluster id ends all that is open, and what is opened later works", async (t) => {
  const { client, server, state } = await clientAtTen(t);
  const watch = client.namespace("app/").watch("k");
  await watch.ready();
  const lease = await client.lease({ ttlSeconds: 600 });
  const lock = await client.acquireLock("l");
  const leadership = await client.election("l").campaign("me");
  const leaders = client.election("l").observe()[Symbol.asyncIterator]();
  const keys = client.scan({ prefix: "l" })[Symbol.asyncIterator]();
  await Promise.all([leaders.next(), keys.next()]);

  Object.assign(state, { clusterId: 0xbn, revision: 1000 });
  await client.get("k", { serializable: true });
  for (const ending of [() => next(watch), () => leaders.next(), () => keys.next()]) {
    await assert.rejects(ending, NEW_ID);
  }
  for (const { signal } of [lease, lock, leadership]) {
    assert.ok(signal.reason instanceof LeaseLost && signal.reason.cause instanceof ClusterChanged);
    assert.match(signal.reason.message, NEW_ID.message);
  }
  const calls = server.called.length;
  await assert.rejects(lock.txn().do(op.put("k", "v")).commit(), { code: "LOCK_LOST" });
  await assert.rejects(leadership.proclaim("still me"), { code: "LOCK_LOST" });
  assert.equal(server.called.length, calls);

  const later = await client.acquireLock("l");
  await client.watch("k").ready();
  assert.equal(later.signal.aborted, false);
});

test("a lock is not acquired with the answer of another cluster", async (t) => {
  const { client, state } = await clientAtTen(t);
  state.onRead = (call) => {
    const response = RangeResponse.fromPartial({ header: { clusterId: 0xbn, revision: 10 }, kvs: [KV] });
    call.reply(RangeResponse.encode(response).finish());
    return true;
  };
  await assert.rejects(client.acquireLock("l"), { code: "LEASE_LOST", message: NEW_ID.message });
});

test("a lower revision ends a watch only if a linearizable call began after the higher one was seen", async (t) => {
  const { client, state, send } = await clientAtTen(t);
  const watch = client.watch("k");
  const events = watch[Symbol.asyncIterator]();
  await watch.ready();
  state.lag = 5;
  await client.get("k", { serializable: true });
  await client.txn().do().commit();

  const held: (() => void)[] = [];
  state.onRead = (_, answer) => held.push(answer) > 0;
  const overtaken = client.get("k");
  await until(() => held.length > 0);
  Object.assign(state, { revision: 11, lag: 0, onRead: () => false });
  await client.get("k");
  held[0]!();
  await overtaken;
  await send(1, 11);
  assert.equal((await events.next()).value?.revision, 11);

  state.revision = 3;
  await client.get("k");
  await assert.rejects(events.next(), { message: /gone back from 11 to 3/ });
});

test("a watch goes on with a member that lags, even if the first check is refused", async (t) => {
  const { client, server, state, send } = await clientAtTen(t);
  const watch = client.watch("k");
  await watch.ready();
  state.lag = 5;
  state.onRead = (call) => {
    state.onRead = () => false;
    call.fail(GrpcCode.resourceExhausted, "etcdserver: too many requests");
    return true;
  };
  server.disconnect();
  await send(3, 11);
  assert.equal((await next(watch)).value?.revision, 11);
});

test("a watch alone notices either change when it reconnects, and delivers nothing of the new history", async (t) => {
  for (const [change, error] of [
    [{ clusterId: 0xbn }, NEW_ID],
    [{ revision: 3 }, WENT_BACK],
  ] as const) {
    const { client, server, state, send } = await clientAtTen(t);
    const watch = client.watch("k", { startRevision: 2 });
    await watch.ready();
    Object.assign(state, change);
    state.onRead = (_, answer) => {
      void send(2, 3).then(answer);
      return true;
    };
    server.disconnect();
    await assert.rejects(next(watch), error);
  }
});

test("a watch that is paused because nobody reads it ends too", async (t) => {
  const { client, state, send } = await clientAtTen(t);
  const batches = client.watch("k").batches()[Symbol.asyncIterator]();
  await send(1, 11, 10_001);
  assert.equal((await batches.next()).value?.events.length, 10_001);
  state.clusterId = 0xbn;
  await client.get("k");
  await assert.rejects(batches.next(), NEW_ID);
});

test("a lease alone notices a revision that went back, but outlasts a member that lags", async (t) => {
  const { client, server, state } = await clientAtTen(t);
  const timers = t.mock.method(TIMER_SOURCE, "setTimeout");
  const { signal } = await client.lease({ ttlSeconds: 600 });
  const renewals = () => timers.mock.calls.filter(({ arguments: [, ms] }) => ms === 200_000);
  const renewNow = (): void => {
    const { arguments: args, result } = renewals().at(-1)!;
    clearTimeout(result);
    (args[0] as () => void)();
  };
  state.lag = 5;
  renewNow();
  await until(() => server.called.slice(-2).join() === "LeaseKeepAlive,Range");
  await client.get("k");
  assert.equal(signal.aborted, false);

  Object.assign(state, { revision: 3, lag: 0 });
  renewNow();
  await until(() => signal.aborted);
  assert.match((signal.reason as Error).message, WENT_BACK.message);
});

test("a late answer of the old cluster ends nothing of the new one", () => {
  const histories = new Histories();
  const from = (clusterId: bigint) => ResponseHeader.fromPartial({ clusterId, revision: 5 });
  histories.note(from(0xan), histories.seen, true);
  const early = histories.seen;
  histories.note(from(0xbn), histories.seen, true);
  const { current } = histories;
  histories.note(from(0xan), early, true);
  assert.deepEqual([histories.current === current, current.end], [true, null]);
});
