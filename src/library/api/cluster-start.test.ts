// The first state belongs to the cluster, migrations run once and everywhere, and `ready` means that a replica has
// caught up.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryCluster, type MemoryClusterOptions } from "../../../test/support/memory-cluster.js";
import { jsonMachine } from "../machine/json-machine.js";
import type { StateMachine } from "../machine/machine.js";

type Machine = StateMachine<unknown, unknown, unknown, unknown>;
type Shop = { orders?: number; sold?: number[]; coupons?: string[] };

function shop(initial: Shop, more: object = {}): () => Machine {
  const order = (state: Shop) => (state.sold ? state.sold.push(1) : ++state.orders!);
  const all = (state: Shop, _: unknown, { version }: { version: number }) => ({ ...state, version });
  return () => jsonMachine({ initial, commands: { order }, queries: { all }, ...more }) as Machine;
}

function toList(state: Shop): void {
  state.sold = Array(state.orders!).fill(1);
  delete state.orders;
}

const ONE = shop({ orders: 0 });
const TEN = shop({ orders: 10 });
const TWO = shop({ sold: [] }, { migrations: { 2: toList } });

class Shops extends MemoryCluster<unknown, unknown, unknown, unknown> {
  readonly programs: (() => Machine)[];
  recordsFirstState = true;

  constructor(
    program: () => Machine,
    options: Partial<MemoryClusterOptions<never, never, never, never>> = {},
  ) {
    const programs = Array(5).fill(program);
    super({ replicas: 3, ...options, machine: (id) => programs[id]() });
    this.programs = programs;
  }

  override async start(id: number) {
    const replica = await super.start(id);
    if (this.recordsFirstState) this.embedded(id);
    return replica;
  }

  async roll(program: () => Machine): Promise<void> {
    for (const id of this.ids) {
      this.programs[id] = program;
      await this.clock.settle(this.replica(id).close());
      await this.start(id);
      await this.clock.settle(this.embedded(id).ready());
    }
    await this.clock.pass(3000);
  }

  order(id = 1) {
    return this.clock.settle(this.embedded(id).propose("order"));
  }

  async assertState(expected: object, ids = this.ids): Promise<void> {
    for (const id of ids) assert.deepEqual(await this.clock.settle(this.embedded(id).read("all")), expected);
  }

  faultsWith(pattern: RegExp): string[] {
    return this.ids.flatMap((id) => this.faults(id)).filter((text) => pattern.test(text));
  }
}

test("a migration runs once everywhere: from a snapshot, in a replay, and on a new member", async () => {
  const c = new Shops(ONE, { later: 1 });
  await c.startAll();
  await c.order();
  await c.clock.settle(c.replica(1).snapshot());
  await c.order();
  await c.roll(TWO);
  await c.order();
  await c.roll(TWO);
  await c.clock.settle(c.replica(1).addMember({ address: "memory:4" }));
  c.programs[4] = TWO;
  await c.start(4);
  await c.clock.settle(c.embedded(4).ready());
  await c.assertState({ sold: [1, 1, 1], version: 2 }, [1, 2, 3, 4]);
  assert.deepEqual(c.faultsWith(/initial|migration/), []);
  await c.closeAll();
});

test("a witness does not hold a new version back", async () => {
  const c = new Shops(ONE, { witness: 3 });
  await c.startAll();
  await c.order();
  await c.roll(TWO);
  await c.assertState({ sold: [1], version: 2 }, [1, 2]);
  await c.closeAll();
});

test("a new cluster starts at the newest version, also for commands that come before it has formed", async () => {
  const c = new Shops(TWO);
  await c.start(1);
  const early = [1, 2, 3].map(() => c.embedded(1).propose("order"));
  const watched = c.embedded(1).watch("all").next();
  const local = c.embedded(1).read("all", { local: true });
  for (const id of [2, 3]) await c.start(id);
  for (const state of [(await c.clock.settle(watched)).value, await c.clock.settle(local)])
    assert.equal((state as { version: number }).version, 2);
  assert.deepEqual(await c.clock.settle(Promise.all(early)), [1, 2, 3]);
  await c.clock.pass(3000);
  await c.assertState({ sold: [1, 1, 1], version: 2 });
  await c.closeAll();
});

