// Two replicas and a witness: any one of the three can fail, at any time, and no command is lost.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const WITNESS = 3;

function cluster(later = 0, snapshotBytes = 8192) {
  const machine = (id: number) => {
    assert.notEqual(id, WITNESS, "the machine is never opened at the witness");
    return jsonMachine({
      initial: { total: 0 },
      apply(state, add: number) {
        state.total += add;
        return state.total;
      },
      query: (state, _query: null) => state.total,
    });
  };
  return new MemoryCluster({
    replicas: 3,
    later,
    machine,
    witness: WITNESS,
    segmentBytes: 4096,
    tailBytes: 16_384,
    snapshotBytes,
  });
}

type Cluster = ReturnType<typeof cluster>;

async function add(c: Cluster, id: number, times = 1): Promise<number> {
  let total = 0;
  for (let i = 0; i < times; i += 1) total = await c.clock.settle(c.replica(id).propose(1));
  return total;
}

async function wait(c: Cluster, ms: number): Promise<void> {
  const end = c.clock.now() + ms;
  await c.clock.until(() => c.clock.now() >= end);
}

function logBytes(c: Cluster): number {
  return c.replica(WITNESS).status().logBytes;
}

test("while both replicas answer, the witness gets nothing, and it never serves", async () => {
  const c = cluster();
  await c.startAll();
  const before = logBytes(c);
  await add(c, 1, 300);
  await wait(c, 5000);
  assert.equal(logBytes(c), before);
  const witness = c.replica(WITNESS);
  assert.equal(witness.status().isServing, false);
  await assert.rejects(c.clock.settle(witness.propose(1)), { code: "UNAVAILABLE", message: /is a witness/ });
  await assert.rejects(c.clock.settle(witness.read(null)), { code: "UNAVAILABLE", message: /is a witness/ });
  await c.closeAll();
});

for (const [name, outage] of [
  ["short", 40],
  ["long", 2000],
] as const) {
  test(`W4 gone: after a ${name} outage of one replica, it goes on alone with the witness`, async () => {
    const c = cluster();
    await c.startAll();
    let total = await add(c, 1, 100);
    for (let turn = 0; turn < 3; turn += 1) {
      const [away, other] = turn % 2 === 0 ? [2, 1] : [1, 2];
      c.crash(away);
      for (let left = outage; left > 0; left -= 40) {
        total = await add(c, other, 40);
        await wait(c, 100);
      }
      const { snapshotsInstalled } = c.replica(WITNESS).status().counters;
      assert.equal(snapshotsInstalled! > 0, outage > 100, "a snapshot takes the place of a long log");
      // The other one has every command of the outage, and so has the witness.
      c.crash(other);
      await c.start(away);
      assert.equal(await add(c, away).catch(String), total + 1);
      total += 1;
      await c.start(other);
      c.crash(WITNESS);
      total = await add(c, other, 10);
      await c.start(WITNESS);
      await wait(c, 3000);
    }
    assert.ok(logBytes(c) < 3 * 4096, `the witness has dropped what both have: ${logBytes(c)}`);
    assert.deepEqual(c.faults(WITNESS), []);
    await c.closeAll();
  });
}

test("a restarted witness fetches no snapshot that is older than its log", async () => {
  const c = cluster(0, 1 << 20);
  await c.startAll();
  await add(c, 1);
  await c.clock.settle(c.replica(1).snapshot());
  c.crash(2);
  await add(c, 1, 20);
  await c.start(2);
  await wait(c, 3000);
  // The next leader does not know what replica 2 has, so it cannot tell the witness.
  for (const id of c.ids) c.crash(id);
  for (const id of [1, WITNESS]) await c.start(id);
  const snapshots = () =>
    c.disks
      .get(WITNESS)!
      .names()
      .filter((name) => /^snapshot-\d+$/.test(name));
  while (snapshots().length === 0) {
    await add(c, 1, 20);
    await wait(c, 500);
  }
  assert.ok(Number(snapshots()[0]!.slice("snapshot-".length)) > 21, snapshots().join());
});

test("a lost replica is replaced, and then the other one can fail", async () => {
  const c = cluster(1);
  await c.startAll();
  await add(c, 1, 100);
  c.crash(2);
  await add(c, 1, 1000);
  await c.start(4);
  await c.level([1, 4]);
  await c.clock.settle(c.replica(1).reconciler!.changeMembers([1, WITNESS, 4]));
  await wait(c, 5000);
  assert.ok(logBytes(c) < 3 * 4096, `the witness has dropped what both have: ${logBytes(c)}`);
  // It knows the new member even if nobody can tell it any more.
  c.crash(WITNESS);
  c.crash(1);
  await c.start(WITNESS);
  assert.equal(await add(c, 4), 1101);
  await c.closeAll();
});

/** Replica `by` asks for `id` to be added, and it starts. Resolves when it votes. */
async function join(c: Cluster, by: number, id: number, replaces?: number): Promise<void> {
  await c.clock.settle(c.replica(by).addMember({ address: `memory:${id}`, replaces }));
  await c.start(id);
  await c.clock.until(() => c.replica(by).voters.includes(id));
}

async function untilMembers(c: Cluster, at: number, ids: readonly number[]): Promise<void> {
  await c.clock.until(
    () =>
      String(
        c
          .replica(at)
          .members()
          .map(({ id }) => id),
      ) === String(ids),
  );
}

test("a witness that missed a replacement elects the new member", async () => {
  const c = cluster(1);
  await c.startAll();
  c.crash(WITNESS);
  await join(c, 1, 4, 2);
  await untilMembers(c, 1, [1, WITNESS, 4]);
  c.crash(1);
  await c.start(WITNESS);
  assert.equal(await add(c, 4), 1);
});

test("a dead replica is removed after another one was added", async () => {
  const c = cluster(1);
  await c.startAll();
  c.crash(2);
  await join(c, 1, 4);
  await c.clock.settle(c.replica(1).removeMember(2));
  await untilMembers(c, 4, [1, WITNESS, 4]);
  await c.closeAll();
});

test("of three replicas and a witness, one is replaced while another one is down", async () => {
  const c = cluster(2);
  await c.startAll();
  await join(c, 1, 4);
  c.crash(2);
  await join(c, 1, 5, 4);
  await untilMembers(c, 5, [1, 2, WITNESS, 5]);
});

test("a new leader, which cannot know that an earlier change was settled, removes and replaces members", async () => {
  const c = cluster(3);
  await c.startAll();
  await join(c, 1, 4, 2);
  await untilMembers(c, 1, [1, WITNESS, 4]);
  await c.clock.settle(c.replica(1).addMember({ address: "memory:5", learner: true }));
  await c.start(5);
  c.crash(4);
  c.crash(1);
  await c.start(1);
  await c.clock.settle(c.replica(1).removeMember(5));
  await join(c, 1, 6, 4);
  await untilMembers(c, 6, [1, WITNESS, 6]);
});

test("a change that could not end while a replica is down is refused at once", async () => {
  const c = cluster(1);
  await c.startAll();
  await join(c, 1, 4);
  c.crash(2);
  await add(c, 1);
  const refusal = { code: "MEMBER_NEEDED", message: /no connection to member 2; start / };
  await assert.rejects(c.clock.settle(c.replica(1).removeMember(4)), refusal);
  await c.clock.settle(c.replica(1).removeMember(2));
  c.crash(4);
  await add(c, 1);
  const replaced = c.replica(1).addMember({ address: "memory:5", replaces: WITNESS });
  await assert.rejects(c.clock.settle(replaced), {
    ...refusal,
    message: /no connection to member 4; start /,
  });
  await c.closeAll();
});
