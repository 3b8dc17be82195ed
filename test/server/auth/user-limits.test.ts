// The limits for each user: whoever reaches one is refused, and others are not.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { bytes, put } from "../../../src/server/kv/requests/requests-for-tests.js";
import { MEMBER } from "../../../src/server/kv/state/accounts.js";
import type { LimitName } from "../../../src/server/kv/state/cluster-limits.js";
import { PATIENT_THREE, type RunOptions } from "../../support/member-cluster.js";
import { countCalls } from "../../support/replica-mocks.js";
import { until } from "../../support/until.js";
import { addUser, permission, secured, strangerAt, type TestUser } from "../../support/users.js";

const key = bytes("app/a");

async function limited(t: TestContext, options?: RunOptions) {
  const running = await secured(t, options);
  await addUser(running.root, "other", permission("READWRITE", "app/", "app0"));
  const limit = (name: LimitName, value: number) =>
    running.replica.propose({ kind: "limits", change: { kind: "override", name, value }, caller: MEMBER });
  return { ...running, limit, other: await running.stranger.logIn("other") };
}

test("watches count on all streams of a user, also those from before the limit, until they end", async (t) => {
  const { app, other, root, limit } = await limited(t);
  const watch = async (user: TestUser) => {
    const call = user.open("watch", { createRequest: { key } });
    return { ...call, reason: (await call.next()).cancelReason };
  };
  const first = await watch(app);
  const second = await watch(app);
  await limit("max-watches-per-user", 2);
  assert.match((await watch(app)).reason, /ResourceExhausted desc = etcdserver: user has too many watches/);
  for (const user of [other, root, root, root]) assert.equal((await watch(user)).reason, "");
  first.send({ cancelRequest: { watchId: 0n } });
  await first.next();
  assert.equal((await watch(app)).reason, "");
  second.cancel();
  await until(async () => (await watch(app)).reason === "");
  assert.notEqual((await watch(app)).reason, "");
  await root.call("userRevokeRole", { name: "app", role: "app" });
  await root.call("userGrantRole", { user: "app", role: "app" });
  assert.deepEqual([(await watch(app)).reason, (await watch(app)).reason], ["", ""]);
});

test("calls and open streams of a user count until they end", async (t) => {
  const { app, other, root, limit, replica, cluster } = await limited(t, PATIENT_THREE);
  await limit("max-requests-per-user", 2);
  const stream = app.open("leaseKeepAlive", { ID: 1n });
  await stream.next();
  const calls = countCalls(t, replica);
  const resume = cluster.pauseOthers();
  const held = [app, other, root, root, root].map((user) => user.outcome("put", { key }));
  await until(() => calls.waiting === held.length);
  for (const name of ["range", "leaseKeepAlive", "rangeStream"] as const)
    assert.equal(await app.outcome(name, {}), "etcdserver: too many requests");
  resume();
  assert.deepEqual(new Set(await Promise.all(held)), new Set(["ok"]));
  await limit("max-requests-per-user", 1);
  assert.notEqual(await app.outcome("put", { key }), "ok");
  stream.cancel();
  await until(async () => (await app.outcome("put", { key })) === "ok");
  for (let i = 0; i < 2; i += 1) assert.match(await app.outcome("put", {}), /key is not provided/);
});

test("the leases that a user was granted count until they end, also after a snapshot", async (t) => {
  const running = await limited(t, { size: 3 });
  const { cluster, replica, limit } = running;
  const { machine } = cluster.member("c");
  await cluster.kill(machine);
  const grant = (user: TestUser, ID = 0n) => user.outcome("leaseGrant", { ID, TTL: 600 });
  await grant(running.app, 1n);
  await limit("max-leases-per-user", 2);
  assert.equal(await grant(running.app), "ok");
  // The others drop the log that c has missed.
  for (let i = 0; i < 20; i += 1) {
    await replica.propose(put("filler", "x".repeat(50_000)));
    await cluster.time.skip(1000);
  }
  const { port, replica: restarted } = await cluster.start(machine);
  await cluster.time.skipUntil(() => restarted.status().counters.snapshotsInstalled === 1);
  const stranger = await strangerAt(t, port);
  const app = stranger.with(running.app.metadata);
  const other = stranger.with(running.other.metadata);
  const root = stranger.with(running.root.metadata);
  assert.match(await grant(app), /^etcdserver: user has too many leases/);
  assert.match(await app.outcome("lock", { name: key }), /too many leases/);
  for (const user of [other, root, root, root]) assert.equal(await grant(user), "ok");
  await root.call("leaseRevoke", { ID: 1n });
  assert.equal(await grant(app), "ok");
  assert.notEqual(await grant(app), "ok");
});
