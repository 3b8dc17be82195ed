// A replica whose log lost its end cannot say what it voted for in free slots (A4). If there are too many of these, no
// replica may lead: the cluster waits, serves nothing, and says why. It goes on by itself if the answer of a missing
// replica is enough.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { ruinEnd } from "../../verify/sim/observer/disk-damage.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const machine = () =>
  jsonMachine({
    initial: { count: 0 },
    apply: (state, { add }: { add: number }) => {
      state.count += add;
      return state.count;
    },
    query: ({ count }, _query: "count") => count,
  });

/** Executes three commands. Then all replicas lose their power, and those in `bad` the last sector of their logs. */
async function endsLostAt(...bad: readonly number[]) {
  const c = new MemoryCluster({ replicas: 3, machine });
  await c.startAll();
  for (let i = 0; i < 3; i += 1) await c.clock.settle(c.replica(1).propose({ add: 1 }));
  await c.level();
  await c.clock.pass(1000);
  for (const id of c.ids) c.crash(id, false);
  for (const id of bad) ruinEnd(c.disks.get(id)!);
  return c;
}

const LEAD = 20_000;

test("if all logs have lost their ends, no replica leads, and all candidates report the first affected slot", async () => {
  const c = await endsLostAt(1, 2, 3);
  for (const id of c.ids) await c.start(id);
  await c.clock.pass(LEAD);
  for (const id of c.ids) {
    const { alarms, role, leader } = c.replica(id).status();
    assert.deepEqual([role, leader], ["follower", 0], `replica ${id}`);
    assert.equal(alarms.length, 1);
    assert.match(
      alarms[0]!,
      /^cannot elect a leader: the end of the log, from slot \d+ on, is damaged on too many replicas; restore the cluster from a backup$/,
    );
    assert.ok(c.faults(id).includes(alarms[0]!));
  }
});

test("if one end is lost and one replica is away, that one is named; when it returns, all goes on without alarms", async () => {
  const c = await endsLostAt(1);
  for (const id of [1, 2]) await c.start(id);
  await c.clock.pass(LEAD);
  for (const id of [1, 2]) {
    const [alarm, ...more] = c.replica(id).status().alarms;
    assert.match(
      alarm!,
      /^cannot elect a leader: the end of the log, from slot \d+ on, is damaged on too many of the running replicas; start replica 3$/,
    );
    assert.deepEqual(more, []);
  }
  await c.start(3);
  assert.equal(await c.clock.settle(c.replica(1).propose({ add: 1 })), 4);
  await c.level();
  for (const id of c.ids) assert.deepEqual(c.replica(id).status().alarms, []);
});
