// A new version of the state machine comes into force when every member has it, and not before.
import assert from "node:assert/strict";
import { test } from "node:test";
import { LedCluster } from "../../../test/support/led-cluster.js";

/** The versions that the replicas which run have in force. */
const inForce = (c: LedCluster, ids = c.ids) => ids.map((id) => c.replica(id).control!.inForce());

async function startAll(c: LedCluster): Promise<void> {
  await c.startAll();
  for (const id of c.ids) c.embedded(id);
}

test("members are upgraded one by one: the version is raised after the last one, to what all of them have", async () => {
  const versions = [0, 1, 1, 1];
  const c = new LedCluster(3, (id) => versions[id]!);
  await startAll(c);
  for (const id of c.ids) {
    assert.deepEqual(inForce(c), [1, 1, 1]);
    versions[id] = id === 2 ? 3 : 2;
    await c.clock.settle(c.replica(id).close());
    await c.start(id);
    c.embedded(id);
    if (id !== 3) await c.clock.pass(10_000);
  }
  await c.clock.until(() => inForce(c).every((version) => version === 2));
  await c.clock.pass(10_000);
  assert.deepEqual(inForce(c), [2, 2, 2]);
  for (const id of c.ids) assert.deepEqual(c.faults(id), []);
  await c.closeAll();
});

test("a member that is away delays the new version, even if it had reported it", async () => {
  const versions = [0, 2, 2, 1];
  const c = new LedCluster(3, (id) => versions[id]!);
  await startAll(c);
  await c.clock.pass(5000);
  c.crash(1);
  await c.clock.pass(10_000);
  // The last old program is replaced while another member, which had the new one, is down.
  versions[3] = 2;
  await c.clock.settle(c.replica(3).close());
  await c.start(3);
  c.embedded(3);
  await c.clock.pass(20_000);
  assert.deepEqual(inForce(c, [2, 3]), [1, 1]);
  await c.start(1);
  c.embedded(1);
  await c.clock.until(() => inForce(c).every((version) => version === 2));
  await c.closeAll();
});

test("a member that was added and has never started does not delay the new version", async () => {
  const versions = [0, 1, 1, 1];
  const c = new LedCluster(3, (id) => versions[id]!);
  await startAll(c);
  await c.clock.settle(c.replica(1).addMember({ address: "memory:4" }));
  for (const id of c.ids) {
    versions[id] = 2;
    await c.clock.settle(c.replica(id).close());
    await c.start(id);
    c.embedded(id);
  }
  await c.clock.until(() => inForce(c).every((version) => version === 2));
  await c.closeAll();
});

test("without a new version, the leader is not asked", async () => {
  const c = new LedCluster(3);
  await c.startAll();
  for (const id of c.ids) c.replica(id).askLeader = () => assert.fail("asked");
  for (const id of c.ids) c.embedded(id);
  await c.clock.pass(10_000);
  for (const id of c.ids) assert.deepEqual(c.faults(id), []);
  await c.closeAll();
});