test("a changed initial has no effect, and is reported at every start until there is a migration", async () => {
  const c = new Shops(ONE);
  await c.startAll();
  await c.order();
  await c.clock.settle(c.replica(1).snapshot());
  const initial = { orders: 7, coupons: [] };
  const add = (state: Shop) => void Object.assign(state, { coupons: [] });
  // The second program has the migration too late: its version is in force already.
  for (const more of [{ version: 2 }, { migrations: { 2: add } }]) {
    await c.roll(shop(initial, more));
    await c.assertState({ orders: 1, version: 2 });
    assert.equal(c.faultsWith(/^initial differs from the cluster's at \.orders, \.coupons, /).length, 3);
  }
  await c.roll(shop(initial, { migrations: { 3: add } }));
  await c.assertState({ orders: 1, coupons: [], version: 3 });
  assert.deepEqual(c.faultsWith(/initial/), []);
  await c.roll(shop({ orders: 7, coupons: ["new"] }, { migrations: { 3: add } }));
  assert.equal(c.faultsWith(/^initial differs from the cluster's at \.coupons, /).length, 3);
  await c.closeAll();
});

test("a migration that throws leaves the old version in force, until a corrected program runs", async () => {
  const c = new Shops(ONE);
  await c.startAll();
  await c.order();
  const half = (state: Shop) => {
    toList(state);
    throw new Error("a typo");
  };
  await c.roll(shop({ sold: [] }, { migrations: { 2: half } }));
  await c.assertState({ orders: 1, version: 1 });
  assert.equal(c.faultsWith(/migration 2 has failed \(a typo\)/).length, 1);
  await c.roll(TWO);
  await c.assertState({ sold: [1], version: 2 });
  await c.closeAll();
});

test("a migration that returns a new state is refused, but not one that returns a part of its own", async () => {
  const c = new Shops(ONE);
  await c.startAll();
  await c.roll(shop({ sold: [] }, { migrations: { 2: (state: Shop) => ({ ...state, sold: [] }) } }));
  await c.assertState({ orders: 0, version: 1 });
  assert.equal(c.faultsWith(/migration 2 has failed \(it has returned a new state/).length, 1);
  const migrations = {
    2: (state: { sold: object }) => (state.sold = {}),
    3: (state: Shop) => Object.assign(state, { sold: [] }),
  };
  await c.roll(shop({ orders: 0, sold: [] }, { migrations }));
  await c.assertState({ orders: 0, sold: [], version: 3 });
  await c.closeAll();
});

test("a version waits until all replicas have the same migration", async () => {
  const c = new Shops(ONE);
  await c.startAll();
  await c.order();
  const wrong = (state: Shop) => void Object.assign(state, { sold: [] });
  await c.roll(() => shop({ sold: [] }, { migrations: { 2: c.programs[2] === ONE ? wrong : toList } })());
  await c.assertState({ orders: 1, version: 1 });
  assert.equal(c.faultsWith(/migration 2 differs between replicas 1 and 2: run the same program/).length, 1);
  await c.roll(TWO);
  await c.assertState({ sold: [1], version: 2 });
  await c.closeAll();
});

test("a program without a migration that its log names stops", async () => {
  const c = new Shops(ONE);
  await c.startAll();
  await c.order();
  await c.roll(TWO);
  // Without its snapshots, it replays the whole log.
  c.crash(1, false);
  const disk = c.disks.get(1)!;
  for (const name of disk.names()) if (name.startsWith("snapshot-")) await disk.remove(name);
  c.programs[1] = shop({ sold: [] }, { version: 2 });
  await assert.rejects(c.start(1), {
    name: "MachineMismatch",
    message: /the log needs migration 2: put it back/,
  });
  await c.closeAll();
});

/** A cluster whose members ran 0.2.0 for 40 orders, and get this release at their next start. */
async function usedWithOldRelease(): Promise<Shops> {
  const known = new Map([1, 2, 3].map((id) => [id, 4]));
  const c = new Shops(TEN, { knownVersions: known, later: 1, digestInterval: 8 });
  c.recordsFirstState = false;
  await c.startAll();
  for (let i = 0; i < 40; i += 1) await c.clock.settle(c.replica(1).propose("order"));
  await c.clock.pass(3000);
  c.recordsFirstState = true;
  assert.equal(c.replica(1).control!.first!.isKnown(), false);
  known.clear();
  return c;
}

test("a cluster of 0.2.0 records its first state with the upgrade, and no member needs its old log again", async () => {
  const c = await usedWithOldRelease();
  for (const id of c.ids) await c.clock.settle(c.replica(id).close());
  await c.startAll();
  await c.clock.pass(3000);
  await c.roll(TWO);
  for (const id of c.ids) assert.equal(c.replica(id).control!.first!.isFromProgram(), false);
  assert.deepEqual(c.faultsWith(/differ|migration/), []);
  await c.clock.settle(c.replica(1).addMember({ address: "memory:4" }));
  c.programs[4] = TWO;
  await c.start(4);
  await c.clock.settle(c.embedded(4).ready());
  await c.assertState({ sold: Array(50).fill(1), version: 2 }, [1, 2, 3, 4]);
  await c.closeAll();
});

test("a migration that comes together with this release is refused, and nothing is lost", async () => {
  const c = await usedWithOldRelease();
  await c.clock.settle(c.replica(1).snapshot());
  for (const id of c.ids) {
    c.programs[id] = TWO;
    await c.clock.settle(c.replica(id).close());
    await c.start(id);
  }
  await c.clock.pass(3000);
  const advice = /first run the program without them/;
  for (const id of c.ids) assert.match(c.faults(id).join(), advice);
  await assert.rejects(c.order(2), advice);
  await assert.rejects(c.clock.settle(c.embedded(2).read("all", { local: true })), advice);
  for (const id of c.ids) await c.clock.settle(c.replica(id).close());
  c.programs.fill(TEN);
  await c.startAll();
  await c.clock.pass(3000);
  await c.roll(TWO);
  await c.assertState({ sold: Array(50).fill(1), version: 2 });
  await c.closeAll();
});

test("a call waits for the machine, however long that takes to open", async () => {
  const c = new Shops(ONE, { replicas: 1 });
  c.programs[1] = (() => c.clock.pass(20_000).then(ONE)) as never;
  const started = c.start(1);
  assert.equal(await c.order(), 1);
  await started;
  await c.closeAll();
});

test("after ready, a local read has what was acknowledged before the start", async () => {
  const c = new Shops(ONE);
  await c.startAll();
  await c.order();
  c.crash(3);
  for (let i = 0; i < 200; i += 1) await c.order();
  await c.start(3);
  const read = c
    .embedded(3)
    .ready()
    .then(() => c.embedded(3).read("all", { local: true }));
  assert.deepEqual(await c.clock.settle(read), { orders: 201, version: 1 });
  await c.closeAll();
});

test("migrations of another form are refused", () => {
  for (const migrations of [[toList], { 1: toList }, { two: toList }, { 2: "SQL" }, null])
    assert.throws(shop({}, { migrations }), /migrations must be functions by the version/);
  assert.throws(shop({}, { version: 2, migrations: { 3: toList } }), /there is a migration to 3/);
  assert.throws(shop({}, { migrations: { 2: async () => {} } }), /migrations\[2\]/);
});
