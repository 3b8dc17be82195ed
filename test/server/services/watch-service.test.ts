// Watches as clients see them on the wire: ids, refusals, progress, fragments and ends.

import assert from "node:assert/strict";
import { connect } from "node:net";
import test, { type TestContext } from "node:test";
import {
  bytes,
  compact,
  del,
  deleteRequest,
  put,
  putRequest,
  text,
  txn,
} from "../../../src/server/kv/requests/requests-for-tests.js";
import type { ClientCall } from "../../../src/transport/grpc/client-call.js";
import type { GrpcError } from "../../../src/transport/grpc/codes.js";
import { WatchCreateRequest, WatchRequest, WatchResponse } from "../../../src/transport/proto/gen/rpc.js";
import { connectGrpc } from "../../../src/transport/sockets/grpc-channel.js";
import { PATIENT_THREE, type Running, type RunOptions, run } from "../../support/member-cluster.js";
import { countCalls, fence } from "../../support/replica-mocks.js";
import { until } from "../../support/until.js";
import { strangerAt } from "../../support/users.js";

class Watcher {
  readonly #call: ClientCall;

  constructor(call: ClientCall) {
    this.#call = call;
  }

  send(request: Partial<WatchRequest>): Promise<void> {
    return this.#call.send(WatchRequest.encode(WatchRequest.fromPartial(request)).finish());
  }

  create(key: string, more: Partial<WatchCreateRequest> = {}): Promise<void> {
    return this.send({ createRequest: WatchCreateRequest.fromPartial({ key: bytes(key), ...more }) });
  }

  async next(): Promise<WatchResponse> {
    const message = await this.#call.next();
    assert.ok(message !== null, "the stream has ended");
    return WatchResponse.decode(message);
  }

  /** Revision, id, and what is set besides. */
  async told(): Promise<Partial<WatchResponse> & { revision: number; changes: string[] }> {
    const { header, events, ...rest } = await this.next();
    const isSet = ([, value]: [string, unknown]) =>
      value !== false && value !== "" && value !== 0 && value !== 0n;
    const changes = events.map(({ type, kv }) =>
      type === 1 ? `-${text(kv!.key)}` : `${text(kv!.key)}=${text(kv!.value)}`,
    );
    return { revision: header!.revision, changes, ...Object.fromEntries(Object.entries(rest).filter(isSet)) };
  }

  end(): Promise<string> {
    return this.#call.next().then(
      () => "a message",
      ({ code, message }: GrpcError) => `${code} ${message}`,
    );
  }

  cancel(): void {
    this.#call.cancel();
  }
}

async function open(
  t: TestContext,
  options: RunOptions = {},
): Promise<Running & { watcher: Watcher; another: (metadata?: Record<string, string>) => Watcher }> {
  const running = await run(t, options);
  const { client, close } = await connectGrpc(connect(running.port, "127.0.0.1"), {
    authority: "a",
    userAgent: "test",
    timeoutMs: 10_000,
  });
  t.after(close);
  const another = (metadata: Record<string, string> = {}) =>
    new Watcher(client.open("/etcdserverpb.Watch/Watch", { metadata }));
  return { ...running, watcher: another(), another };
}

test("a watch is created, gets what follows, and is canceled", async (t) => {
  const { watcher, replica, store } = await open(t);
  await replica.propose(put("a", "before"));
  const calls = countCalls(t, replica);
  await watcher.create("a", { rangeEnd: bytes("c") });
  assert.deepEqual(await watcher.told(), { revision: 2, created: true, changes: [] });
  assert.equal(calls.quorumReads, 1);
  await replica.propose(put("b", "1"));
  assert.deepEqual(await watcher.told(), { revision: 3, changes: ["b=1"] });
  await replica.propose(put("c", "1"));
  await replica.propose(del("a", "z"));
  assert.deepEqual(await watcher.told(), { revision: 5, changes: ["-a", "-b"] });
  await watcher.send({ cancelRequest: { watchId: 7n } });
  await watcher.send({ cancelRequest: { watchId: 0n } });
  assert.deepEqual(await watcher.told(), { revision: 5, canceled: true, changes: [] });
  assert.deepEqual(store.watches.counts, { open: 0, behind: 0 });
});

