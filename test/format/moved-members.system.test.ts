// Members that return at other addresses with their data: the cluster keeps its id and goes on.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { createReplica, jsonMachine } from "../../src/index.js";
import { freePorts } from "../support/free-port.js";
import { scratchFolder } from "../support/scratch-folder.js";

const counter = () =>
  jsonMachine({
    initial: { total: 0 },
    apply(state, amount: number) {
      state.total += amount;
      return state.total;
    },
    query: (state, _query: "total") => state.total,
  });

type Ports = readonly number[];

/** Member `id` of the cluster at `ports`. */
function member(scratch: string, id: number, ports: Ports, more: object = {}) {
  return createReplica({
    id,
    members: Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`])),
    names: { 1: "a", 2: "b", 3: "c" },
    dataDir: join(scratch, `${id}`),
    machine: counter(),
    ...more,
  });
}

/** Adds 1 at each of `replicas`. Returns the total after each, and the replicas' cluster id. */
async function addOneEach(replicas: readonly ReturnType<typeof member>[]) {
  let total = 0;
  for (const replica of replicas) {
    await replica.ready();
    total = await replica.propose(1);
  }
  const ids = new Set(replicas.map((replica) => replica.status().clusterId));
  await Promise.all(replicas.map((replica) => replica.close()));
  assert.equal(ids.size, 1);
  return { total, clusterId: [...ids][0] };
}

test("three members start after all have moved, and after one has moved without the others being told", async () => {
  const scratch = scratchFolder();
  const port = await freePorts([0, 1, 2, 3, 4, 5, 6]);
  const at = (...offsets: number[]) => offsets.map((offset) => port + offset);
  const all = (ports: Ports) => [1, 2, 3].map((id) => member(scratch, id, ports));
  const { clusterId } = await addOneEach(all(at(0, 1, 2)));
  assert.deepEqual(await addOneEach(all(at(3, 4, 5))), { total: 6, clusterId });
  const lone = [
    member(scratch, 1, at(3, 4, 5)),
    member(scratch, 2, at(3, 4, 5)),
    member(scratch, 3, at(3, 4, 6)),
  ];
  assert.deepEqual(await addOneEach(lone), { total: 9, clusterId });
});

test("addresses that were wrong at the first start can be corrected, because no cluster had formed", async () => {
  const scratch = scratchFolder();
  const port = await freePorts([0, 1, 2]);
  const wrong = member(scratch, 1, [port, port + 9, port + 2]);
  await wrong.started();
  await wrong.close();
  const right = [port, port + 1, port + 2];
  const { total } = await addOneEach([1, 2, 3].map((id) => member(scratch, id, right)));
  assert.equal(total, 3);
});

test("the directory of a member of another cluster is recognized by the members' names", async () => {
  const scratch = scratchFolder();
  const port = await freePorts([0, 1]);
  await addOneEach([member(scratch, 1, [port])]);
  const other = member(scratch, 1, [port + 1], { names: { 1: "z" } });
  await assert.rejects(other.started(), /which has a at .*, not z at .*: correct the members/);
  await other.close();
  const { total } = await addOneEach([member(scratch, 1, [port], { names: { 1: "z" } })]);
  assert.equal(total, 2);
});
