// etcd's guarantees for watches, checked on what clients were told while their members fell behind, installed
// snapshots, crashed, restarted and changed the leader. Source: etcd's "KV API guarantees", section "Watch APIs".

import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { concatBytes } from "../../src/base/bytes.js";
import { Random } from "../../src/base/random.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryMedium, MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import {
  bytes,
  del,
  deleteRequest,
  put,
  putRequest,
  text,
  txn,
} from "../../src/server/kv/requests/requests-for-tests.js";
import { boundsOf } from "../../src/server/kv/state/bounds.js";
import type { KvCommand } from "../../src/server/kv/state/commands.js";
import type { EventBatch } from "../../src/server/kv/watch/event-batch.js";
import type { Watch, Watcher } from "../../src/server/kv/watch/watch.js";
import { WatchResponse } from "../../src/transport/proto/gen/rpc.js";
import { MemoryCluster } from "../support/memory-cluster.js";

interface Told {
  readonly revision: number;
  readonly change: string;
  /** Which response had it. */
  readonly response: number;
}

/** "All events up to `revision` have been delivered", said after so many events. */
interface Bookmark {
  readonly revision: number;
  readonly events: number;
}

const ALL = {
  bounds: boundsOf(bytes("\0"), bytes("\0")),
  hidesPuts: false,
  hidesDeletes: false,
  withPrevious: false,
};
const LONG = "x".repeat(20_000);

/** A client that watches everything, and goes on after its last revision when it has lost its watch. */
class Client implements Watcher {
  readonly told: Told[] = [];
  readonly bookmarks: Bookmark[] = [];
  #machine: KvMachine | null = null;
  #watch: Watch | null = null;
  #responses = 0;
  resumed = -1;

  connect(machine: KvMachine): void {
    this.resumed += 1;
    this.#machine = machine;
    this.#watch = machine.watches.open(ALL, (this.told.at(-1)?.revision ?? 1) + 1, this);
  }

  disconnect(): void {
    this.#machine!.watches.close(this.#watch!);
  }

  askForProgress(): void {
    const revision = this.#machine!.watches.progressOf([this.#watch!]);
    if (revision !== null) this.bookmarks.push({ revision, events: this.told.length });
  }

