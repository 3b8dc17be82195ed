// The HTTP gateway as curl and programs without gRPC use it, over both versions of HTTP.
import assert from "node:assert/strict";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { DEFAULT_LIMITS } from "../../../src/server/etcd/calls/limits.js";
import { PATIENT_THREE, type Running, run } from "../../support/member-cluster.js";
import { until } from "../../support/until.js";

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
  assert.equal((await failure("/v3/auth/enable", {}))[0], 400);
  const page = { origin: "http://example.org" };
  assert.equal((await failure("/v3/kv/range", { key: "YQ==" }, page))[0], 403);
  assert.equal((await fetch(`http://${running.address}/v3/kv/range`)).status, 501);
});

test("a request that is too large has etcd's status, which depends on its size", async (t) => {
  const running = await run(t, { maxRequestBytes: 1_000 });
  for (const [length, status] of [
    [2_000, 400],
    [800_000, 429],
    [2_000_000, 429],
  ] as const) {
    const answer = await post(running, "/v3/kv/put", { key: "YQ==", value: "A".repeat(length) });
    assert.equal(answer.status, status);
    assert.match(answer.body.message, /request is too large/);
  }
});

test("a call that takes too long fails", async (t) => {
  const running = await run(t, { ...PATIENT_THREE, requestTimeoutMs: 50 });
  running.cluster.pauseOthers();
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
  assert.deepEqual(JSON.parse(last!).error, {
    code: 14,
    message: "etcdserver: server stopped",
    grpc_code: 14,
    http_code: 503,
    http_status: "Service Unavailable",
  });
});

/** One connection of HTTP/1.1, which sends exactly what it is given. */
function rawConnection(t: TestContext, { port }: Running) {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true });
  t.after(() => socket.destroy());
  let received = "";
  socket.on("data", (data) => {
    received += data;
  });
  /** Sends each part in its own packet, and returns what has arrived once it matches `end`. */
  return async (parts: readonly string[], end: RegExp): Promise<string> => {
    received = "";
    for (const part of parts) {
      socket.write(part);
      await sleep(10);
    }
    await until(() => end.test(received) || socket.closed);
    return received;
  };
}

function request(line: string, body = "", fields = ""): [head: string, body: string] {
  return [`${line} HTTP/1.1\r\nhost: a\r\n${fields}content-length: ${body.length}\r\n\r\n`, body];
}

const KEY = '{"key":"YQ=="}';
const WATCH = `{"create_request":${KEY}}`;

test("the answer is the same, and the connection stays open, however a request is cut", async (t) => {
  const running = await run(t);
  const h2c = "connection: Upgrade, HTTP2-Settings\r\nupgrade: h2c\r\nhttp2-settings: AA\r\n";
  const cases: [[string, string], number, RegExp][] = [
    [request("POST /v3/kv/range", `${KEY} and more`), 200, /"revision".*\}$/],
    [request("POST /v3/kv/range", KEY, h2c), 200, /"revision".*\}$/],
    [request("POST /v3/kv/range", "not JSON at all"), 400, /JSON object"\}$/],
    [request("POST /v3/nothing", KEY), 404, /Not Found"\}$/],
    [request("POST /version", KEY), 405, /Not Allowed\n$/],
    [request("POST /v3/lease/keepalive", '{"ID":5} x'), 200, /"ID":"5".*"error":\{.*\r\n0\r\n\r\n$/s],
    [request("POST /v3/watch", WATCH), 200, /"created":true/],
  ];
  for (const isCut of [false, true]) {
    const ask = rawConnection(t, running);
    for (const [[head, body], status, end] of cases) {
      const answer = await ask(isCut ? [head, body.slice(0, 8), body.slice(8)] : [head + body], end);
      assert.ok(answer.startsWith(`HTTP/1.1 ${status} `), `${head}${answer}`);
      assert.doesNotMatch(answer, /^connection: close|^keep-alive:/im, head);
    }
  }
});

test("a connection that was used may be idle for longer than a header may take, but not for ever", async (t) => {
  const patient = rawConnection(t, await run(t, { limits: { headerTimeoutMs: 1_000 } }));
  assert.match(await patient(request("GET /version"), /\}$/), /^HTTP\/1\.1 200/);
  const http2 = { ...DEFAULT_LIMITS.http2, idleTimeoutMs: 50 };
  const strict = rawConnection(t, await run(t, { limits: { http2 } }));
  assert.match(await strict(request("GET /version"), /it is closed instead/), /^HTTP\/1\.1 200/);
  await sleep(1_100);
  assert.match(await patient(request("GET /version"), /\}$/), /^HTTP\/1\.1 200/);
});

