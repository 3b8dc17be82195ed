// Leader leases, priorities and reads with a maximum age, on whole replicas.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import type { LeaderLease } from "../../src/library/replica/members/leader-settings.js";
import type { LeaderOptions } from "../../src/paxos/cluster/roster.js";
import type { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { MemoryCluster, type MemoryClusterOptions } from "../support/memory-cluster.js";

const LEASE = { ms: 2000, drift: 0.1 };

class Counters extends MemoryCluster<number, number, null, number> {
  readonly given: Map<number, LeaderOptions>;

  constructor(options: Partial<MemoryClusterOptions<number, number, null, number>> = {}) {
    const machine = () =>
      jsonMachine({
        initial: { total: 0 },
        apply(state, add: number) {
          state.total += add;
          return state.total;
        },
        query: (state, _query: null) => state.total,
      });
    const leaderOptions = new Map<number, LeaderOptions>();
    super({ replicas: 3, machine, leaderOptions, ...options });
    this.given = leaderOptions;
  }

  async pass(ms: number): Promise<void> {
    const end = this.clock.now() + ms;
    await this.clock.settle(new Promise<void>((resolve) => void this.replica(1).clock.at(end, resolve)));
  }

  isolate(id: number): void {
    for (const other of this.ids) if (other !== id) this.network.cut(id, other);
  }

  /** Waits until a leader has its lease, and returns it. */
  async holder(): Promise<number> {
    const leader = await this.leader();
    await this.clock.until(() => this.replica(leader).status().leaderLease?.isHeld === true);
    return leader;
  }

  async restart(id: number): Promise<void> {
    await this.clock.settle(this.replica(id).close());
    await this.start(id);
  }

  /** How long `call` takes. */
  async time(call: Promise<unknown>): Promise<number> {
    const begun = this.clock.now();
    await this.clock.settle(call);
    return this.clock.now() - begun;
  }
}

async function started(options: readonly LeaderOptions[], more = {}): Promise<Counters> {
  const c = new Counters(more);
  for (const [i, given] of options.entries()) c.given.set(i + 1, given);
  await c.startAll();
  return c;
}

test("a leader with a lease reads without the others, and after a power failure of all they wait for it", async () => {
  const c = await started([{ lease: LEASE }], { witness: 3 });
  const leader = await c.holder();
  await c.clock.settle(c.replica(leader).propose(1));
  await c.pass(200);
  c.isolate(leader);
  assert.equal(await c.clock.settle(c.replica(leader).read(null)), 1);
  for (const id of c.ids) c.crash(id);
  for (const id of [3 - leader, 3]) await c.start(id);
  assert.ok((await c.time(c.replica(3 - leader).propose(1))) >= LEASE.ms);
  await c.closeAll();
});

test("an orderly stop of the leader does not wait for its lease", async () => {
  const c = await started([{ lease: LEASE }]);
  for (let i = 0; i < 3; i += 1) {
    const leader = await c.holder();
    await c.pass(200);
    const ms = await c.time(
      c
        .replica(leader)
        .close()
        .then(() => c.replica((leader % 3) + 1).propose(1)),
    );
    assert.ok(ms < 100, `${ms} ms`);
    await c.start(leader);
  }
  await c.closeAll();
});

test("the last change counts: a call, or a start with other options, but not one with the same", async () => {
  const c = await started([{ lease: LEASE, priority: 5 }]);
  const settings = async () => {
    await c.pass(2500);
    return [c.replica(2).status().leaderLease?.ms, c.replica(2).members()[0]!.priority];
  };
  assert.deepEqual(await settings(), [2000, 5]);
  await c.clock.settle(c.replica(3).changeLeaderLease({ ms: 300 }));
  await c.clock.settle(c.replica(3).changePriority(1, 7));
  for (const id of [1, 3]) await c.restart(id);
  assert.deepEqual(await settings(), [300, 7]);
  c.given.set(1, { lease: LEASE, priority: 6 });
  await c.restart(1);
  assert.deepEqual(await settings(), [300, 6]);
  c.given.delete(1);
  await c.restart(1);
  assert.deepEqual(await settings(), [undefined, undefined]);
  await c.closeAll();
});

test("a follower shows a change as soon as its call resolves, and a new length keeps the drift", async () => {
  const c = await started([]);
  const replica = c.replica(await c.follower());
  const lease = (given: LeaderLease) =>
    replica.changeLeaderLease(given).then(() => replica.status().leaderLease);
  assert.deepEqual(await c.clock.settle(lease({ ms: 800, drift: 0.3 })), {
    ms: 800,
    drift: 0.3,
    isHeld: false,
  });
  assert.deepEqual(await c.clock.settle(lease({ ms: 900 })), { ms: 900, drift: 0.3, isHeld: false });
  assert.equal(
    await c.clock.settle(replica.changePriority(1, 4).then(() => replica.members()[0]!.priority)),
    4,
  );
  assert.equal(await c.clock.settle(lease({ ms: 0 })), undefined);
  await c.closeAll();
});

test("a new length keeps the drift also if the caller has not heard of it yet", async () => {
  const c = await started([]);
  const leader = await c.leader();
  const follower = await c.follower();
  await c.pass(2000);
  c.network.wire(leader, follower).delay = 200;
  await c.clock.settle(c.replica(leader).changeLeaderLease({ ms: 800, drift: 0.3 }));
  await c.clock.settle(c.replica(follower).changeLeaderLease({ ms: 900 }));
  assert.deepEqual(c.replica(leader).roster?.lease, { ms: 900, drift: 0.3 });
  await c.closeAll();
});

test("bad values are refused", async () => {
  const c = await started([]);
  const replica = c.replica(1);
  await assert.rejects(replica.changeLeaderLease({ ms: 5 }), /from 100 to 10000, or 0 for no lease, not 5/);
  await assert.rejects(replica.changeLeaderLease({ ms: 500, drift: 10 }), /such as 0.1 for 10 %, not 10/);
  await assert.rejects(replica.changeLeaderLease(500 as never), /an object such as/);
  await assert.rejects(replica.changePriority(1, -1), /from 0 to 1000, not -1/);
  await assert.rejects(c.clock.settle(replica.changePriority(9, 1)), { code: "MEMBER_NOT_FOUND" });
  await assert.rejects(replica.read(null, { maxAgeMs: Number.NaN }), /0 or more, not NaN/);
  await assert.rejects(replica.read(null, { maxAgeMs: 1, local: true }), /either local or maxAgeMs/);
  await c.closeAll();
});

test("leadership moves straight to the highest priority, and no command fails", async () => {
  const c = await started([{ lease: LEASE }]);
  const first = await c.leader();
  const [second, best] = c.ids.filter((id) => id !== first) as [number, number];
  const leaders: number[] = [];
  c.replica(first).on("leader", ({ leader }) => leader !== 0 && leaders.push(leader));
  await c.clock.settle(c.replica(first).changePriority(second, 1));
  await c.clock.settle(c.replica(first).changePriority(best, 2));
  for (let i = 1; i <= 200; i += 1) {
    assert.equal(await c.clock.settle(c.replica((i % 3) + 1).propose(1)), i);
    await c.pass(50);
  }
  assert.deepEqual(
    leaders.filter((id) => id !== first),
    [best],
  );
  await c.closeAll();
});

for (const by of ["request", "priority"]) {
  test(`a handover by ${by} waits for a member that is still bound to an earlier leader, and holds up no command`, async () => {
    const c = await started([{ lease: { ms: 5000, drift: 0.1 } }]);
    const first = await c.holder();
    const [second, bound] = c.ids.filter((id) => id !== first) as [number, number];
    await c.pass(200);
    c.crash(bound);
    await c.clock.settle(c.replica(first).transferLeadership(second));
    await c.start(bound);
    const moved =
      by === "request"
        ? c.replica(second).transferLeadership(bound)
        : c.replica(second).changePriority(bound, 1);
    for (let i = 0; i < 150; i += 1) {
      const ms = await c.time(c.replica(first).propose(1));
      assert.ok(ms < 100, `${ms} ms`);
      await c.pass(50);
    }
    await moved;
    assert.equal(await c.leader(), bound);
    await c.closeAll();
  });
}

test("a handover to a member that grants no lease fails, and the leader stays", async () => {
  const c = await started([{ lease: LEASE }]);
  const leader = await c.holder();
  const down = await c.follower();
  const next = 6 - leader - down;
  c.crash(down);
  await c.clock.settle(c.replica(leader).transferLeadership(next));
  const { ballot } = c.replica(next).status();
  await assert.rejects(c.clock.settle(c.replica(next).transferLeadership(down)), /cannot take over yet/);
  assert.equal(c.replica(next).leadingBallot, ballot);
  await c.closeAll();
});

/** Returns the leader, and a member that has just started and is bound to an earlier one. Leases are off by now. */
async function boundAfterLeases(c: Counters): Promise<{ leader: number; bound: number }> {
  const first = await c.holder();
  const [leader, bound] = c.ids.filter((id) => id !== first) as [number, number];
  await c.pass(200);
  c.crash(bound);
  await c.clock.settle(c.replica(first).transferLeadership(leader));
  await c.clock.settle(c.replica(leader).changeLeaderLease({ ms: 0 }));
  await c.start(bound);
  await c.pass(300);
  return { leader, bound };
}

test("with leases just turned off, a handover waits for a bound member too, and holds up no command", async () => {
  const c = await started([{ lease: LEASE }]);
  const { leader, bound } = await boundAfterLeases(c);
  const moved = c.replica(leader).transferLeadership(bound);
  for (let i = 0; i < 60; i += 1) {
    const ms = await c.time(c.replica(leader).propose(1));
    assert.ok(ms < 100, `${ms} ms`);
    await c.pass(50);
  }
  await moved;
  assert.equal(await c.leader(), bound);
  await c.closeAll();
});

test("a handover that cannot wait for a bound member says so, and the leader stays", async () => {
  const c = await started([{ lease: { ms: 10_000, drift: 0.1 } }]);
  const { leader, bound } = await boundAfterLeases(c);
  const { ballot } = c.replica(leader).status();
  const moved = c.replica(leader).transferLeadership(bound);
  await assert.rejects(c.clock.settle(moved), /waits for an earlier leader's lease/);
  assert.equal(c.replica(leader).leadingBallot, ballot);
  await c.closeAll();
});

test("a bound member says that it cannot vote, for as long as that is so", async () => {
  const c = await started([{ lease: LEASE }]);
  const { bound } = await boundAfterLeases(c);
  const waiting = () => c.ids.filter((id) => c.replica(id).status().waitsToVote);
  assert.deepEqual(waiting(), [bound]);
  await c.pass(LEASE.ms);
  assert.deepEqual(waiting(), []);
  await c.closeAll();
});

test("R7 set back: a sleep ends the lease also after the time of day was set back", async () => {
  const c = await started([{ lease: LEASE }]);
  const leader = await c.holder();
  const life = c.replica(leader).clock as ProcessLife;
  const isHeld = () => c.replica(leader).status().leaderLease?.isHeld;
  c.isolate(leader);
  life.wallAhead -= 60_000;
  await c.pass(100);
  assert.equal(isHeld(), true);
  life.wallAhead += 5000;
  await c.pass(100);
  assert.equal(isHeld(), false);
  await c.closeAll();
});

test("leadership does not move to a witness, or to a member that reaches only the leader", async () => {
  const c = await started([], { replicas: 5, witness: 5 });
  const leader = await c.leader();
  const far = (leader % 4) + 1;
  for (const id of c.ids) if (id !== leader && id !== far) c.network.cut(far, id);
  await c.clock.settle(c.replica(leader).changePriority(5, 9));
  await c.clock.settle(c.replica(leader).changePriority(far, 5));
  const { ballot } = c.replica(leader).status();
  await c.pass(20_000);
  assert.equal(c.replica(leader).leadingBallot, ballot);
  for (const id of c.ids) if (id !== far) c.network.heal(far, id);
  await c.clock.until(() => c.replica(far).leadingBallot !== 0);
  await c.closeAll();
});

test("a member that crashes every 15 seconds soon gets the leadership no more, until it is steady", async () => {
  const c = await started([{}, {}, { priority: 1 }]);
  const led: boolean[] = [];
  for (let i = 0; i < 6; i += 1) {
    await c.pass(15_000);
    led.push(c.replica(3).leadingBallot !== 0);
    c.crash(3);
    await c.pass(1000);
    await c.start(3);
  }
  assert.deepEqual(led, [true, true, true, false, false, false]);
  await c.pass(30_000);
  assert.equal(await c.leader(), 3);
  await c.closeAll();
});

test("a leader that an operator has chosen stays for a minute", async () => {
  const c = await started([{ priority: 1 }]);
  await c.pass(5000);
  await c.clock.settle(c.replica(1).transferLeadership(2));
  await c.pass(55_000);
  assert.equal(await c.leader(), 2);
  await c.pass(10_000);
  assert.equal(await c.leader(), 1);
  await c.closeAll();
});

test("a read with maxAgeMs is local while the state is known to be that recent, and linearizable after that", async () => {
  const c = await started([]);
  const leader = await c.leader();
  const follower = await c.follower();
  const read = (maxAgeMs: number) => c.clock.settle(c.replica(follower).read(null, { maxAgeMs }));
  await c.clock.settle(c.replica(leader).propose(1));
  assert.equal(await read(1000), 1);
  c.isolate(follower);
  await c.clock.settle(c.replica(leader).propose(1));
  await c.pass(900);
  assert.equal(await read(1000), 1);
  await c.pass(101);
  await assert.rejects(read(1000), { code: "UNAVAILABLE" });
  await assert.rejects(read(0), { code: "UNAVAILABLE" });
  await c.closeAll();
});

test("frequent reads with maxAgeMs never wait, and the age counts from when the replica asked", async () => {
  const c = await started([]);
  const leader = await c.leader();
  const follower = await c.follower();
  c.network.wire(leader, follower).delay = 100;
  const timeOf = (maxAgeMs: number) => c.time(c.replica(follower).read(null, { maxAgeMs }));
  await timeOf(0);
  assert.ok((await timeOf(90)) >= 100);
  for (let i = 0; i < 40; i += 1) {
    assert.equal(await timeOf(1000), 0);
    await c.pass(100);
  }
  await c.closeAll();
});
