// What a member shows between its start and its first catch-up. The simulated server also tries members that join.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { put, putRequest, range } from "../../../src/server/kv/requests/requests-for-tests.js";
import { type MemberCluster, run } from "../../support/member-cluster.js";
import { countCalls } from "../../support/replica-mocks.js";
import { until } from "../../support/until.js";
import { addUser, NO_USER, secured, strangerAt } from "../../support/users.js";

const LOCAL = range("app/k", { serializable: true });
const WATCH = { createRequest: { ...LOCAL, startRevision: 1 } };

async function restartAlone(
  t: TestContext,
  cluster: MemberCluster,
  meanwhile?: () => Promise<unknown>,
  name = "c",
) {
  const { machine } = cluster.member(name);
  await cluster.time.skip(1000);
  await cluster.cutOff(name);
  await cluster.kill(machine);
  await meanwhile?.();
  const { port, replica } = await cluster.start(machine);
  return { stranger: await strangerAt(t, port), calls: countCalls(t, replica) };
}

test("a member that has missed the start of authentication shows only its status until it has caught up", async (t) => {
  const { cluster, root, stranger: admin } = await secured(t, { size: 3 });
  await root.call("put", putRequest("app/k", "v"));
  await root.call("authDisable");
  const { stranger, calls } = await restartAlone(t, cluster, () => admin.call("authEnable"));
  const app = stranger.with((await admin.logIn("app")).metadata);
  for (const name of ["status", "memberList", "alarm", "defragment"] as const)
    assert.equal(await stranger.outcome(name), "ok");
  for (const name of ["snapshot", "hash", "hashKV"] as const)
    assert.match(await stranger.outcome(name), /until it has caught up/);
  const reads = [stranger.outcome("range", LOCAL), app.outcome("range", LOCAL)];
  const watches = [stranger, app].map((user) => user.call("watch", WATCH));
  await until(() => calls.waiting === 4);
  await cluster.reconnect();
  assert.deepEqual(await Promise.all(reads), [NO_USER, "ok"]);
  assert.deepEqual(
    (await Promise.all(watches)).map(({ canceled }) => canceled),
    [true, false],
  );
});

test("a member that joins shows no keys from before the start of authentication", async (t) => {
  const { cluster, replica, port } = await run(t, { limits: { drainMs: 0 } });
  await replica.propose(put("app/k", "v"));
  const { machine } = await cluster.addLearner();
  const admin = await strangerAt(t, port);
  const enable = () => addUser(admin, "root").then(() => admin.call("authEnable"));
  const { stranger, calls } = await restartAlone(t, cluster, enable, machine.name);
  assert.match(await stranger.outcome("snapshot"), /until it has caught up/);
  const read = stranger.outcome("range", LOCAL);
  await until(() => calls.waiting === 1);
  await cluster.reconnect();
  assert.equal(await read, NO_USER);
});

test("once it has caught up, also without any call, it serves by the rights that it knows", async (t) => {
  const { cluster, app, root } = await secured(t, { size: 3 });
  const { stranger } = await restartAlone(t, cluster);
  await cluster.reconnect();
  await cluster.time.skip(1000);
  await cluster.cutOff("c");
  await root.call("userRevokeRole", { name: "app", role: "app" });
  assert.equal(await stranger.outcome("range", LOCAL), NO_USER);
  assert.equal(await stranger.with(app.metadata).outcome("range", LOCAL), "ok");
  assert.equal((await stranger.with(app.metadata).call("watch", WATCH)).canceled, false);
  assert.equal(await stranger.outcome("snapshot"), NO_USER);
  assert.equal(await stranger.with(root.metadata).outcome("snapshot"), "ok");
});

test("a voter that has never stored a user serves serializable reads and backups without a majority", async (t) => {
  const { cluster, replica } = await run(t, { size: 3, limits: { drainMs: 0 } });
  await replica.propose(put("app/k", "v"));
  const { stranger } = await restartAlone(t, cluster);
  assert.equal((await stranger.call("range", LOCAL)).count, 1);
  assert.equal((await stranger.call("watch", WATCH)).canceled, false);
  assert.equal(await stranger.outcome("snapshot"), "ok");
});
