// A member in a container with a small memory limit, under more than it can hold. The limit is not enforced here, so
// the test watches the memory that would count against it.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, type TestContext, test } from "node:test";
import { connect, op } from "../../src/client/index.js";
import { callGateway } from "../support/gateway-calls.js";
import { get, metricOf } from "../support/real-cluster.js";
import { until } from "../support/until.js";
import { Container, Network } from "./support/containers.js";
import { buildImage } from "./support/image.js";

const LIMIT = 256 << 20;
const PARTS = 50;

const [image, network] = await Promise.all([buildImage(), Network.create()]);
const address = await network.newAddress();
const env = { SYNOD_ADVERTISE_CLIENT_URLS: `http://${address}:2379` };
const member = new Container(network, { image, address, env, hostname: "small", memoryLimit: LIMIT });
await member.running.line("ready");

let most = 0;
const status = `/proc/${member.pid}/status`;
const watching = setInterval(() => {
  most = Math.max(most, 1024 * Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync(status, "utf8"))![1]));
}, 5);
const clients = Array.from({ length: 8 }, () =>
  connect({ endpoints: [`${address}:2379`], timeoutMs: 120_000 }),
);
const client = clients[0]!;
const metric = async (name: string) =>
  metricOf(await until(() => get(`http://${address}:2381/metrics`)), name);

after(async () => {
  clearInterval(watching);
  for (const each of clients) each.close();
  assert.equal(await member.stop(), 0, member.running.output);
});

const refusals = new Set<string>();

/** Whether a write succeeded. It may fail only because the member protects its memory. */
const isTaken = (write: Promise<unknown>): Promise<boolean> =>
  write.then(
    () => true,
    (error: Error) => {
      assert.match(error.message, /too many requests|near its memory limit/);
      refusals.add(error.message);
      return false;
    },
  );

test("the image's member is healthy, and knows its limit", async () => {
  await member.exec(...image.healthCheck).succeeded();
  assert.equal(await metric("synod_memory_limit_bytes"), LIMIT);
});

test("it stays within the limit when clients send more than that at once", async (t) => {
  const value = new Uint8Array(1 << 20);
  const taken = await Promise.all(
    Array.from({ length: 320 }, (_, i) => isTaken(clients[i % clients.length]!.put(`large/${i}`, value))),
  );
  t.diagnostic(
    `${taken.filter(Boolean).length} of ${taken.length} were written, in at most ${most >> 20} MiB`,
  );
  assert.ok(taken.includes(true));
  assert.ok(most < LIMIT, `${most} bytes`);
});

async function fillAndEmpty(t: TestContext): Promise<void> {
  const padding = "k".repeat(8_000);
  let keys = 0;
  const addKeys = (): Promise<unknown> =>
    client
      .txn()
      .do(...Array.from({ length: 100 }, () => op.put(`long/${keys % PARTS}/${keys++}/${padding}`, "")))
      .commit();
  while (!member.running.output.includes("refuses requests that add data")) {
    await isTaken(addKeys());
    assert.ok(most < LIMIT, `${most} bytes with ${keys} keys`);
  }
  assert.ok(refusals.has("member is near its memory limit"), [...refusals].join());
  // A delete needs memory for each of its keys, until it is saved. A physical compaction waits for that.
  for (let part = 0; part < PARTS / 3; part += 1) {
    const { revision } = await client.delete({ prefix: `long/${part}/` });
    await callGateway(`${address}:2379`, "kv/compaction", { revision, physical: true });
  }
  await member.running.line(/enough memory again/);
  await until(() => isTaken(client.put("again", "yes")));
  t.diagnostic(`at most ${most >> 20} MiB`);
  assert.ok(most < LIMIT, `${most} bytes`);
}

test("it refuses keys that its index has no room for, and takes them again after a compaction", fillAndEmpty);
