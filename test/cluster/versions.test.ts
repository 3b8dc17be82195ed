// A cluster is upgraded one member after the other. Nothing that an older release would misread is used before all
// members know it, and from then on older releases are refused, with the name of the one to install. A release rolls
// only from the one before it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "../../src/base/crc32.js";
import { PREVIOUS_VERSION, PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import { encodeUtf8 } from "../../src/base/utf8.js";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { readIdentity } from "../../src/library/wal/identity.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const NOW = PROTOCOL_VERSION;
const NEXT = PROTOCOL_VERSION + 1;
const TOO_OLD = /release of Synod is too old for (this|the) cluster.*: install .* or a later one/;

/** `known`: the newest version that each member's program knows. Changing it takes effect at the next start. */
function cluster(known: Map<number, number>, later = 0) {
  const machine = () =>
    jsonMachine({
      initial: { total: 0 },
      apply: (state, add: number) => (state.total += add),
      query: (state, _query: null) => state.total,
    });
  const sizes = { segmentBytes: 4096, tailBytes: 4096 };
  return new MemoryCluster({ replicas: 3, later, machine, knownVersions: known, ...sizes });
}

type Cluster = ReturnType<typeof cluster>;

const add = (c: Cluster, id: number) => c.clock.settle(c.replica(id).propose(1));
const versions = (c: Cluster) => c.ids.map((id) => c.replica(id).roster?.version);
const onDisk = async (c: Cluster, id: number) => (await readIdentity(c.disks.get(id)!, NEXT))!;

async function restart(c: Cluster, id: number): Promise<void> {
  await c.clock.settle(c.replica(id).close());
  await c.start(id);
  await c.clock.settle(c.replica(id).ready());
}

test("the version is raised when the last member is upgraded, and until then each can go back", async () => {
  const known = new Map<number, number>();
  const c = cluster(known);
  await c.startAll();
  for (const [id, version] of [
    [1, NEXT],
    [2, NEXT],
    [2, NOW],
    [3, NEXT],
  ] as const) {
    known.set(id, version);
    await restart(c, id);
    await add(c, id);
    await c.clock.pass(3000);
    assert.deepEqual(versions(c), [NOW, NOW, NOW]);
    assert.equal((await onDisk(c, id)).version, NOW);
  }
  known.set(2, NEXT);
  await restart(c, 2);
  await c.clock.until(() => versions(c).every((version) => version === NEXT));
  await c.clock.pass(100);
  for (const id of c.ids) assert.equal((await onDisk(c, id)).version, NEXT);
  assert.equal(await add(c, 1), 5);

  await c.clock.settle(c.replica(1).close());
  known.set(1, NOW);
  await assert.rejects(c.start(1), TOO_OLD);
  assert.equal(await add(c, 2), 6);
  known.set(1, NEXT);
  await c.start(1);
  assert.equal(await add(c, 1), 7);
  await c.closeAll();
});

test("a member that was added does not delay an upgrade, and is refused if its release is older", async () => {
  const known = new Map<number, number>();
  const c = cluster(known, 1);
  await c.startAll();
  await c.clock.settle(c.replica(1).addMember({ address: "memory:4" }));
  for (const id of c.ids) {
    known.set(id, NEXT);
    await restart(c, id);
  }
  await c.clock.until(() => versions(c).every((version) => version === NEXT));
  await c.start(4);
  await c.clock.pass(2000);
  for (const id of [1, 4]) assert.ok(c.faults(id).some((text) => TOO_OLD.test(text)));
  c.crash(4);
  known.set(4, NEXT);
  await c.start(4);
  await c.clock.until(() => c.replica(1).members()[3]!.isVoter);
  await c.closeAll();
});

test("a member that went back just before the version was raised stops there, and does not start again", async () => {
  const known = new Map([
    [1, NEXT],
    [2, NEXT],
  ]);
  const c = cluster(known);
  await c.startAll();
  await c.clock.until(() => versions(c).every((version) => version === NOW));
  if ((await c.leader()) === 3) await c.clock.settle(c.replica(3).transferLeadership(1));
  const leader = c.replica(await c.leader());
  const { crashed } = c.replica(3);
  await c.clock.settle(leader.reconciler!.saveRoster({ ...leader.roster!, version: NEXT }));
  assert.match((await c.clock.settle(crashed)).message, TOO_OLD);
  await assert.rejects(c.start(3), TOO_OLD);
  assert.equal(await add(c, 1), 1);
  known.set(3, NEXT);
  await c.start(3);
  assert.equal(await add(c, 3), 2);
  await c.closeAll();
});

test("after an upgrade, 0.1.0 can read a data directory until its member has met another one", async () => {
  const known = new Map([1, 2, 3].map((id) => [id, 4]));
  const c = cluster(known);
  await c.startAll();
  await add(c, 1);
  for (const id of c.ids) await c.clock.settle(c.replica(id).close());
  known.clear();
  for (const id of c.ids) {
    const { version: _, release: __, ...rest } = await onDisk(c, id);
    const line = JSON.stringify({ ...rest, format: 1 });
    c.disks.get(id)!.put("identity", encodeUtf8(`${line}\n${crc32(encodeUtf8(line)).toString(16)}\n`));
  }
  await c.start(1);
  await c.clock.pass(5000);
  assert.equal((await onDisk(c, 1)).format, 1);
  assert.equal(await c.clock.settle(c.replica(1).read(null, { local: true })), 1);
  assert.match(c.replica(1).status().alarms.join(), /cannot reach a majority/);
  await c.start(2);
  await c.clock.settle(c.replica(2).ready());
  for (const id of [1, 2])
    assert.deepEqual([(await onDisk(c, id)).format, (await onDisk(c, id)).version], [2, 4]);
  await c.start(3);
  assert.equal(await add(c, 3), 2);
  await c.closeAll();
});

/** A cluster that has run one command with `version`. Its members get this release once they are not in `known`. */
async function usedWith(version: number) {
  const known = new Map([1, 2, 3].map((id) => [id, version]));
  const c = cluster(known, 1);
  await c.startAll();
  await add(c, 1);
  await c.clock.pass(3000);
  return { c, known };
}

const BOTH_WAYS = /first upgrade all replicas to Synod 0\.9\.0, or stop all of them/;
const WAITS = /takes no commands until its upgrade is complete, and waits for replica 3 /;

test("V8 refusal: beside members that are too old, a new one says what to do, and can go back", async () => {
  const old = PREVIOUS_VERSION - 1;
  const { c, known } = await usedWith(old);
  await c.clock.settle(c.replica(1).close());
  known.delete(1);
  await c.start(1);
  await c.clock.pass(5000);
  for (const id of c.ids) assert.match(c.faults(id).join(), BOTH_WAYS);
  assert.deepEqual(c.replica(1).status().connected, []);
  await assert.rejects(add(c, 1), { name: "Unavailable" });
  assert.equal(await add(c, 2), 2);
  known.set(1, old);
  await restart(c, 1);
  assert.equal(await add(c, 1), 3);
  await c.closeAll();
});

const WAYS_OUT: Record<string, (c: Cluster) => Promise<unknown>> = {
  started: (c) => c.start(3),
  removed: (c) => c.clock.settle(c.replica(1).removeMember(3)),
  async replaced(c) {
    await c.clock.settle(c.replica(1).addMember({ address: "memory:4", replaces: 3 }));
    await c.start(4);
  },
};

for (const [name, wayOut] of Object.entries(WAYS_OUT)) {
  test(`V8 gate: an older cluster takes no commands until its missing member is ${name}`, async () => {
    for (let old = 4; old < PREVIOUS_VERSION; old += 1) {
      const { c, known } = await usedWith(old);
      for (const id of c.ids) await c.clock.settle(c.replica(id).close());
      known.clear();
      for (const id of [1, 2]) await c.start(id);
      for (const id of [1, 2]) {
        await assert.rejects(add(c, id), { name: "Unavailable", message: WAITS });
        assert.match(c.replica(id).status().alarms.join(), WAITS);
        await c.clock.settle(c.replica(id).ready());
        assert.equal(c.replica(id).status().waitsForUpgrade, true);
        assert.equal(await c.clock.settle(c.replica(id).read(null)), 1);
        assert.equal((await onDisk(c, id)).version, old);
      }
      await assert.rejects(c.clock.settle(c.replica(1).changePriority(1, 1)), { code: "MEMBER_TOO_OLD" });
      const waiting = c.replica(2).propose(1);
      await wayOut(c);
      assert.equal(await c.clock.settle(waiting), 2);
      assert.equal(c.replica(2).roster?.version, NOW);
      assert.doesNotMatch(c.replica(2).status().alarms.join(), WAITS);
      assert.equal(c.replica(2).status().waitsForUpgrade, undefined);
      await c.closeAll();
    }
  });
}

test("V8 new cluster: it takes commands although a member is lost before the first election", async () => {
  const c = cluster(new Map());
  await Promise.all(c.ids.map((id) => c.start(id)));
  await c.clock.until(() => c.ids.every((id) => c.replica(id).incarnation > 0));
  assert.deepEqual(versions(c), [4, 4, 4]);
  c.crash(3);
  await assert.doesNotReject(add(c, 1));
  await c.closeAll();
});

test("V8: an old cluster that has never run a command also names the member that it has refused", async () => {
  const known = new Map([1, 2, 3].map((id) => [id, 4]));
  const c = cluster(known);
  await c.startAll();
  for (const id of [1, 2]) {
    await c.clock.settle(c.replica(id).close());
    known.delete(id);
    await c.start(id);
  }
  await assert.rejects(add(c, 1), { name: "Unavailable", message: WAITS });
  known.delete(3);
  await restart(c, 3);
  assert.equal(await add(c, 1), 1);
  await c.closeAll();
});
