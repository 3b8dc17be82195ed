// A replica that executes nothing although commands are chosen says so, and a state with many shared objects is no
// reason for that.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

function tasks() {
  return jsonMachine({
    initial: { all: [] as object[] },
    apply: (state, name: string) => state.all.push({ name, needs: state.all.slice(-2) }),
    query: (state, _query: null) => state.all.length,
  });
}

for (const version of [4, PROTOCOL_VERSION]) {
  test(`tasks that point to the two before them do not stop a cluster with protocol version ${version}`, async () => {
    const knownVersions = new Map([1, 2, 3].map((id) => [id, version]));
    const c = new MemoryCluster({ replicas: 3, machine: tasks, digestInterval: 64, knownVersions });
    await c.startAll();
    for (let i = 1; i <= 140; i += 1)
      assert.equal(await c.clock.settle(c.replica(1).propose(`task ${i}`)), i);
    await c.level();
    for (const id of c.ids) assert.deepEqual(c.replica(id).status().alarms, []);
    await c.closeAll();
  });
}

test("a replica whose command does not end has an alarm with the cause, until it does", async () => {
  let isStuck = true;
  const machine = (id: number) => {
    const inner = tasks();
    function* applyInSteps(name: string, slot: number) {
      while (id === 2 && isStuck) yield;
      return inner.apply(name, slot);
    }
    return { ...inner, applyInSteps };
  };
  const c = new MemoryCluster({ replicas: 3, machine });
  await c.startAll();
  const stuck = c.replica(2);
  // Otherwise no virtual time would pass between its steps.
  stuck.clock.soon = (task) => void stuck.clock.at(stuck.clock.now() + 10, task);
  await c.clock.settle(c.replica(1).propose("task"));
  await c.clock.pass(4000);
  assert.deepEqual(stuck.status().alarms, []);
  await c.clock.pass(2000);
  const text = /has executed nothing after slot \d+ for more than 5 seconds, .*: a command has not ended$/;
  assert.match(stuck.status().alarms.join(), text);
  assert.equal(c.faults(2).filter((fault) => text.test(fault)).length, 1);
  assert.deepEqual(c.replica(1).status().alarms, []);
  isStuck = false;
  await c.level();
  assert.deepEqual(stuck.status().alarms, []);
  await c.closeAll();
});
