// Members are added, promoted, replaced, moved and removed through any replica, whatever happens to the leader.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemberError, type MemberErrorCode } from "../../src/library/replica/members/member-error.js";
import { MemoryCluster } from "../support/memory-cluster.js";

function cluster(later: number, replicas = 3, names = new Map<number, string>()) {
  const machine = () =>
    jsonMachine({
      initial: { total: 0 },
      apply: (state, add: number) => (state.total += add),
      query: (state, _query: null) => state.total,
    });
  return new MemoryCluster({ replicas, later, names, machine, segmentBytes: 4096, tailBytes: 4096 });
}

type Cluster = ReturnType<typeof cluster>;

const add = (c: Cluster, id: number) => c.clock.settle(c.replica(id).propose(1));

/** The voters as replica `id` knows them. */
function votersAt(c: Cluster, id: number): number[] {
  return c
    .replica(id)
    .members()
    .filter(({ isVoter }) => isVoter)
    .map((member) => member.id);
}

async function untilVoters(c: Cluster, id: number, voters: readonly number[]): Promise<void> {
  await c.clock.until(() => String(votersAt(c, id)) === String(voters));
}

async function refused(
  c: Cluster,
  change: Promise<unknown>,
  code: MemberErrorCode,
  why: RegExp,
): Promise<void> {
  await assert.rejects(c.clock.settle(change), (error) => {
    assert.ok(error instanceof MemberError, String(error));
    assert.equal(error.code, code);
    assert.match(error.message, why);
    return true;
  });
}

test("a new member gets the data, and then a vote by itself", async () => {
  const c = cluster(1);
  await c.startAll();
  for (let i = 0; i < 100; i += 1) await add(c, 1);
  const follower = await c.follower();
  const member = await c.clock.settle(c.replica(follower).addMember({ address: "memory:4", name: "d" }));
  assert.deepEqual(member, {
    id: 4,
    name: "d",
    address: "memory:4",
    peerUrls: [],
    clientUrls: [],
    isVoter: false,
    goal: "voter",
    hasStarted: false,
  });
  await c.clock.pass(2000);
  assert.deepEqual(votersAt(c, follower), [1, 2, 3]);
  await c.start(4);
  await untilVoters(c, follower, [1, 2, 3, 4]);
  c.crash(1);
  assert.equal(await add(c, 4), 101);
  await c.closeAll();
});

test("a second member with the same name is refused, unless it replaces the first", async () => {
  const c = cluster(0);
  await c.startAll();
  const asked = c.replica(await c.follower());
  const { id } = await c.clock.settle(asked.addMember({ address: "memory:4", name: "d" }));
  const second = { address: "memory:5", name: "d" };
  await refused(c, asked.addMember(second), "MEMBER_EXISTS", /at memory:4 has the name "d"/);
  await refused(c, asked.addMember({ ...second, replaces: 3 }), "MEMBER_EXISTS", /the name "d"/);
  assert.equal((await c.clock.settle(asked.addMember({ ...second, replaces: id }))).name, "d");
  await c.closeAll();
});

