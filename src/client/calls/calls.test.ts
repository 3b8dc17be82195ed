// Tests which calls are retried on another server, and which errors callers get for the others.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectSocket, createServer } from "node:net";
import { pipeline } from "node:stream";
import { type TestContext, test } from "node:test";
import { answerKv, type ScriptedServer, serveScript } from "../../../test/client/scripted-server.js";
import { freePort } from "../../../test/support/free-port.js";
import { until } from "../../../test/support/until.js";
import { GrpcClient } from "../../transport/grpc/client.js";
import { GrpcCode } from "../../transport/grpc/codes.js";
import type { ServerCall } from "../../transport/grpc/server-call.js";
import { LeaseGrantResponse, WatchResponse } from "../../transport/proto/gen/rpc.js";
import type { Client } from "../index.js";
import { connect, OutcomeUnknown, TimedOut, Unavailable } from "../index.js";

type Answer = (call: ServerCall, name: string, server: ScriptedServer) => void;

/** Two servers: `first` answers the first call that either of them gets, and all later ones succeed. */
async function clientOfTwo(
  t: TestContext,
  first: Answer,
): Promise<{ client: Client; called: () => string[] }> {
  let isFirst = true;
  const answer: Answer = (call, name, server) => {
    if (!isFirst) answerKv(call, name);
    else {
      isFirst = false;
      first(call, name, server);
    }
  };
  const servers = [await serveScript(t, answer), await serveScript(t, answer)];
  const client = connect({ endpoints: servers.map(({ endpoint }) => endpoint) });
  t.after(() => client.close());
  return { client, called: () => servers.flatMap(({ called }) => called) };
}

const failing =
  (code: number, text: string): Answer =>
  (call) =>
    call.fail(code, text);
const breaking: Answer = (_, __, server) => server.disconnect();
const silent: Answer = () => {};
const CREATED = WatchResponse.encode(WatchResponse.fromPartial({ created: true })).finish();
const GRANTED = LeaseGrantResponse.encode(LeaseGrantResponse.fromPartial({ ID: 1n, TTL: 600 })).finish();

test("a read is repeated after any failure that may pass", async (t) => {
  const failures = [
    breaking,
    silent,
    failing(GrpcCode.unavailable, "etcdserver: request timed out"),
    failing(GrpcCode.unknown, "context deadline exceeded"),
  ];
  for (const failure of failures) {
    const { client, called } = await clientOfTwo(t, failure);
    assert.equal(await client.get("a"), null);
    assert.deepEqual(called(), ["Range", "Range"]);
  }
});

test("every call that may be repeated leaves a server that hangs", async (t) => {
  const calls: ((client: Client) => Promise<unknown>)[] = [
    (client) => client.list({ prefix: "" }),
    (client) => client.count({ prefix: "" }),
    (client) => client.txn().do().commit(),
    (client) => client.compact(1),
    (client) => client.lease({ ttlSeconds: 600 }),
    (client) => client.revokeLease(1n),
    (client) => client.watch("a", { startRevision: 1 }).ready(),
  ];
  const leaves = async (call: (typeof calls)[number]): Promise<void> => {
    let hanging: ScriptedServer | undefined;
    const answer: Answer = (call, name, server) => {
      hanging ??= server;
      if (server === hanging) return;
      if (name === "Watch") void call.send(CREATED);
      else if (name === "LeaseGrant") call.reply(GRANTED);
      else answerKv(call, name);
    };
    const servers = [await serveScript(t, answer), await serveScript(t, answer)];
    const client = connect({ endpoints: servers.map(({ endpoint }) => endpoint) });
    t.after(() => client.close());
    await call(client);
  };
  await Promise.all(calls.map(leaves));
});

test("an open watch leaves the server that another call found hanging", async (t) => {
  const watched: ScriptedServer[] = [];
  const answer: Answer = (call, name, server) => {
    if (name === "Watch") {
      watched.push(server);
      void call.send(CREATED);
    } else if (server !== watched[0]) answerKv(call, name);
  };
  const servers = [await serveScript(t, answer), await serveScript(t, answer)];
  const client = connect({ endpoints: servers.map(({ endpoint }) => endpoint) });
  t.after(() => client.close());
  await client.watch("a", { startRevision: 1 }).ready();
  await client.get("a");
  await until(() => watched.some((server) => server !== watched[0]));
});

