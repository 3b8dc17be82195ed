// The HTTP gateway as curl and programs without gRPC use it, over both versions of HTTP.
import assert from "node:assert/strict";
import { connect as connectHttp2 } from "node:http2";
import { test } from "node:test";
import { until } from "../../../../test/support/until.js";
import { type Running, run } from "../client-for-tests.js";

interface Answer {
  readonly status: number;
  readonly body: ReturnType<JSON["parse"]>;
}

const base64 = (text: string): string => Buffer.from(text).toString("base64");

async function post({ address }: Running, path: string, body: unknown, headers = {}): Promise<Answer> {
  const response = await fetch(`http://${address}${path}`, {
    method: "POST",
    headers,
    body: typeof body === "string" ? body : JSON.stringify(body),
  });
  return { status: response.status, body: await response.json() };
}

async function postHttp2({ address }: Running, path: string, body: unknown): Promise<Answer> {
  const session = connectHttp2(`http://${address}`);
  const stream = session.request({ ":method": "POST", ":path": path });
  let status = 0;
  stream.on("response", (fields) => {
    status = fields[":status"]!;
  });
  stream.end(JSON.stringify(body));
  const chunks: Buffer[] = [];
  for await (const chunk of stream) chunks.push(chunk as Buffer);
  session.close();
  return { status, body: JSON.parse(Buffer.concat(chunks).toString()) };
}

for (const [version, send] of [
  ["HTTP/1.1", post],
  ["HTTP/2", postHttp2],
] as const) {
  test(`keys over ${version}`, async (t) => {
    const running = await run(t);
    const key = base64("foo");
    const put = await send(running, "/v3/kv/put", { key, value: base64("bar") });
    assert.deepEqual([put.status, put.body.header.revision], [200, "2"]);
    const { body } = await send(running, "/v3/kv/range", { key });
    assert.deepEqual(
      [body.kvs, body.count],
      [[{ key, create_revision: "2", mod_revision: "2", version: "1", value: base64("bar") }], "1"],
    );
    const txn = await send(running, "/v3/kv/txn", {
      compare: [{ target: "VERSION", key, version: "5" }],
      failure: [{ requestDeleteRange: { key } }],
    });
    assert.deepEqual(txn.body.responses, [
      { response_delete_range: { header: { revision: "3" }, deleted: "1" } },
    ]);
    assert.equal((await send(running, "/v3/kv/range", { key: "" })).status, 400);
  });
}

test("errors have etcd's statuses, codes and texts", async (t) => {
  const running = await run(t);
  const failure = async (path: string, body: unknown, headers = {}): Promise<unknown[]> => {
    const answer = await post(running, path, body, headers);
    assert.equal(answer.body.error, answer.body.message);
    return [answer.status, answer.body.code, answer.body.message];
  };
  assert.deepEqual(await failure("/v3/kv/range", ""), [400, 3, "etcdserver: key is not provided"]);
  assert.deepEqual(await failure("/v3/lease/revoke", { ID: 7 }), [
    404,
    5,
    "etcdserver: requested lease not found",
  ]);
  assert.deepEqual(await failure("/v3/kv/range", "key"), [400, 3, "the request is not a JSON object"]);
  assert.match(String(await failure("/v3/kv/range", { key: 5 })), /^400,3,.*RangeRequest\.key/);
  assert.deepEqual(await failure("/v3/kv/nothing", {}), [404, 5, "Not Found"]);
  assert.equal((await failure("/v3/auth/enable", {}))[0], 501);
  const page = { origin: "http://example.org" };
  assert.equal((await failure("/v3/kv/range", { key: "YQ==" }, page))[0], 403);
  assert.equal((await fetch(`http://${running.address}/v3/kv/range`)).status, 501);
  assert.deepEqual(running.bugs, []);
});

test("a call that takes too long fails", async (t) => {
  const running = await run(t, { requestTimeoutMs: 50 });
  running.replica.isHolding = true;
  const { status, body } = await post(running, "/v3/kv/range", { key: "YQ==" });
  assert.deepEqual([status, body.message], [503, "etcdserver: request timed out"]);
});

test("a long answer is complete", async (t) => {
  const running = await run(t);
  for (let i = 0; i < 50; i += 1) {
    await post(running, "/v3/kv/put", { key: base64(`k${100 + i}`), value: base64(`${i}`.repeat(5_000)) });
  }
  const all = { key: base64("k"), range_end: base64("l") };
  const { body } = await post(running, "/v3/kv/range", all);
  assert.deepEqual([body.kvs.length, body.count], [50, "50"]);
  for (const [i, { key, value }] of body.kvs.entries()) {
    assert.deepEqual([key, value], [base64(`k${100 + i}`), base64(`${i}`.repeat(5_000))]);
  }
});

test("a watch sends a line for each response until its client has gone", async (t) => {
  const running = await run(t);
  const controller = new AbortController();
  const response = await fetch(`http://${running.address}/v3/watch`, {
    method: "POST",
    body: JSON.stringify({ create_request: { key: base64("a") } }),
    signal: controller.signal,
  });
  const decoder = new TextDecoder();
  const parts = response.body![Symbol.asyncIterator]();
  const next = async () => JSON.parse(decoder.decode((await parts.next()).value)).result;
  assert.equal((await next()).created, true);
  await post(running, "/v3/kv/put", { key: base64("a"), value: base64("1") });
  const { events } = await next();
  assert.deepEqual(
    events.map(({ kv }: { kv: { value: string } }) => kv.value),
    [base64("1")],
  );
  const watchers = async (): Promise<string> => {
    const metrics = await (await fetch(`http://${running.address}/metrics`)).text();
    return /^etcd_debugging_mvcc_watcher_total(?:\{.*\})? (\d+)$/m.exec(metrics)![1]!;
  };
  assert.equal(await watchers(), "1");
  controller.abort();
  await until(async () => (await watchers()) === "0");
});

test("a watch ends with a reason when the server closes", async (t) => {
  const { address, server } = await run(t);
  const response = await fetch(`http://${address}/v3/watch`, {
    method: "POST",
    body: JSON.stringify({ create_request: { key: base64("a") } }),
  });
  await server.close();
  const [created, last] = (await response.text()).trim().split("\n");
  assert.equal(JSON.parse(created!).result.created, true);
  const { code, message } = JSON.parse(last!).error;
  assert.deepEqual([code, message], [14, "etcdserver: server stopped"]);
});

test("a server without the gateway", async (t) => {
  const { address } = await run(t, { hasGateway: false });
  assert.equal((await fetch(`http://${address}/v3/kv/range`, { method: "POST", body: "{}" })).status, 404);
});