test("of two members that start under the same name, only the first gets it and a vote", async () => {
  const names = new Map([4, 5].map((id) => [id, "twin"]));
  const c = cluster(2, 3, names);
  await c.startAll();
  for (const id of [4, 5]) await c.clock.settle(c.replica(1).addMember({ address: `memory:${id}` }));
  for (const id of [4, 5]) await c.start(id);
  await c.clock.pass(5000);
  assert.deepEqual(votersAt(c, 1), [1, 2, 3, 4]);
  assert.equal(c.faults(5).filter((text) => /refuses this replica's name: .*"twin"/.test(text)).length, 1);
  c.crash(5);
  names.set(5, "other");
  await c.start(5);
  await untilVoters(c, 1, [1, 2, 3, 4, 5]);
  await c.closeAll();
});

test("a new member's directory never takes the name that it was added under for its own", async () => {
  const names = new Map([[4, "new"]]);
  const c = cluster(2, 3, names);
  await c.startAll();
  await c.clock.settle(c.replica(await c.leader()).addMember({ address: "memory:4", name: "old" }));
  await c.start(4);
  const saved = new Set<string | undefined>();
  for (let ms = 0; ms < 1000; ms += 1) {
    await c.clock.pass(1);
    const identity = new TextDecoder().decode(c.disks.get(4)!.bytesOf("identity"));
    saved.add(/"name":"(old|new)"/.exec(identity)?.[1]);
  }
  saved.delete(undefined);
  assert.deepEqual([...saved], ["new"]);
  await c.closeAll();
});

test("a learner waits until somebody promotes it", async () => {
  const c = cluster(1);
  await c.startAll();
  const asked = c.replica(await c.follower());
  await c.clock.settle(asked.addMember({ address: "memory:4", learner: true }));
  await refused(c, asked.promoteMember(4), "MEMBER_BEHIND", /not connected/);
  await c.start(4);
  await c.clock.pass(3000);
  assert.deepEqual(votersAt(c, 1), [1, 2, 3]);
  await c.clock.settle(asked.promoteMember(4));
  assert.deepEqual(votersAt(c, asked.status().id), [1, 2, 3, 4]);
  await refused(c, asked.promoteMember(4), "MEMBER_NOT_LEARNER", /votes already/);
  await refused(c, asked.promoteMember(7), "MEMBER_NOT_FOUND", /no member 7: its members are 1, 2, 3, 4/);
  await c.closeAll();
});

test("a dead member is replaced in one change, and its id is gone", async () => {
  const c = cluster(1);
  await c.startAll();
  c.crash(3);
  const asked = c.replica(await c.follower());
  const { id } = await c.clock.settle(asked.addMember({ address: "memory:4", replaces: 3 }));
  const changes = new Set<string>();
  asked.waiters.observe(() => void changes.add(String(votersAt(c, asked.status().id))));
  await c.start(id);
  await c.clock.until(() => asked.members().length === 3 && votersAt(c, asked.status().id).includes(4));
  assert.deepEqual([...changes], ["1,2,3", "1,2,4"]);
  assert.deepEqual(
    asked.members().map((member) => member.id),
    [1, 2, 4],
  );
  c.crash(1);
  assert.equal(await add(c, 4), 1);
  await c.closeAll();
});

test("if a replacement never starts and is replaced itself, the first member still loses its vote", async () => {
  const c = cluster(2);
  await c.startAll();
  await c.clock.settle(c.replica(1).addMember({ address: "memory:4", replaces: 3 }));
  await c.clock.settle(c.replica(1).addMember({ address: "memory:4", replaces: 4 }));
  await c.start(5);
  await c.clock.until(() => c.replica(1).members().length === 3);
  assert.deepEqual(votersAt(c, 1), [1, 2, 5]);
});

test("a change that is stuck raises an alarm that says what it waits for", async () => {
  const c = cluster(1);
  await c.startAll();
  const id = await c.leader();
  const leader = c.replica(id);
  await c.clock.settle(leader.addMember({ address: "memory:4" }));
  await c.clock.pass(25_000);
  assert.deepEqual(leader.status().alarms, []);
  await c.clock.pass(6000);
  assert.match(
    leader.status().alarms.join(),
    /^a change of the members is waiting for replica 4\b.*: start, /,
  );
  assert.deepEqual(c.faults(id), leader.status().alarms);
  await c.start(4);
  await untilVoters(c, id, [1, 2, 3, 4]);
  assert.deepEqual(leader.status().alarms, []);
  await c.closeAll();
});

test("members are removed, the leader too, until one is left", async () => {
  const c = cluster(0);
  await c.startAll();
  for (let left = 2; left > 0; left -= 1) {
    const leader = await c.leader();
    await c.clock.settle(c.replica(leader).removeMember(leader));
    c.crash(leader);
    const next = await c.leader();
    await c.clock.until(() => c.replica(next).members().length === left);
    assert.equal(await add(c, next), 3 - left);
  }
  const last = await c.leader();
  await refused(c, c.replica(last).removeMember(last), "MEMBER_NEEDED", /no other member has a vote/);
  await c.closeAll();
});

test("a member that the others need stays", async () => {
  const c = cluster(0);
  await c.startAll();
  const leader = await c.leader();
  const [dead, other] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
  c.crash(dead);
  await c.clock.pass(1000);
  await refused(c, c.replica(other).removeMember(other), "MEMBER_NEEDED", /no connection to member/);
  await c.clock.settle(c.replica(other).removeMember(dead));
  await c.closeAll();
});

test("whenever the leader dies during a replacement, the next one goes on", async () => {
  for (let step = 0, isOver = false; !isOver; step += 1) {
    const c = cluster(1);
    await c.startAll();
    const [asked, old] = [1, 2, 3].filter((id) => id !== 2) as [number, number];
    await c.clock.settle(c.replica(2).started());
    // The caller's replica does not lead, so it survives.
    if ((await c.leader()) !== 2) await c.clock.settle(c.replica(await c.leader()).transferLeadership(2));
    const steps = new Set<string>();
    c.replica(asked).waiters.observe(() => void steps.add(JSON.stringify(c.replica(asked).members())));
    const added = c.replica(asked).addMember({ address: "memory:4", replaces: old });
    void c.start(4);
    const isDone = () => String(votersAt(c, asked)) === "1,2,4" && c.replica(asked).members().length === 3;
    await c.clock.until(() => steps.size > step || isDone());
    isOver = isDone();
    c.crash(2);
    await c.clock.pass(1000);
    await c.start(2);
    assert.equal((await c.clock.settle(added)).id, 4);
    await c.clock.until(isDone);
    assert.equal(c.replica(asked).roster!.nextId, 5);
    c.crash(old);
    assert.equal(await add(c, 4), 1);
    await c.closeAll();
    assert.ok(step < 20);
  }
});

test("members are told the address to which one has moved, and its own flags at its next start", async () => {
  const c = cluster(0);
  await c.startAll();
  const asked = c.replica(await c.follower());
  const addressAt = (id: number) => c.replica(id).members()[1]!.address;
  await c.clock.settle(asked.updateMember(2, { address: "elsewhere:2" }));
  await c.clock.until(() => [1, 2, 3].every((id) => addressAt(id) === "elsewhere:2"));
  await refused(c, asked.updateMember(3, { address: "elsewhere:2" }), "MEMBER_EXISTS", /member 2 has/);
  await refused(c, asked.addMember({ address: "memory:1" }), "MEMBER_EXISTS", /member 1 has/);
  await c.clock.pass(3000);
  assert.equal(addressAt(1), "elsewhere:2");
  c.crash(2);
  await c.start(2);
  await c.clock.until(() => [1, 2, 3].every((id) => addressAt(id) === "memory:2"));
  await c.closeAll();
});

test("nothing is written while nobody changes anything", async () => {
  const c = cluster(0);
  await c.startAll();
  await c.clock.pass(5000);
  const { chosenUpTo } = c.replica(1).status();
  assert.equal(c.replica(1).roster!.members[0]!.address, undefined);
  assert.deepEqual(c.replica(1).members()[0], {
    id: 1,
    name: "",
    address: "memory:1",
    peerUrls: [],
    clientUrls: [],
    isVoter: true,
    goal: "voter",
    hasStarted: true,
  });
  await add(c, 1);
  assert.equal(c.replica(1).status().chosenUpTo, chosenUpTo + 1);
  await c.closeAll();
});

test("a replica that lost its disk before it got its vote is refused under its old id", async () => {
  const c = cluster(1);
  await c.startAll();
  const asked = c.replica(await c.follower());
  await c.clock.settle(asked.addMember({ address: "memory:4", learner: true }));
  await c.start(4);
  await c.clock.until(() => asked.members()[3]!.hasStarted);
  assert.equal(await add(c, 4), 1);
  c.crash(4);
  c.disks.delete(4);
  await c.start(4);
  await c.clock.pass(2000);
  assert.ok(c.faults(1).some((text) => text.includes("replica 4 has another data directory")));
  await refused(c, asked.promoteMember(4), "MEMBER_BEHIND", /not connected/);
  await c.closeAll();
});

test("a member comes back although all others were replaced in the meantime", async () => {
  const c = cluster(2);
  await c.startAll();
  c.crash(3);
  for (const [id, old] of [
    [4, 1],
    [5, 2],
  ] as const) {
    const asked = c.replica(old);
    await c.clock.settle(asked.addMember({ address: `memory:${id}`, replaces: old }));
    await c.start(id);
    await c.clock.until(() => c.replica(id).members().length === 3 && votersAt(c, id).includes(id));
    c.crash(old);
  }
  await c.start(3);
  await c.clock.until(() => String(votersAt(c, 3)) === "3,4,5");
  c.crash(4);
  assert.equal(await add(c, 3), 1);
  await c.closeAll();
});

test("several members can be added at once, and two requests to replace one are one too many", async () => {
  const c = cluster(3);
  await c.startAll();
  const follower = await c.follower();
  const asked = c.replica(follower);
  const added = [4, 5].map((id) => asked.addMember({ address: `memory:${id}` }));
  assert.deepEqual(
    (await Promise.all(added.map((one) => c.clock.settle(one)))).map(({ id }) => id),
    [4, 5],
  );
  const both = [6, 7].map((port) => c.replica(1).addMember({ address: `memory:${port}`, replaces: 2 }));
  const outcomes = await c.clock.settle(Promise.allSettled(both));
  assert.deepEqual(outcomes.map(({ status }) => status).sort(), ["fulfilled", "rejected"]);
  for (const id of [4, 5, 6]) await c.start(id);
  await untilVoters(c, follower === 2 ? 1 : follower, [1, 3, 4, 5, 6]);
  await c.closeAll();
});

test("a call ends when its replica is closed, also if that replica leads", async () => {
  const c = cluster(0, 1);
  await c.startAll();
  await add(c, 1);
  const moved = c.replica(1).updateMember(1, { address: "elsewhere:1" });
  const ended = assert.rejects(moved, { code: "UNAVAILABLE" });
  await c.clock.settle(c.replica(1).close());
  await c.clock.settle(ended);
});

test("a leader that is closed during a change leaves no timer behind", async () => {
  const c = cluster(1, 1);
  await c.startAll();
  await c.clock.settle(c.replica(1).addMember({ address: "memory:2" }));
  const moving = assert.rejects(c.replica(1).updateMember(2, { address: "moved:2" }));
  await c.closeAll();
  await c.clock.settle(moving);
  await c.clock.pass(60_000);
  assert.equal(c.clock.queue.next, Number.POSITIVE_INFINITY);
});