test("ids are the client's or the next free ones, and the answers come in the order of the requests", async (t) => {
  const { watcher, store } = await open(t);
  const nothing = { revision: 1, changes: [] };
  await watcher.create("a", { watchId: 1n });
  // This one waits for a quorum, the next one does not.
  await watcher.create("a");
  await watcher.create("a", { startRevision: 1 });
  await watcher.create("a", { watchId: 2n });
  assert.deepEqual(await watcher.told(), { ...nothing, watchId: 1n, created: true });
  assert.deepEqual(await watcher.told(), { ...nothing, created: true });
  assert.deepEqual(await watcher.told(), { ...nothing, watchId: 2n, created: true });
  const refused = { ...nothing, watchId: -1n, created: true, canceled: true };
  const cancelReason = "mvcc: duplicate watch ID provided on the WatchStream";
  assert.deepEqual(await watcher.told(), { ...refused, cancelReason });
  await watcher.create("b", { rangeEnd: bytes("b") });
  assert.deepEqual(await watcher.told(), { ...refused, cancelReason: "mvcc: watcher range is empty" });
  await watcher.create("b", { startRevision: -1 });
  const compacted = "etcdserver: mvcc: required revision has been compacted";
  assert.deepEqual(await watcher.told(), { ...refused, cancelReason: compacted });
  // As in etcd, that reason comes before the others.
  await watcher.create("b", { startRevision: -1, rangeEnd: bytes("b"), watchId: 1n });
  assert.deepEqual(await watcher.told(), { ...refused, cancelReason: compacted });
  assert.equal(store.watches.counts.open, 3);
});

test("a watch starts in the past, at a revision to come, or ends because the past is compacted", async (t) => {
  const { watcher, replica } = await open(t);
  for (const value of ["1", "2", "3"]) await replica.propose(put("a", value));
  await replica.propose(compact(3));
  await watcher.create("a", { startRevision: 3, watchId: 3n, prevKv: true });
  await watcher.create("a", { startRevision: 2, watchId: 2n });
  await watcher.create("a", { startRevision: 6, watchId: 6n });
  const answers = [];
  for (let i = 0; i < 5; i += 1) answers.push(await watcher.told());
  assert.deepEqual(
    answers.filter(({ created }) => created).map(({ watchId, revision }) => [watchId, revision]),
    [
      [3n, 4],
      [2n, 4],
      [6n, 4],
    ],
  );
  const others = answers.filter(({ created }) => !created).sort((a, b) => Number(a.watchId! - b.watchId!));
  assert.deepEqual(others, [
    { revision: 0, watchId: 2n, canceled: true, compactRevision: 3, changes: [] },
    { revision: 4, watchId: 3n, changes: ["a=2", "a=3"] },
  ]);
  await watcher.send({ cancelRequest: { watchId: 3n } });
  await watcher.told();
  await replica.propose(put("a", "5"));
  await replica.propose(put("a", "6"));
  assert.deepEqual(await watcher.told(), { revision: 6, watchId: 6n, changes: ["a=6"] });
});

test("ids are exact over the whole range of 64 bits", async (t) => {
  const { watcher } = await open(t);
  const ids = [2n ** 63n - 1n, 2n ** 63n - 2n, -(2n ** 63n)];
  for (const watchId of ids) {
    await watcher.create("a", { watchId });
    assert.deepEqual(await watcher.told(), { revision: 1, changes: [], watchId, created: true });
  }
  for (const watchId of ids) {
    await watcher.send({ cancelRequest: { watchId } });
    assert.deepEqual(await watcher.told(), { revision: 1, changes: [], watchId, canceled: true });
  }
});

test("progress is reported when asked for, and from time to time", async (t) => {
  const { watcher, replica } = await open(t, { watchProgressMs: 100 });
  // Without a watch there is no progress.
  await watcher.send({ progressRequest: {} });
  await watcher.create("a", { progressNotify: true, watchId: 5n });
  await watcher.told();
  await replica.propose(put("b", "1"));
  await watcher.send({ progressRequest: {} });
  const reports = [await watcher.told(), await watcher.told()].map(({ watchId, revision }) => [
    watchId,
    revision,
  ]);
  assert.deepEqual(reports.sort(), [
    [-1n, 2],
    [5n, 2],
  ]);
});