test("an idle watch checks its server's health, and leaves it when it is paused", async (t) => {
  const watched: ScriptedServer[] = [];
  const answer: Answer = (call, _, server) => {
    watched.push(server);
    void call.send(CREATED);
  };
  const servers = [await serveScript(t, answer), await serveScript(t, answer)];
  const client = connect({ endpoints: servers.map(({ endpoint }) => endpoint) });
  t.after(() => client.close());
  const sent = t.mock.method(GrpcClient.prototype, "unary");
  await client.watch("a", { startRevision: 1 }).ready();
  await until(() => sent.mock.calls.some((call) => call.arguments[0] === "/grpc.health.v1.Health/Check"));
  const last = watched.at(-1)!;
  last.pause();
  await until(() => watched.at(-1) !== last);
});

test("a watch is created even if every server takes longer than the first one is given", async (t) => {
  const slow: Answer = (call, name) => {
    setTimeout(() => (name === "Watch" ? void call.send(CREATED) : answerKv(call, name)), 1_200).unref();
  };
  const servers = [await serveScript(t, slow), await serveScript(t, slow)];
  const client = connect({ endpoints: servers.map(({ endpoint }) => endpoint) });
  t.after(() => client.close());
  let isReady = false;
  void client
    .watch("a", { startRevision: 1 })
    .ready()
    .then(() => {
      isReady = true;
    });
  await until(() => isReady);
});

test("a slow read is not repeated while its server answers others", async (t) => {
  let slow: ServerCall | undefined;
  const { client, called } = await clientOfTwo(t, (call) => {
    slow = call;
  });
  let isDone = false;
  const list = client.list({ prefix: "" }).finally(() => {
    isDone = true;
  });
  await until(() => isDone || called().length > 3);
  assert.equal(isDone, false);
  answerKv(slow!, "Range");
  await list;
});

test("a `timeoutMs` of the call or the client outlasts `connectTimeoutMs`", async (t) => {
  const { endpoint } = await serveScript(t, answerKv);
  const port = await freePort();
  const client = connect({ endpoints: `127.0.0.1:${port}`, connectTimeoutMs: 500 });
  t.after(() => client.close());
  const other = connect({ endpoints: `127.0.0.1:${port}`, connectTimeoutMs: 500, timeoutMs: 60_000 });
  t.after(() => other.close());
  const patient = [
    client.get("a", { timeoutMs: 60_000 }),
    client.put("a", "1", { timeoutMs: 60_000 }),
    other.get("a"),
  ];
  await assert.rejects(client.put("a", "1"), Unavailable);
  const late = createServer((socket) => {
    const server = connectSocket(Number(endpoint.split(":")[1]), "127.0.0.1");
    pipeline(socket, server, socket, () => {});
  }).listen(port, "127.0.0.1");
  t.after(() => late.close());
  await Promise.all(patient);
});

test("a short `timeoutMs` does not keep the client from ever connecting", async (t) => {
  const { endpoint } = await serveScript(t, answerKv);
  const distant = createServer((socket) => {
    socket.on("error", () => {});
    setTimeout(() => {
      pipeline(socket, connectSocket(Number(endpoint.split(":")[1]), "127.0.0.1"), socket, () => {});
    }, 300);
  }).listen(await freePort(), "127.0.0.1");
  t.after(() => distant.close());
  await once(distant, "listening");
  const { port } = distant.address() as { port: number };
  const client = connect({ endpoints: `127.0.0.1:${port}`, timeoutMs: 100 });
  t.after(() => client.close());
  await client.get("a", { timeoutMs: 30_000 });
});

test("a write is repeated only if the server certainly did not execute it", async (t) => {
  const harmless = await clientOfTwo(t, failing(GrpcCode.unavailable, "etcdserver: no leader"));
  await harmless.client.put("a", "1");
  assert.deepEqual(harmless.called(), ["Put", "Put"]);

  for (const failure of [breaking, failing(GrpcCode.unavailable, "etcdserver: request timed out")]) {
    const { client, called } = await clientOfTwo(t, failure);
    await assert.rejects(client.put("a", "1"), { code: "OUTCOME_UNKNOWN", maybeExecuted: true });
    assert.deepEqual(called(), ["Put"]);
    await client.put("a", "1");
  }
});

