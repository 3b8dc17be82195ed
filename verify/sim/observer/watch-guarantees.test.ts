// What a watch may deliver, and what it must not: each guarantee that is broken is reported by its name.
import assert from "node:assert/strict";
import { test } from "node:test";
import { KvMachine } from "../../../src/server/kv/machine.js";
import { MemoryRecordStore } from "../../../src/server/kv/records/memory-record-store.js";
import {
  bytes,
  compact,
  del,
  deleteRequest,
  put,
  putRequest,
  txn,
} from "../../../src/server/kv/requests/requests-for-tests.js";
import { boundsOf } from "../../../src/server/kv/state/bounds.js";
import { Event, Event_EventType as EventType } from "../../../src/transport/proto/gen/kv.js";
import { KeyHistory } from "./key-history.js";
import { WatchGuarantees } from "./watch-guarantees.js";

/** Revisions 2 to 5; the last one changes two keys. */
const COMMANDS = [
  put("a", "1"),
  put("a", "2"),
  put("b", "1"),
  txn([], [{ requestDeleteRange: deleteRequest("a") }, { requestPut: putRequest("b", "2") }]),
];

const putEvent = (key: string, value: string, modRevision: number, createRevision: number, version: number) =>
  Event.fromPartial({
    type: EventType.PUT,
    kv: { key: bytes(key), value: bytes(value), modRevision, createRevision, version },
  });
const A1 = putEvent("a", "1", 2, 2, 1);
const A2 = putEvent("a", "2", 3, 2, 2);
const B1 = putEvent("b", "1", 4, 4, 1);
const NO_A = Event.fromPartial({ type: EventType.DELETE, kv: { key: bytes("a"), modRevision: 5 } });
const B2 = putEvent("b", "2", 5, 4, 2);

async function historyOf(commands = COMMANDS): Promise<KeyHistory> {
  const machine = await KvMachine.open(new MemoryRecordStore());
  const history = new KeyHistory();
  for (const command of commands) history.add(command, machine.apply(command));
  assert.equal(history.revision, machine.watches.revision);
  await machine.close();
  return history;
}

async function watching(seenUpTo: number, end = "\0"): Promise<WatchGuarantees> {
  const interest = { hidesPuts: false, hidesDeletes: false, withPrevious: false };
  const bounds = boundsOf(bytes("a"), bytes(end));
  return new WatchGuarantees(await historyOf(), "watch 1", { bounds, ...interest }, seenUpTo);
}

test("accepts every change of the watched keys, in any number of batches, and progress in between", async () => {
  const all = await watching(1);
  all.onEvents([A1, A2], 3);
  all.onProgress(3);
  assert.ok(!all.isUpToDate);
  all.onEvents([B1, NO_A, B2], 5);
  assert.ok(all.isUpToDate);
  const single = await watching(3, "");
  single.onProgress(4);
  single.onEvents([NO_A], 5);
});

const BROKEN: [guarantee: string, told: (watch: WatchGuarantees) => void][] = [
  ["watchOrdered", (watch) => watch.onEvents([A1, B1, A2], 4)],
  ["watchUnique", (watch) => watch.onEvents([A1, A1, A2], 3)],
  [
    "watchUnique",
    (watch) => {
      watch.onEvents([A1], 2);
      watch.onEvents([A1, A2], 3);
    },
  ],
  ["watchReliable", (watch) => watch.onEvents([A1, B1], 4)],
  ["watchReliable", (watch) => watch.onCompacted(3)],
  ["watchAtomic", (watch) => watch.onEvents([A1, A2, B1, NO_A], 5)],
  ["watchAtomic", (watch) => watch.onEvents([A1, A2, B1, B2], 5)],
  [
    "watchResumable",
    (watch) => {
      watch.onEvents([A1], 2);
      watch.resumes();
      watch.onEvents([B1], 4);
    },
  ],
  ["watchBookmarkable", (watch) => watch.onProgress(3)],
  [
    "watchBookmarkable",
    (watch) => {
      watch.onEvents([A1, A2], 3);
      watch.onProgress(2);
    },
  ],
];

for (const [i, [guarantee, told]] of BROKEN.entries()) {
  test(`reports ${guarantee} (${i + 1})`, async () => {
    const watch = await watching(1);
    assert.throws(() => told(watch), {
      name: "InvariantBroken",
      message: new RegExp(`^${guarantee}: watch 1`),
    });
  });
}

test("a watch may end at a compaction that removed what it has not seen", async () => {
  const history = await historyOf([...COMMANDS, compact(4), del("b")]);
  const interest = { hidesPuts: false, hidesDeletes: false, withPrevious: false };
  const bounds = boundsOf(bytes("a"), bytes("\0"));
  new WatchGuarantees(history, "watch 1", { bounds, ...interest }, 2).onCompacted(4);
  const caughtUp = new WatchGuarantees(history, "watch 1", { bounds, ...interest }, 3);
  assert.throws(() => caughtUp.onCompacted(4), /^InvariantBroken: watchReliable: /);
});

test("only after a compaction may a watch lack a change that its own transaction has overwritten", async () => {
  const replace = txn(
    [],
    [{ requestDeleteRange: deleteRequest("b", "\0") }, { requestPut: putRequest("b", "3") }],
  );
  const interest = {
    bounds: boundsOf(bytes("a"), bytes("\0")),
    hidesPuts: false,
    hidesDeletes: false,
    withPrevious: false,
  };
  const tell = async (more: typeof COMMANDS, events: Event[]) =>
    new WatchGuarantees(await historyOf([...COMMANDS, replace, ...more]), "watch 1", interest, 5).onEvents(
      events,
      6,
    );
  const onlyThePut = [putEvent("b", "3", 6, 6, 1)];
  await tell([compact(6)], onlyThePut);
  await assert.rejects(tell([compact(5)], onlyThePut), /watchAtomic/);
  await assert.rejects(tell([compact(6)], []), /watchReliable/);
});