test("a response is split only if the client allows it", async (t) => {
  const { watcher, replica } = await open(t, { maxRequestBytes: 1_000 });
  const value = "v".repeat(400_000);
  await watcher.create("a", { rangeEnd: bytes("z"), watchId: 1n });
  await watcher.create("a", { rangeEnd: bytes("z"), watchId: 2n, fragment: true });
  await watcher.told();
  await watcher.told();
  const puts = ["a", "b", "c"].map((key) => ({ requestPut: putRequest(key, value) }));
  await replica.propose(txn([], [...puts, { requestDeleteRange: deleteRequest("x") }]));
  const answers = [];
  for (let i = 0; i < 4; i += 1) answers.push(await watcher.told());
  const shown = answers.map(({ watchId, fragment = false, changes }) => [watchId, fragment, changes.length]);
  assert.deepEqual(shown.sort(), [
    [1n, false, 3],
    [2n, false, 1],
    [2n, true, 1],
    [2n, true, 1],
  ]);
});

test("a client that does not read holds nobody up, costs little memory, and misses nothing", async (t) => {
  const { watcher, another, replica, store } = await open(t);
  const quick = another();
  for (const one of [watcher, quick]) {
    await one.create("a");
    await one.told();
  }
  const value = "v".repeat(10_000);
  let before = 0;
  for (let i = 0; i < 500; i += 1) {
    await replica.propose(put("a", `${i}${value}`));
    while (before <= i) before += (await quick.told()).changes.length;
  }
  const { behind } = store.watches.counts;
  assert.equal(behind, 1);
  const seen: number[] = [];
  while (seen.length < 500) {
    for (const change of (await watcher.told()).changes) seen.push(Number.parseInt(change.slice(2), 10));
  }
  assert.deepEqual(
    seen,
    Array.from({ length: 500 }, (_, i) => i),
  );
});

test("at a member that lags, a watch gets the writes that follow it, and none from before its call", async (t) => {
  const { cluster, replica } = await run(t, { ...PATIENT_THREE, limits: { drainMs: 0 } });
  const lagging = cluster.member("c");
  const client = await strangerAt(t, lagging.port);
  const calls = countCalls(t, lagging.replica);
  const wire = cluster.site.network.wire(1, 3);
  wire.loss = 1;
  await replica.propose(put("k", "before"));
  const watch = client.open("watch", { createRequest: { key: bytes("k") } });
  const written = client.call("put", putRequest("k", "after"));
  await until(() => calls.waiting === 2 && cluster.member("a").store.revision === 3);
  wire.loss = 0;
  await cluster.time.skipUntil(() => calls.waiting === 0);
  await written;
  assert.equal((await watch.next()).header!.revision, 2);
  assert.deepEqual(
    (await watch.next()).events.map(({ kv }) => text(kv!.value)),
    ["after"],
  );
});

test("without a majority a watch is created, and it and the older ones get what the others write meanwhile", async (t) => {
  const { watcher, cluster } = await open(t, { size: 3 });
  await watcher.create("old");
  await watcher.told();
  await cluster.lead("b");
  await cluster.cutOff("a");
  await watcher.create("new");
  assert.deepEqual(await watcher.told(), { revision: 1, watchId: 1n, created: true, changes: [] });
  for (const key of ["old", "new"]) await cluster.member("b").replica.propose(put(key, "1"));
  await cluster.reconnect();
  assert.deepEqual([await watcher.told(), await watcher.told()].flatMap(({ changes }) => changes).sort(), [
    "new=1",
    "old=1",
  ]);
});

test("a member whose state is wrong ends the stream, so that the client tries another member", async (t) => {
  const { watcher, replica, store } = await open(t);
  await watcher.create("a", { startRevision: 1 });
  await watcher.told();
  fence(t, replica);
  assert.equal(await watcher.end(), "14 etcdserver: this member cannot serve its state now");
  await until(() => store.watches.counts.open === 0);
});

test("a client that goes away ends its watches", async (t) => {
  const { watcher, store } = await open(t);
  await watcher.create("a");
  await watcher.told();
  watcher.cancel();
  await until(() => store.watches.counts.open === 0);
});
