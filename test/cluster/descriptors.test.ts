// Replicas that cannot open files for lack of descriptors wait with an alarm, and go on without a restart (D7).
import assert from "node:assert/strict";
import { test } from "node:test";
import { ioError } from "../../src/base/io-error.js";
import { NO_DESCRIPTORS } from "../../src/base/no-descriptors.js";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import type { Disk } from "../../src/library/wal/disk.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const TEXT = "x".repeat(1500);
/** So many commands fill several segments, and lead to snapshots. */
const MANY = 60;

const lack = (code: string): Error => Object.assign(new Error(`${code}: too many open files`), { code });

function machine() {
  return jsonMachine({
    initial: { count: 0 },
    apply: (state, _text: string) => ++state.count,
    query: (state, _query: "count") => state.count,
  });
}

class ShortCluster extends MemoryCluster<string, number, "count", number> {
  /** What opening a file fails with at each replica. */
  readonly errors: Map<number, Error>;

  constructor(replicas: number) {
    const errors = new Map<number, Error>();
    const view = (id: number, disk: Disk): Disk => {
      const unlessShort = <T>(open: () => Promise<T>): Promise<T> =>
        errors.has(id) ? Promise.reject(errors.get(id)) : open();
      return {
        list: () => unlessShort(() => disk.list()),
        read: (name) => unlessShort(() => disk.read(name)),
        open: (name, create) => unlessShort(() => disk.open(name, create)),
        syncDirectory: () => unlessShort(() => disk.syncDirectory()),
        rename: (from, to) => disk.rename(from, to),
        remove: (name) => disk.remove(name),
      };
    };
    super({ replicas, machine, view, segmentBytes: 1 << 14, tailBytes: 0, snapshotBytes: 1 << 15 });
    this.errors = errors;
  }

  async addMany(id: number): Promise<void> {
    for (let i = 0; i < MANY; i += 1) await this.replica(id).propose(TEXT);
  }

  hasAlarm(id: number): boolean {
    return this.replica(id).status().alarms.includes(NO_DESCRIPTORS);
  }

  count(id: number): Promise<number> {
    return this.clock.settle(this.replica(id).read("count"));
  }
}

for (const code of ["EMFILE", "ENFILE"]) {
  test(`all replicas wait after ${code}, say so once, and lose nothing`, async () => {
    const c = new ShortCluster(3);
    await c.startAll();
    const leader = await c.leader();
    for (const id of c.ids) c.errors.set(id, lack(code));
    const added = c.addMany(leader);
    await c.clock.pass(3000);
    for (const id of c.ids) assert.ok(c.hasAlarm(id));
    c.errors.clear();
    await c.clock.settle(added);
    await c.clock.until(() => c.ids.every((id) => !c.hasAlarm(id)));
    for (const id of c.ids) {
      assert.equal(await c.count(id), MANY);
      assert.equal(c.faults(id).filter((text) => text.includes(NO_DESCRIPTORS)).length, 1);
    }
    await c.closeAll();
  });
}

test("the others go on without a follower that waits, which then catches up", async () => {
  const c = new ShortCluster(3);
  await c.startAll();
  const follower = await c.follower();
  c.errors.set(follower, lack("EMFILE"));
  await c.clock.settle(c.addMany(await c.leader()));
  await c.clock.pass(60_000);
  assert.ok(c.hasAlarm(follower));
  c.errors.clear();
  await c.level();
  assert.equal(await c.count(follower), MANY);
  await c.closeAll();
});

test("a start waits", async () => {
  const c = new ShortCluster(1);
  await c.startAll();
  await c.clock.settle(c.addMany(1));
  c.crash(1);
  c.errors.set(1, lack("EMFILE"));
  c.clock.at(c.clock.now() + 3000, () => c.errors.clear());
  await c.start(1);
  assert.equal(await c.count(1), MANY);
  await c.closeAll();
});

test("a replica that waits can be closed, and keeps what it has acknowledged", async () => {
  const c = new ShortCluster(1);
  await c.startAll();
  c.errors.set(1, lack("EMFILE"));
  const refused = assert.rejects(c.addMany(1));
  await c.clock.pass(1000);
  const before = await c.count(1);
  await c.closeAll();
  await refused;
  assert.equal(c.replica(1).failure, null);
  c.errors.clear();
  await c.start(1);
  assert.ok((await c.count(1)) >= before);
  await c.closeAll();
});

test("any other error of opening a file stops the replica", async () => {
  const c = new ShortCluster(1);
  await c.startAll();
  c.errors.set(1, ioError("open"));
  await assert.rejects(c.clock.settle(c.addMany(1)));
  assert.match(String(c.replica(1).failure), /EIO/);
});
