// The option `admin` of a state machine, and of each form of objects.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type AdminOptions, createReplica, jsonMachine } from "../../src/index.js";
import { createNode } from "../../src/objects/index.js";
import { makeCertificate } from "../../src/transport/tls/make-certificate.js";
import { ADMIN_TOKEN, admin, asAdmin, overviewAt } from "../support/admin-port.js";
import { freePort } from "../support/free-port.js";
import { scratchFolder } from "../support/scratch-folder.js";

type Module = typeof import("../../src/objects/shards/threads/module-for-tests.js");
const objects = new URL("../../src/objects/shards/threads/module-for-tests.js", import.meta.url);
const machine = () =>
  jsonMachine({ initial: { count: 0 }, commands: { add: (state) => ++state.count }, queries: {} });

async function alone(given: Partial<AdminOptions> = {}) {
  return {
    id: 1,
    members: { 1: `127.0.0.1:${await freePort()}` },
    dataDir: scratchFolder(),
    admin: { address: `127.0.0.1:${await freePort()}`, authToken: ADMIN_TOKEN, ...given },
  };
}

const FORMS = {
  "one shard": {},
  shards: { shards: 2, copies: 1 },
  threads: { shards: 2, copies: 1, threads: 1 },
};
for (const [name, form] of Object.entries(FORMS))
  test(`a node with ${name} serves its own status, metrics and backup until it is closed`, async (t) => {
    const options = await alone();
    const url = `http://${options.admin.address}`;
    const node = createNode<Module>({ ...options, ...form, objects });
    t.after(() => node.close());
    await node.ready();
    await node.objects.counter.get("a").commands.add(1);
    assert.equal((await overviewAt(url)).members[0]!.report!.writes.count, 1);
    assert.match(
      await (await asAdmin(`${url}/metrics`)).text(),
      /^synod_is_leader.* 1$.*synod_objects_pending/ms,
    );
    assert.equal((await asAdmin(`${url}/activity`)).status, 404);
    assert.equal((await asAdmin(`${url}/move-leader?member=1`, "POST")).status, 200);
    await admin([url, "backup", join(scratchFolder(), "now.snap")]);
    await node.close();
    await assert.rejects(fetch(`${url}/livez`));
  });

test("a replica takes the port over from its predecessor, and serves TLS", async (t) => {
  const notAfter = new Date(Date.now() + 86_400_000);
  const { cert, key } = await makeCertificate({
    commonName: "admin",
    hosts: ["127.0.0.1"],
    usages: ["server"],
    notAfter,
  });
  const options = await alone();
  const { address } = options.admin;
  const first = createReplica({ ...options, machine: machine() });
  await first.started();
  const second = createReplica({ ...(await alone({ address, tls: { cert, key } })), machine: machine() });
  t.after(() => Promise.all([first.close(), second.close()]));
  await second.commands.add();
  await assert.rejects(second.ready({ signal: AbortSignal.timeout(100) }), /not ready yet/);
  await first[Symbol.asyncDispose]();
  await second.ready();
  const ca = join(scratchFolder(), "ca");
  writeFileSync(ca, cert);
  assert.match(
    await admin([`https://${address}`, "status", "--cacert", ca]),
    /leader.*No backups are scheduled/s,
  );
});

test("a wrong option throws, and a port that cannot be opened stops the replica", async () => {
  const open = async (given: Partial<AdminOptions>) =>
    createReplica({ ...(await alone(given)), machine: machine() });
  await assert.rejects(open({ authToken: undefined }), /admin needs authToken/);
  await assert.rejects(open({ address: "9100" }), /admin.address/);
  const replica = await open({ tls: { cert: "missing.crt", key: "missing.key" } });
  await assert.rejects(replica.ready(), /tls of admin cannot be used/);
  assert.match((await replica.crashed).message, /missing.crt/);
});
