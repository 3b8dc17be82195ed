// Questions to the leader arrive wherever commands do: through another replica (E5), and over a new connection.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const WITNESS = 3;

async function started(options: { witness?: number } = {}) {
  const machine = () =>
    jsonMachine({ initial: {}, apply: (_state, _command: null) => null, query: () => null });
  const c = new MemoryCluster({ replicas: 3, machine, ...options });
  await c.startAll();
  await c.clock.pass(2000);
  return { c, leader: await c.leader(), far: await c.follower() };
}

test("a replica without a link to the leader gets its answers, and changes the members", async () => {
  const { c, leader, far } = await started();
  for (const id of c.ids) c.replica(id).answerQuestions(async (question) => Uint8Array.of(id, ...question));
  c.network.cut(leader, far);
  await c.clock.pass(4000);
  const answer = await c.clock.settle(c.replica(far).askLeader(Uint8Array.of(7, 8)));
  assert.deepEqual([...answer], [leader, 7, 8]);
  const { id } = await c.clock.settle(c.replica(far).addMember({ address: "memory:4" }));
  await c.clock.settle(c.replica(far).removeMember(id));
  assert.equal(await c.leader(), leader);
  await c.closeAll();
});

test("a witness without a link to the leader still hears what all others have (W3)", async () => {
  const { c, leader } = await started({ witness: WITNESS });
  c.network.cut(leader, WITNESS);
  await c.clock.pass(4000);
  const { id } = await c.clock.settle(c.replica(leader).addMember({ address: "memory:4", learner: true }));
  await c.clock.until(() => c.replica(WITNESS).roster!.members.some((member) => member.id === id));
  assert.equal(await c.leader(), leader);
  await c.closeAll();
});

test("a question does not wait for its timeout when a connection on its way is replaced", async () => {
  for (const isRelayed of [false, true]) {
    const { c, leader, far } = await started();
    const last = isRelayed ? c.ids.find((id) => id !== leader && id !== far)! : far;
    if (isRelayed) c.network.cut(leader, far);
    await c.clock.pass(4000);
    c.replica(leader).answerQuestions(() => {
      c.network.blink(leader, last);
      return Promise.resolve(Uint8Array.of(1));
    });
    await assert.rejects(c.clock.settle(c.replica(far).askLeader(Uint8Array.of(0))), {
      code: "UNAVAILABLE",
      message: isRelayed ? /has no answer/ : /interrupted/,
    });
    await c.closeAll();
  }
});
