// A replica with a damaged store answers nothing from it, and rebuilds it from its log and its peers (L5, A5). Without
// peers, it refuses to start if the log does not reach back far enough.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OutcomeUnknown, Unavailable } from "../../src/library/replica/calls/errors.js";
import type { TuningOptions } from "../../src/library/replica/engine/options.js";
import { REPLICA_SIZES } from "../../src/library/replica/sizes.js";
import { DEFAULT_DIGEST_INTERVAL } from "../../src/paxos/cluster/genesis.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryMedium, MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { StoreCorrupt } from "../../src/server/kv/records/record-store.js";
import { compact, put, range, text } from "../../src/server/kv/requests/requests-for-tests.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../../src/server/kv/state/commands.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const VALUE = "x".repeat(4_000);
const KEYS = 30;

class Lab {
  readonly media = new Map<number, MemoryMedium>();
  /** Stores that were set aside. */
  readonly aside: MemoryMedium[] = [];
  readonly machines = new Map<number, KvMachine>();
  readonly differing = new Map<number, TuningOptions>();
  readonly c: MemoryCluster<KvCommand, KvResult, KvQuery, KvAnswer>;

  constructor(replicas: number, tailBytes: number, digestInterval = DEFAULT_DIGEST_INTERVAL) {
    this.c = new MemoryCluster({
      replicas,
      digestInterval,
      machine: async (id) => {
        this.machines.set(id, await this.#open(id));
        return this.machines.get(id)!;
      },
      segmentBytes: 1 << 17,
      tailBytes,
      differing: this.differing,
    });
  }

  /** As `openKv` does, but in memory. */
  async #open(id: number): Promise<KvMachine> {
    const medium = this.media.get(id) ?? new MemoryMedium();
    this.media.set(id, medium);
    try {
      if (medium.condemned !== null) throw new StoreCorrupt(medium.condemned);
      return await KvMachine.open(new MemoryRecordStore(medium));
    } catch (error) {
      assert.ok(error instanceof StoreCorrupt);
      this.aside.push(medium);
      this.media.set(id, new MemoryMedium());
      return KvMachine.open(new MemoryRecordStore(this.media.get(id)));
    }
  }

  async put(at: number, times: number, value = VALUE): Promise<void> {
    for (let i = 0; i < times; i += 1) {
      await this.c.clock.settle(this.c.replica(at).propose(put(`key-${i % KEYS}`, `${i} ${value}`)));
    }
    await this.c.level();
    // Until everything is committed.
    await this.c.clock.pass(1_000);
  }

  /** The main revision of a key's newest record. */
  async revisionOf(at: number, key: string): Promise<number> {
    const answer = await this.c.clock.settle(
      this.c.replica(at).read({ kind: "range", request: range(key) }, { local: true }),
    );
    assert.ok(answer.kind === "range");
    return answer.response.kvs[0]!.modRevision;
  }

  async assertSame(): Promise<void> {
    await this.c.level();
    const hashes = this.c.ids.map((id) => this.c.clock.settle(this.c.replica(id).read({ kind: "hash" })));
    const [first, ...others] = await Promise.all(hashes);
    for (const other of others) assert.deepEqual(other, first);
  }

  async stop(id: number): Promise<void> {
    await this.c.clock.settle(this.c.replica(id).close());
  }
}

const WHOLE_LOG = 1 << 30;

test("a store that is found damaged at startup is rebuilt from the log if that reaches back far enough", async () => {
  for (const replicas of [1, 3]) {
    const lab = new Lab(replicas, WHOLE_LOG);
    await lab.c.startAll();
    await lab.put(1, 60);
    const revision = await lab.revisionOf(1, "key-3");
    await lab.stop(1);
    const { slot } = (await KvMachine.open(new MemoryRecordStore(lab.media.get(1)))).held();
    assert.ok(slot >= 60, `it held slot ${slot}`);
    lab.media.get(1)!.damage(revision, 0);
    await lab.c.start(1);
    assert.equal(lab.aside.length, 1);
    assert.equal(lab.c.replica(1).status().rebuildingUpTo, 0);
    assert.equal(await lab.revisionOf(1, "key-3"), revision);
    await lab.assertSame();
    await lab.c.closeAll();
  }
});