test("a refusal of the server is final", async (t) => {
  const refusals: readonly [number, string, string][] = [
    [GrpcCode.invalidArgument, "etcdserver: request is too large", "REFUSED"],
    [GrpcCode.resourceExhausted, "etcdserver: mvcc: database space exceeded", "NO_SPACE"],
    [GrpcCode.resourceExhausted, "etcdserver: too many requests", "OVERLOADED"],
    [GrpcCode.notFound, "etcdserver: requested lease not found", "LEASE_NOT_FOUND"],
    [GrpcCode.permissionDenied, "etcdserver: permission denied", "ACCESS_DENIED"],
    [GrpcCode.outOfRange, "etcdserver: mvcc: required revision has been compacted", "COMPACTED"],
    [GrpcCode.unimplemented, "unknown service", "REFUSED"],
  ];
  for (const [code, text, expected] of refusals) {
    const { client, called } = await clientOfTwo(t, failing(code, text));
    await assert.rejects(client.put("a", "1"), { code: expected, maybeExecuted: false });
    assert.equal(called().length, 1);
  }
});

test("a call that takes too long or is canceled says whether it may have been executed", async (t) => {
  const { endpoint, called } = await serveScript(t, silent);
  const client = connect({ endpoints: endpoint });
  t.after(() => client.close());
  const reason = new Error("no longer needed");
  const canceled = async (call: (signal: AbortSignal) => Promise<unknown>): Promise<unknown> => {
    const abort = new AbortController();
    const before = called.length;
    const outcome = call(abort.signal).catch((error: unknown) => error);
    await until(() => called.length !== before);
    abort.abort(reason);
    return outcome;
  };
  assert.equal(await canceled((signal) => client.get("a", { signal })), reason);
  const write = await canceled((signal) => client.put("a", "1", { signal }));
  assert.ok(write instanceof OutcomeUnknown);
  assert.equal(write.cause, reason);
  // By now there is a connection, which a busy machine may not open within this timeout.
  await assert.rejects(client.get("a", { timeoutMs: 50 }), TimedOut);
  await assert.rejects(client.put("a", "1", { timeoutMs: 50 }), OutcomeUnknown);
});

test("without a server, a call fails after `connectTimeoutMs`, or at once if waiting does not help", async (t) => {
  const listener = createServer((socket) => {
    socket.on("error", () => {}).end("HTTP/1.1 400 Bad Request\r\n\r\n");
  });
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const { port } = listener.address() as { port: number };
  const refused = connect({
    endpoints: `127.0.0.1:${port}`,
    timeoutMs: 3_600_000,
    connectTimeoutMs: 3_600_000,
  });
  await assert.rejects(refused.put("a", "1"), {
    name: "Unavailable",
    message: /^cannot connect to \S+: the server does not speak HTTP\/2; if it uses TLS, use https:/,
  });
  refused.close();
  listener.close();
  const client = connect({ endpoints: `127.0.0.1:${await freePort()}`, connectTimeoutMs: 50 });
  t.after(() => client.close());
  await assert.rejects(client.get("a"), (error) => {
    assert.ok(error instanceof Unavailable);
    assert.match(error.message, /no server is listening there/);
    return true;
  });
});

test("a server that accepts connections but does not answer is not reported as missing", async (t) => {
  const listener = createServer(() => {});
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  t.after(() => listener.close());
  const { port } = listener.address() as { port: number };
  const endpoints = [`127.0.0.1:${port}`, `127.0.0.1:${await freePort()}`];
  const client = connect({ endpoints, connectTimeoutMs: 200 });
  t.after(() => client.close());
  await assert.rejects(client.get("a"), {
    name: "Unavailable",
    message: `cannot connect to ${endpoints.join(", ")}: ${endpoints[0]}: no reply in time`,
  });
});

test("invalid options are refused at once, and a closed client takes no calls", async () => {
  const invalid: [unknown, RegExp][] = [
    [undefined, /endpoints is missing/],
    [{ endpoints: [] }, /endpoints is missing/],
    [{ endpoints: "a b:1" }, /contains a space/],
    [{ endpoints: "ftp://a:1" }, /is not a valid address; use host:port/],
    [{ endpoints: "a:1", timeoutMs: -1 }, /timeoutMs is -1/],
    [{ endpoints: "a:1", tls: { cert: "a.crt" } }, /tls.cert and tls.key must be used together/],
  ];
  for (const [options, message] of invalid) {
    assert.throws(() => connect(options as never), { code: "INVALID_ARGUMENT", message });
  }
  const client = connect({ endpoints: "127.0.0.1:1" });
  client.close();
  await assert.rejects(client.get("a"), { code: "CLOSED" });
  await assert.rejects(client.watch("a").ready(), { code: "CLOSED" });
  await assert.rejects(client.lease({ ttlSeconds: 1 }), { code: "CLOSED" });
});
