// Long lists over the network: they are read at the pace of their client, outlast the server's time limit, leave room
// for other clients, and never end with half an answer that looks whole.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type ClientHttp2Stream, connect, constants } from "node:http2";
import test, { type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { compact, del, put, putRequest, range } from "../../../src/server/kv/requests/requests-for-tests.js";
import { GrpcCode } from "../../../src/transport/grpc/codes.js";
import { prefixOf } from "../../../src/transport/grpc/response-blocks.js";
import {
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  RangeRequest_SortOrder as SortOrder,
} from "../../../src/transport/proto/gen/rpc.js";
import { call, failureOfCall } from "../../support/grpc-calls.js";
import { PATIENT_THREE, type Running, type RunOptions, run } from "../../support/member-cluster.js";
import { countCalls, fence } from "../../support/replica-mocks.js";
import { until } from "../../support/until.js";

const KEYS = 40;
const VALUE = "v".repeat(100_000);
const RANGE = "/etcdserverpb.KV/Range";
const ranges = [RangeRequest, RangeResponse] as const;
const all = (more = {}) => range("\0", { rangeEnd: "\0", ...more });

async function filled(t: TestContext, options: RunOptions = {}): Promise<Running> {
  const running = await run(t, { ...options, limits: { drainMs: 0, ...options.limits } });
  for (let i = 0; i < KEYS; i += 1) await running.replica.propose(put(`key-${i}`, VALUE));
  return running;
}

/** Starts a list on a connection of its own, and reads no more of it than fits into HTTP/2's first window. */
async function stalled(t: TestContext, { address }: Running, request = all()): Promise<ClientHttp2Stream> {
  const session = connect(`http://${address}`).on("error", () => {});
  t.after(() => session.destroy());
  const stream = session.request({ ":method": "POST", ":path": RANGE, "content-type": "application/grpc" });
  const message = RangeRequest.encode(request).finish();
  stream.pause().end(Buffer.concat([prefixOf(message.length), message]));
  await once(stream, "response");
  return stream;
}

async function restOf(stream: ClientHttp2Stream): Promise<RangeResponse> {
  return RangeResponse.decode(Buffer.concat(await stream.toArray()).subarray(5));
}

async function streamed({ client }: Running, request: RangeRequest): Promise<RangeResponse[]> {
  const encode = (message: RangeRequest) => Buffer.from(RangeRequest.encode(message).finish());
  const decode = (bytes: Buffer) => RangeStreamResponse.decode(bytes).rangeResponse!;
  return client.makeServerStreamRequest(`${RANGE}Stream`, encode, decode, request).toArray();
}

test("a list waits for its client beyond the server's time limit, and shows the revision at which it began", async (t) => {
  const running = await filled(t, { requestTimeoutMs: 500 });
  const { replica } = running;
  const calls = countCalls(t, replica);
  const stream = await stalled(t, running);
  await sleep(700);
  assert.equal(calls.localReads, 1, "only the first piece has been read");
  const { revision } = await replica.propose(del("\0", "\0"));
  await replica.propose(compact(revision));
  const { kvs, count, header } = await restOf(stream);
  assert.deepEqual([kvs.length, count, header?.revision], [KEYS, KEYS, revision - 1]);
  assert.ok(kvs.every(({ value }) => Buffer.from(value).toString() === VALUE));
});

test("the time limit still holds for the wait for a quorum", async (t) => {
  const { client, cluster } = await run(t, { ...PATIENT_THREE, requestTimeoutMs: 50 });
  cluster.pauseOthers();
  assert.equal(
    (await failureOfCall(call(client, RANGE, ranges, all()))).text,
    "etcdserver: request timed out",
  );
});

test("a list that cannot go on is reset, so that its client asks again", async (t) => {
  const running = await filled(t);
  const stream = await stalled(t, running);
  fence(t, running.replica);
  await assert.rejects(restOf(stream));
  assert.equal(stream.rstCode, constants.NGHTTP2_REFUSED_STREAM);
});

test("unread sorted lists use up the budget for such lists, but others can still write and list", async (t) => {
  const running = await filled(t, { limits: { maxBytes: 100 << 20 } });
  const { client } = running;
  const sorted = all({ sortOrder: SortOrder.DESCEND });
  const streams: ClientHttp2Stream[] = [];
  for (let i = 0; i < 27; i += 1) streams.push(await stalled(t, running, sorted));
  assert.equal((await failureOfCall(call(client, RANGE, ranges, sorted))).code, GrpcCode.resourceExhausted);
  await call(client, "/etcdserverpb.KV/Put", [PutRequest, PutResponse], putRequest("other", "v"));
  assert.equal((await call(client, RANGE, ranges, all())).kvs.length, KEYS + 1);
  assert.equal((await restOf(streams[0]!)).kvs.length, KEYS);
  await until(() => call(client, RANGE, ranges, sorted).catch(() => false));
});

test("RangeStream gives Range's answer in messages, of which the last has the header and the count", async (t) => {
  const running = await filled(t);
  for (const request of [all(), all({ limit: 7 }), all({ countOnly: true }), range("key-3"), range("none")]) {
    const messages = await streamed(running, request);
    const kvs = messages.flatMap((message) => message.kvs);
    assert.deepEqual({ ...messages.at(-1), kvs }, await call(running.client, RANGE, ranges, request));
    assert.ok(messages.every((message) => message.kvs.length <= 3));
    assert.deepEqual(messages.at(-1)!.kvs.at(-1), kvs.at(-1), "the last key comes with the header");
    assert.ok(messages.slice(0, -1).every(({ header, count }) => header === undefined && count === 0));
  }
});

test("RangeStream refuses what etcd refuses", async (t) => {
  const running = await run(t);
  const textOf = async (request: RangeRequest) => (await failureOfCall(streamed(running, request))).text;
  assert.equal(
    await textOf(all({ sortOrder: SortOrder.DESCEND })),
    "RangeStream does not support custom sort orders",
  );
  assert.equal(await textOf(all({ minModRevision: 1 })), "RangeStream does not support revision filters");
  assert.equal(await textOf(range("")), "etcdserver: key is not provided");
  assert.match(await textOf(all({ revision: 9 })), /future revision/);
});

test("the gateway translates a list that is read in pieces", async (t) => {
  const { address } = await filled(t);
  const body = JSON.stringify({ key: "AA==", range_end: "AA==" });
  const response = await fetch(`http://${address}/v3/kv/range`, { method: "POST", body });
  const { kvs, count } = (await response.json()) as { kvs: { value: string }[]; count: string };
  assert.deepEqual([count, kvs.length], [String(KEYS), KEYS]);
  assert.ok(kvs.every(({ value }) => atob(value) === VALUE));
});