test("what only the logs of the others still have is executed, also if it arrives faster than that", async () => {
  const lab = new Lab(3, WHOLE_LOG);
  lab.differing.set(1, { tailBytes: 0, sizes: { ...REPLICA_SIZES, queuedBytes: 10_000 } });
  await lab.c.startAll();
  await lab.put(1, 200);
  const revision = await lab.revisionOf(1, "key-3");
  await lab.stop(1);
  lab.media.get(1)!.damage(revision, 0);
  const replica = await lab.c.start(1);
  assert.ok(replica.status().rebuildingUpTo > 100);
  await lab.c.clock.settle(replica.ready());
  assert.equal(replica.status().counters.snapshotsInstalled, 0);
  await lab.assertSame();
  await lab.c.closeAll();
});

test("what the log no longer has comes with a snapshot, and until then no reads are served", async () => {
  for (const isFirst of [true, false]) {
    const lab = new Lab(3, 0);
    await lab.c.startAll();
    const leader = await lab.c.leader();
    const victim = isFirst ? leader : lab.c.ids.find((id) => id !== leader)!;
    await lab.put(leader, 200);
    const revision = await lab.revisionOf(victim, "key-3");
    await lab.stop(victim);
    lab.media.get(victim)!.damage(revision, 0);
    const replica = await lab.c.start(victim);
    const { rebuildingUpTo } = replica.status();
    assert.ok(rebuildingUpTo > 100, `it says that it is rebuilt up to ${rebuildingUpTo}`);
    const told = lab.c.faults(victim).filter((fault) => fault.includes("serves no reads"));
    assert.equal(told.length, 1);
    assert.deepEqual(replica.status().alarms, told);
    assert.equal(replica.status().isServing, false);
    await assert.rejects(replica.read({ kind: "status" }, { local: true }), Unavailable);
    await assert.rejects(replica.snapshot(), /still rebuilding its state/);
    // A linearizable read waits.
    const read = replica.read({ kind: "range", request: range("key-3") });
    await lab.c.clock.settle(replica.ready());
    assert.equal(replica.status().rebuildingUpTo, 0);
    assert.equal(replica.status().isServing, true);
    assert.deepEqual(replica.status().alarms, []);
    const answer = await lab.c.clock.settle(read);
    assert.ok(answer.kind === "range");
    assert.equal(answer.response.kvs[0]!.modRevision, revision);
    assert.ok(replica.status().counters.snapshotsInstalled! >= 1);
    await lab.assertSame();
    // The repair is permanent.
    await lab.stop(victim);
    await lab.c.start(victim);
    assert.equal(lab.c.replica(victim).status().rebuildingUpTo, 0);
    await lab.assertSame();
    await lab.c.closeAll();
  }
});

test("after a power failure at any point of the rebuilding, it starts again or is complete", async () => {
  for (let ms = 0; ms < 900; ms += 75) {
    const lab = new Lab(3, 0);
    await lab.c.startAll();
    const leader = await lab.c.leader();
    const victim = lab.c.ids.find((id) => id !== leader)!;
    await lab.put(leader, 200);
    await lab.stop(victim);
    lab.media.set(victim, new MemoryMedium());
    await lab.c.start(victim);
    await lab.c.clock.pass(ms);
    lab.c.crash(victim);
    await lab.c.start(victim);
    await lab.c.clock.settle(lab.c.replica(victim).ready());
    await lab.assertSame();
    await lab.c.closeAll();
  }
});

test("a single replica refuses to start if slots are in neither store nor log, and changes nothing", async () => {
  const lab = new Lab(1, 0);
  await lab.c.startAll();
  await lab.put(1, 200);
  await lab.stop(1);
  const medium = lab.media.get(1)!;
  lab.media.set(1, new MemoryMedium());
  const disk = lab.c.disks.get(1)!;
  const before = disk.names().filter((name) => !name.startsWith("identity"));
  await assert.rejects(lab.c.start(1), {
    name: "DataDirectoryError",
    message: /^slots 1-\d+ are missing from both the state and the log, .* backup$/,
  });
  assert.deepEqual(
    disk.names().filter((name) => !name.startsWith("identity")),
    before,
  );
  // After the store is put back, everything works.
  lab.media.set(1, medium);
  await lab.c.start(1);
  await lab.c.clock.settle(lab.c.replica(1).ready());
  await lab.assertSame();
  await lab.c.closeAll();
});

