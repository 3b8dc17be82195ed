// The gateway over WebSockets.
import assert from "node:assert/strict";
import { on, once } from "node:events";
import { type TestContext, test } from "node:test";
import { WebSocket } from "ws";
import { put } from "../../../src/server/kv/requests/requests-for-tests.js";
import { enableAuth, logIn, ROOT } from "../../support/gateway-calls.js";
import { type Running, run } from "../../support/member-cluster.js";
import { until } from "../../support/until.js";

const WATCH = '{"create_request":{"key":"YQ=="}}';

async function open(
  t: TestContext,
  { address }: Running,
  path: string,
  protocols: string[] = [],
  headers = {},
) {
  const socket = new WebSocket(`ws://${address}${path}`, protocols, { headers });
  t.after(() => socket.terminate());
  const messages = on(socket, "message");
  const closed = new Promise<number>((resolve) => socket.once("close", resolve));
  await once(socket, "open");
  const next = async () => JSON.parse(String((await messages.next()).value![0]));
  return { socket, next, closed };
}

test("watches are created and canceled on one WebSocket, and end with it", async (t) => {
  const running = await run(t);
  const { socket, next } = await open(t, running, "/v3beta/watch");
  socket.send(WATCH);
  assert.equal((await next()).result.created, true);
  await running.replica.propose(put("a", "1"));
  assert.equal((await next()).result.events[0].kv.value, "MQ==");
  socket.send('{"cancel_request":{}}');
  socket.send(WATCH);
  assert.equal((await next()).result.canceled, true);
  assert.equal((await next()).result.watch_id, "1");
  socket.ping();
  await once(socket, "pong");
  socket.close();
  await until(() => running.store.watches.counts.open === 0);
});

test("a call with one response closes the WebSocket", async (t) => {
  const { socket, next, closed } = await open(t, await run(t), "/v3/kv/put");
  socket.send('{"key":"YQ=="}');
  assert.deepEqual([(await next()).header.revision, await closed], ["2", 1000]);
});

test("a malformed message, or a server that closes, ends the call with a reason", async (t) => {
  const running = await run(t);
  const bad = await open(t, running, "/v3/watch");
  const good = await open(t, running, "/v3/watch");
  for (const { socket, next } of [bad, good]) {
    socket.send(WATCH);
    await next();
  }
  bad.socket.send("x");
  assert.deepEqual([(await bad.next()).error.code, await bad.closed], [3, 1000]);
  await running.server.close();
  assert.equal((await good.next()).error.message, "etcdserver: server stopped");
});

test("memory is held for a message until it has been read, not for the whole stream", async (t) => {
  const running = await run(t, { limits: { maxBytes: 10_000 } });
  const { socket, next, closed } = await open(t, running, "/v3/lease/keepalive");
  for (let i = 0; i < 20; i += 1) {
    socket.send(`{"ID":5${" ".repeat(1_000)}}`);
    assert.equal((await next()).result.ID, "5");
  }
  socket.send(" ".repeat(20_000), { fin: false });
  assert.equal(await closed, 1006);
  const metrics = async (): Promise<string> => (await fetch(`http://${running.address}/metrics`)).text();
  await until(async () => /^synod_call_bytes 0$/m.test(await metrics()));
});

test("web pages are refused, and so is everyone where there is no gateway", async (t) => {
  const page = new WebSocket(`ws://${(await run(t)).address}/v3/watch`, { origin: "http://example.org" });
  await assert.rejects(once(page, "open"), /403/);
  const { address } = await run(t, { hasGateway: false });
  await assert.rejects(once(new WebSocket(`ws://${address}/v3/watch`), "open"), /404/);
});

test("a token may be a subprotocol or a cookie, which web pages and plain requests cannot use", async (t) => {
  const running = await run(t);
  await enableAuth(running.address);
  const token = await logIn(running.address, ROOT);
  const cookie = `token=${token}`;
  const body = '{"key":"YQ=="}';
  const putWith = async (protocols: string[], headers = {}): Promise<string> => {
    const { socket, next } = await open(t, running, "/v3/kv/put", protocols, headers);
    assert.equal(socket.protocol, protocols[0] ?? "");
    socket.send(body);
    return (await next()).message ?? "done";
  };
  assert.equal(await putWith(["Bearer", token]), "done");
  assert.equal(await putWith([], { cookie }), "done");
  assert.equal(await putWith([], { cookie: `a=b; token="${token}"; c=d` }), "done");
  assert.equal(await putWith(["Bearer", token], { cookie: "token=old" }), "done");
  assert.equal(await putWith(["Bearer", "old"], { authorization: token }), "done");
  assert.match(await putWith(["Bearer", "old"]), /invalid auth token/);
  assert.match(await putWith(["chat", token], { cookie: `my${cookie}` }), /user name is empty/);
  for (const origin of ["http://example.org", "null"])
    await assert.rejects(putWith([], { cookie, origin }), /403/);
  const plain = await fetch(`http://${running.address}/v3/kv/put`, {
    method: "POST",
    headers: { cookie },
    body,
  });
  assert.match(await plain.text(), /user name is empty/);
});