test("methods and paths are understood as by etcd", async (t) => {
  const running = await run(t);
  for (const [line, expected] of Object.entries({
    "OPTIONS /": /^\S+ 200/,
    "OPTIONS *": /^\S+ 200/,
    "OPTIONS /v3/kv/range": /^\S+ 200/,
    "POST /v3beta/kv/range?a=b": /^\S+ 200/,
    "POST /v3/kv/%72ange": /^\S+ 200/,
    "POST http://a:1/v3/kv/range": /^\S+ 200/,
    "GET http://a:1/readyz?verbose": /^\S+ 200/,
    "POST //v3/kv/range?a": /^\S+ 307.*location: \/v3\/kv\/range\?a\r/s,
    "POST /v3/x/../kv/range": /^\S+ 307.*location: \/v3\/kv\/range\r/s,
    "POST /v3/kv/range/": /^\S+ 404/,
    "POST /v3alpha/kv/range": /^\S+ 404/,
    "GET /%zz": /^\S+ 400/,
  })) {
    const answer = await rawConnection(t, running)(request(line, KEY), /\r\n\r\n/);
    assert.match(answer, expected, line);
    assert.doesNotMatch(answer, /access-control/i);
  }
});

test("Grpc-Timeout limits calls and streams", async (t) => {
  const running = await run(t, PATIENT_THREE);
  const range = (timeout: string) => post(running, "/v3/kv/range", KEY, { "grpc-timeout": timeout });
  for (const timeout of ["0S", "99999999H", "500000000000n"])
    assert.equal((await range(timeout)).status, 200);
  assert.equal((await range("soon")).body.message, "invalid grpc-timeout: soon");
  const headers = { "grpc-timeout": "50m" };
  const watch = await fetch(`http://${running.address}/v3/watch`, { method: "POST", headers, body: WATCH });
  assert.match(await watch.text(), /"code":4,"message":"context deadline exceeded"\}\}?\n?$/);
  running.cluster.pauseOthers();
  for (const timeout of ["1n", "50m"]) {
    const { status, body } = await range(timeout);
    assert.deepEqual([status, body.code, body.message], [504, 4, "context deadline exceeded"]);
  }
});

test("a malformed request for a stream of responses gets a plain error", async (t) => {
  const { status, body } = await post(await run(t), "/v3/election/observe", "x");
  assert.deepEqual([status, body.code], [400, 3]);
});

test("waiting for a lock with the longest lease overflows no timer", async (t) => {
  const running = await run(t);
  const warnings = t.mock.method(process, "emitWarning");
  await post(running, "/v3/lease/grant", '{"ID":6917529027641081857,"TTL":9000000000}');
  await post(running, "/v3/lock/lock", { name: "YQ==" });
  const lock = '{"name":"YQ==","lease":6917529027641081857}';
  assert.equal((await post(running, "/v3/lock/lock", lock, { "grpc-timeout": "100m" })).status, 504);
  assert.equal(warnings.mock.callCount(), 0);
});

test("a server without the gateway", async (t) => {
  const { address } = await run(t, { hasGateway: false });
  assert.equal((await fetch(`http://${address}/v3/kv/range`, { method: "POST", body: "{}" })).status, 404);
});

test("a transaction can be nested 128 levels deep", async (t) => {
  const running = await run(t);
  const nested = (levels: number): unknown => ({
    success: [levels === 1 ? { request_put: { key: base64("k") } } : { request_txn: nested(levels - 1) }],
  });
  const { status, body } = await post(running, "/v3/kv/txn", nested(128));
  assert.equal(status, 200);
  assert.equal(JSON.stringify(body).split("response_txn").length, 128);
  for (const levels of [129, 300])
    assert.equal((await post(running, "/v3/kv/txn", nested(levels))).status, 400);
});

test("a downgrade is validated as in etcd, and cannot be enabled", async (t) => {
  const running = await run(t);
  const ask = async (action: string, version = "") => {
    const { body } = await post(running, "/v3/maintenance/downgrade", { action, version });
    return body.version ?? `${body.code} ${body.message}`;
  };
  for (const version of ["3.6", "3.6.11", "3.6.0-rc.1"]) assert.equal(await ask("VALIDATE", version), "3.7");
  for (const version of ["3.5", "3.7", "2.6"]) {
    assert.equal(await ask("VALIDATE", version), "3 etcdserver: invalid downgrade target version");
  }
  for (const version of ["", "3", "v3.6"]) {
    assert.equal(await ask("VALIDATE", version), "3 etcdserver: wrong downgrade target version format");
  }
  assert.match(await ask("ENABLE", "3.6"), /^9 etcdserver: Synod has no downgrade/);
  assert.equal(await ask("CANCEL"), "3.7");
});

test("a call whose response waits for an earlier one ends with its connection", async (t) => {
  const { address, port } = await run(t);
  const hasStreams = async (count: number): Promise<boolean> =>
    (await (await fetch(`http://${address}/metrics`)).text()).includes(`\nsynod_streams ${count}\n`);
  const socket = connect({ host: "127.0.0.1", port });
  socket.write("POST /v3/watch HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\n{}".repeat(2));
  await until(() => hasStreams(2));
  socket.destroy();
  await until(() => hasStreams(0));
});