test("a read that finds damage is not answered: the replica stops and marks its store as damaged", async () => {
  for (const local of [true, false]) {
    const lab = new Lab(3, 0);
    await lab.c.startAll();
    await lab.put(1, 40);
    const revision = await lab.revisionOf(2, "key-7");
    const replica = lab.c.replica(2);
    lab.media.get(2)!.damage(revision, 0);
    const read = replica.read({ kind: "range", request: range("key-7") }, { local });
    await assert.rejects(lab.c.clock.settle(read), Unavailable);
    // At once, long before a scrub would find it.
    await lab.c.clock.pass(10);
    assert.match(lab.c.faults(2).join(), /replica 2 has stopped: record of revision/);
    const crashed = await lab.c.clock.settle(replica.crashed);
    assert.ok(crashed instanceof StoreCorrupt);
    await lab.stop(2);
    assert.match(lab.media.get(2)!.condemned!, new RegExp(`record of revision ${revision}.0 is damaged`));
    await lab.c.start(2);
    assert.equal(lab.aside.length, 1);
    await lab.c.clock.settle(lab.c.replica(2).ready());
    await lab.assertSame();
    await lab.c.closeAll();
  }
});

test("a command that finds damage is executed by the others, and not refused here", async () => {
  const lab = new Lab(3, 0);
  await lab.c.startAll();
  await lab.put(1, 40);
  const revision = await lab.revisionOf(2, "key-7");
  const replica = lab.c.replica(2);
  lab.media.get(2)!.damage(revision, 0);
  const { appliedUpTo } = replica.status();
  const command = put("key-7", "next");
  assert.ok(command.kind === "put");
  const written = replica.propose({ ...command, request: { ...command.request, prevKv: true } });
  await assert.rejects(lab.c.clock.settle(written), OutcomeUnknown);
  assert.ok((await lab.c.clock.settle(replica.crashed)) instanceof StoreCorrupt);
  assert.ok(replica.status().appliedUpTo <= appliedUpTo + 1);
  await lab.stop(2);
  await lab.c.start(2);
  await lab.c.clock.settle(lab.c.replica(2).ready());
  for (const id of lab.c.ids) assert.ok((await lab.revisionOf(id, "key-7")) > revision);
  await lab.assertSame();
  await lab.c.closeAll();
});

test("a damaged store is never the source of a snapshot: its replica stops, and another one serves the one behind", async () => {
  const lab = new Lab(3, 0);
  await lab.c.startAll();
  const leader = await lab.c.leader();
  const behind = lab.c.ids.find((id) => id !== leader)!;
  await lab.put(leader, 40);
  await lab.stop(behind);
  // The other two must catch up by themselves.
  for (let i = 0; i < 200; i += 1) {
    await lab.c.clock.settle(lab.c.replica(leader).propose(put(`key-${i % KEYS}`, `${i} ${VALUE}`)));
  }
  await lab.c.clock.pass(1_000);
  const revision = await lab.revisionOf(leader, "key-7");
  lab.media.get(leader)!.lose(revision, 0);
  await lab.c.start(behind);
  await lab.c.clock.settle(Promise.race([lab.c.replica(behind).ready(), lab.c.replica(leader).crashed]));
  if (lab.media.get(leader)!.condemned !== null) {
    await lab.stop(leader);
    await lab.c.start(leader);
  }
  await lab.c.clock.settle(lab.c.replica(behind).ready());
  const { kvs } = await rangeOf(lab, behind, "key-7");
  assert.equal(kvs[0]!.modRevision, revision);
  assert.ok(text(kvs[0]!.value).endsWith(VALUE));
  await lab.c.closeAll();
});

async function rangeOf(lab: Lab, at: number, key: string) {
  const answer = await lab.c.clock.settle(lab.c.replica(at).read({ kind: "range", request: range(key) }));
  assert.ok(answer.kind === "range");
  return answer.response;
}

test("the scrub finds a damaged record that is never read, and the replica is rebuilt", async () => {
  const lab = new Lab(3, 0);
  await lab.c.startAll();
  await lab.put(1, 40);
  const revision = await lab.revisionOf(2, "key-7");
  lab.media.get(2)!.damage(revision, 0);
  await lab.c.clock.until(() => lab.c.faults(2).some((fault) => fault.includes("has stopped")), 70_000);
  const { counters } = lab.c.replica(1).status();
  await lab.c.clock.pass(5_000);
  assert.ok(lab.c.replica(1).status().counters.scrubbedRecords! >= KEYS, JSON.stringify(counters));
  assert.ok(lab.c.replica(1).status().counters.scrubPasses! >= 1);
  await lab.stop(2);
  await lab.c.start(2);
  await lab.c.clock.settle(lab.c.replica(2).ready());
  await lab.assertSame();
  await lab.c.closeAll();
});