  take(batch: EventBatch): boolean {
    this.#responses += 1;
    for (const { kv, type } of WatchResponse.decode(concatBytes(batch.parts)).events) {
      const change = `${type} ${text(kv!.key)} ${text(kv!.value).slice(0, 10)}`;
      this.told.push({ revision: kv!.modRevision, change, response: this.#responses });
    }
    return true;
  }

  compacted(revision: number): void {
    assert.fail(`nobody has compacted anything, but revision ${revision} is`);
  }

  failed(): void {
    assert.fail("the history can be read");
  }
}

/** What clients of each member were told, and what has happened in truth. */
async function faults(): Promise<{
  clients: Client[];
  history: Told[];
  snapshots: number;
  leaders: Set<number>;
}> {
  const random = new Random(5);
  const media = new Map<number, MemoryMedium>();
  const stores = new Map<number, MemoryRecordStore>();
  const machines = new Map<number, KvMachine>();
  const c = new MemoryCluster({
    replicas: 3,
    segmentBytes: 1 << 18,
    tailBytes: 0,
    machine: async (id) => {
      const medium = media.get(id) ?? new MemoryMedium();
      media.set(id, medium);
      const store = new MemoryRecordStore(medium, () => new Promise((resolve) => setImmediate(resolve)));
      stores.set(id, store);
      const machine = await KvMachine.open(store);
      machines.set(id, machine);
      return machine;
    },
  });
  await c.startAll();
  const clients = c.ids.map(() => new Client());
  const leaders = new Set<number>();
  const connect = (id: number) => clients[id - 1]!.connect(machines.get(id)!);
  const write = async (at: number, times: number) => {
    for (let i = 0; i < times; i += 1) {
      const key = `k${random.below(20)}`;
      const commands: KvCommand[] = [
        put(key, `${i}${LONG}`),
        del(key),
        txn([], [{ requestPut: putRequest("a", `${i}`) }, { requestDeleteRange: deleteRequest(key) }]),
        txn([], [{ requestPut: putRequest("a", `${i}`) }, { requestPut: putRequest(key, "b") }]),
      ];
      await c.clock.settle(c.replica(at).propose(commands[Math.min(random.below(8), 3)]!));
      if (i % 5 === 0) for (const client of clients) client.askForProgress();
    }
  };
  for (const id of c.ids) connect(id);
  let snapshots = 0;
  for (let round = 0; round < 3; round += 1) {
    const leader = await c.leader();
    leaders.add(leader);
    const [behind, other] = c.ids.filter((id) => id !== leader) as [number, number];
    // It misses more than the others keep in their logs.
    for (const id of [leader, other]) c.network.cut(behind, id);
    await write(other, 150);
    // They drop their logs only after their next commit.
    await c.clock.pass(3_000);
    for (const id of [leader, other]) c.network.heal(behind, id);
    await c.level();
    snapshots += c.replica(behind).status().counters.snapshotsInstalled ?? 0;
    await write(behind, 10);
    // The leader is gone, and its client waits until it is back.
    clients[leader - 1]!.disconnect();
    stores.get(leader)!.crash();
    c.crash(leader);
    await write(other, 20);
    await c.start(leader);
    connect(leader);
    await write(leader, 10);
  }
  await c.level();
  const all = new Client();
  all.connect(machines.get(await c.leader())!);
  await c.clock.pass(1_000);
  for (const client of clients) client.askForProgress();
  await c.closeAll();
  return { clients, history: all.told, snapshots, leaders };
}

describe("watches", () => {
  let run: Awaited<ReturnType<typeof faults>>;
  before(async () => {
    run = await faults();
  });

  test("the run had what it was meant to have", () => {
    assert.ok(run.snapshots > 0, "a snapshot was installed under a watch");
    assert.ok(run.leaders.size > 1, "several members have led");
    assert.ok(run.clients.some(({ resumed }) => resumed > 0));
    assert.ok(run.history.length > 500);
  });

  test("ordered: events are ordered by revision", () => {
    for (const { told } of run.clients) {
      for (let i = 1; i < told.length; i += 1) assert.ok(told[i]!.revision >= told[i - 1]!.revision);
    }
  });

  test("unique: no event appears twice", () => {
    for (const { told } of run.clients) {
      const names = told.map(({ revision, change }) => `${revision} ${change}`);
      assert.equal(new Set(names).size, names.length);
    }
  });

  test("reliable: no event is missing between others", () => {
    for (const { told } of run.clients) {
      assert.deepEqual(
        told.map(({ revision }) => revision),
        run.history.map(({ revision }) => revision),
      );
    }
  });

  test("atomic: the events of a revision come together", () => {
    for (const { told } of run.clients) {
      const responses = new Map<number, number>();
      for (const { revision, response } of told) {
        assert.equal(responses.get(revision) ?? response, response, `revision ${revision}`);
        responses.set(revision, response);
      }
      assert.ok(responses.size < told.length, "some revisions have several events");
    }
  });

  test("resumable: a watch that was cut off goes on after its last event, on a member that was restarted", () => {
    for (const { told, resumed } of run.clients) {
      if (resumed === 0) continue;
      assert.deepEqual(
        told.map(({ change }) => change),
        run.history.map(({ change }) => change),
      );
    }
  });

  test("bookmarkable: a progress report comes after every event up to its revision, and before the others", () => {
    for (const { told, bookmarks } of run.clients) {
      assert.ok(bookmarks.length > 10, `${bookmarks.length} reports`);
      let last = 0;
      for (const { revision, events } of bookmarks) {
        assert.equal(told.filter((event) => event.revision <= revision).length, events);
        assert.ok(revision >= last);
        last = revision;
      }
    }
  });
});
