// What a member that stops in order does with the calls of its clients.
import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { connect } from "node:http2";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { callGateway, postToGateway } from "../../support/gateway-calls.js";
import { PATIENT_THREE, run } from "../../support/member-cluster.js";
import { until } from "../../support/until.js";

const KEY = { key: btoa("key") };

test("calls that cross its GOAWAY, or whose request is not complete yet, are answered", async (t) => {
  const { address, machine } = (await run(t, PATIENT_THREE)).cluster.member("b");
  const session = connect(`http://${address}`);
  t.after(() => session.destroy());
  const open = () => session.request({ ":method": "POST", ":path": "/v3/kv/put" });
  const early = open();
  await json(open().end(JSON.stringify(KEY)));
  const crossing = open();
  const closed = machine.member!.close();
  await once(session, "goaway");
  for (const call of [early, crossing])
    assert.deepEqual(Object.keys((await json(call.end(JSON.stringify(KEY)))) as object), ["header"]);
  await closed;
});

test("a connection of HTTP/1.1 gets one more answer, which says that it closes", async (t) => {
  const { address, machine } = await run(t, { limits: { lastCallMs: 60_000, drainMs: 60_000 } });
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const put = async () => {
    const call = request(`http://${address}/v3/kv/put`, { method: "POST", agent }).end(JSON.stringify(KEY));
    const [response] = (await once(call, "response")) as [IncomingMessage];
    await json(response);
    return [response.statusCode, response.headers.connection];
  };
  assert.deepEqual(await put(), [200, "keep-alive"]);
  const closed = machine.member!.close();
  assert.deepEqual(await put(), [200, "close"]);
  await closed;
});

test("those who wait for a lock or an election are told, and leave the queue", async (t) => {
  const { address, cluster } = await run(t, PATIENT_THREE);
  const stopping = cluster.member("b");
  const name = btoa("jobs");
  const queue = { key: name, range_end: btoa("jobs0") };
  const queued = async () => (await callGateway<{ count: string }>(address, "kv/range", queue)).count;
  await callGateway(address, "lock/lock", { name });
  const waiters = ["lock/lock", "election/campaign"].map((path) =>
    postToGateway(stopping.address, path, { name }),
  );
  await until(async () => (await queued()) === "3");
  await stopping.machine.member!.close();
  for (const waiter of waiters) assert.match(await (await waiter).text(), /server stopped/);
  assert.equal(await queued(), "1");
});