test("a damaged value in the log is reported and never served, and a replica that needs it receives the state instead", async () => {
  const lab = new Lab(3, WHOLE_LOG);
  await lab.c.startAll();
  const leader = await lab.c.leader();
  const behind = lab.c.ids.find((id) => id !== leader)!;
  const other = 6 - leader - behind;
  await lab.put(leader, 10);
  await lab.stop(behind);
  for (let i = 0; i < 30; i += 1) {
    await lab.c.clock.settle(lab.c.replica(leader).propose(put(`key-${i}`, `needle ${i} ${VALUE}`)));
  }
  await lab.c.clock.pass(1_000);
  for (const id of [leader, other]) {
    const disk = lab.c.disks.get(id)!;
    for (const name of disk.names().filter((name) => name.startsWith("log-"))) {
      const bytes = disk.bytesOf(name);
      const at = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf("needle 11 ");
      if (at >= 0) bytes[at]! ^= 1;
    }
  }
  await lab.c.clock.pass(65_000);
  for (const id of [leader, other]) {
    assert.match(lab.c.faults(id).join(), /the log record of slot \d+ is damaged/);
    assert.equal(lab.c.replica(id).status().counters.damagedLogReads, 1);
  }
  await lab.c.start(behind);
  await lab.c.clock.until(() => lab.c.replica(behind).status().counters.snapshotsInstalled === 1);
  await lab.assertSame();
  assert.equal(text((await rangeOf(lab, behind, "key-11")).kvs[0]!.value), `needle 11 ${VALUE}`);
  await lab.c.closeAll();
});

test("the same if the log is compacted", async () => {
  const lab = new Lab(3, 0);
  await lab.c.startAll();
  await lab.put(1, 200);
  await lab.c.clock.settle(lab.c.replica(1).propose(compact(150)));
  await lab.put(1, 20);
  await lab.stop(3);
  lab.media.set(3, new MemoryMedium());
  await lab.c.start(3);
  await lab.c.clock.settle(lab.c.replica(3).ready());
  await lab.assertSame();
  await lab.c.closeAll();
});

test("a fenced replica that also loses its store serves no requests until it has the majority's state", async () => {
  const lab = new Lab(3, 0, 8);
  await lab.c.startAll();
  const leader = await lab.c.leader();
  const bad = lab.c.ids.find((id) => id !== leader)!;
  await lab.put(leader, 200);
  // A command that was never chosen.
  lab.machines.get(bad)!.apply(put("key-1", "rotten"));
  for (let i = 0; i < 16; i += 1) {
    await lab.c.clock.settle(lab.c.replica(leader).propose(put("key-2", `${i}`)));
  }
  await lab.c.clock.until(() => lab.c.disks.get(bad)!.names().includes("diverged"));
  lab.c.crash(bad);
  lab.media.set(bad, new MemoryMedium());
  const replica = await lab.c.start(bad);
  const { isServing, isFenced, rebuildingUpTo, alarms } = replica.status();
  assert.deepEqual([isServing, isFenced, rebuildingUpTo > 0], [false, true, true]);
  assert.match(alarms[0]!, /differs from the majority's/);
  assert.match(alarms[1]!, /has lost part of its state \(slots 1-/);
  for (const local of [true, false]) {
    await assert.rejects(replica.read({ kind: "status" }, { local }), /differs from the majority's/);
  }
  await lab.c.clock.settle(replica.ready());
  const after = replica.status();
  assert.deepEqual([after.isServing, after.isFenced, after.rebuildingUpTo], [true, false, 0]);
  assert.deepEqual(after.alarms, []);
  await lab.assertSame();
  await lab.c.closeAll();
});

test("two lost stores are rebuilt from a third that is behind, and from logs too long to be held in memory", async () => {
  for (const missed of [1, 20, 60]) {
    const lab = new Lab(3, 1 << 19);
    for (const id of [1, 2]) lab.differing.set(id, { learnedBytes: 20_000 });
    await lab.c.startAll();
    await lab.put(1, 300);
    lab.c.crash(3, false);
    await lab.put(1, missed);
    for (const id of [1, 2]) {
      await lab.stop(id);
      lab.media.delete(id);
    }
    await lab.c.startAll();
    await lab.assertSame();
    assert.equal(await lab.revisionOf(3, `key-${(missed - 1) % KEYS}`), 301 + missed);
    assert.equal(lab.c.replica(1).status().counters.snapshotsInstalled, 1);
  }
});
