// Watches on a replica that falls behind, is compacted, commits, and has its state replaced, compared with a plain list
// of all changes.

import assert from "node:assert/strict";
import test from "node:test";
import { concatBytes } from "../../../base/bytes.js";
import { Random } from "../../../base/random.js";
import { Event_EventType as EventType } from "../../../transport/proto/gen/kv.js";
import { WatchResponse } from "../../../transport/proto/gen/rpc.js";
import { KvMachine } from "../machine.js";
import { MemoryRecordStore } from "../records/memory-record-store.js";
import { StoreCorrupt } from "../records/record-store.js";
import {
  bytes,
  compact,
  del,
  deleteRequest,
  put,
  putRequest,
  text,
  txn,
} from "../requests/requests-for-tests.js";
import { boundsOf } from "../state/bounds.js";
import type { KvCommand } from "../state/commands.js";
import type { EventBatch } from "./event-batch.js";
import type { Interest, Watch, Watcher } from "./watch.js";

interface Seen {
  readonly revision: number;
  /** `key=value` or `-key`, and after a comma the value before. */
  readonly change: string;
}

const ALL: Interest = {
  bounds: boundsOf(bytes("\0"), bytes("\0")),
  hidesPuts: false,
  hidesDeletes: false,
  withPrevious: false,
};

const yieldToLoop = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

async function settled(): Promise<void> {
  for (let i = 0; i < 20; i += 1) await yieldToLoop();
}

class Recorder implements Watcher {
  readonly seen: Seen[] = [];
  readonly batches: EventBatch[] = [];
  isBlocked = false;
  isRefused = false;
  compactedAt = 0;
  hasFailed = false;

  take(batch: EventBatch): boolean {
    if (this.isBlocked) {
      this.isRefused = true;
      return false;
    }
    this.batches.push(batch);
    const before = this.seen.at(-1)?.revision ?? 0;
    for (const { type, kv, prevKv } of WatchResponse.decode(concatBytes(batch.parts)).events) {
      const change = type === EventType.PUT ? `${text(kv!.key)}=${text(kv!.value)}` : `-${text(kv!.key)}`;
      const previous = prevKv === undefined ? "" : `,${text(prevKv.value)}`;
      this.seen.push({ revision: kv!.modRevision, change: change + previous });
    }
    assert.ok(batch.firstRevision > before, "whole revisions, in order");
    return true;
  }

  compacted(revision: number): void {
    this.compactedAt = revision;
  }

  failed(): void {
    this.hasFailed = true;
  }
}

/** Every change, as a watch for everything would see it, with the values before. */
class History {
  readonly #values = new Map<string, string>();
  readonly all: (Seen & { readonly key: string; readonly isPut: boolean; readonly previous: string })[] = [];
  revision = 1;

  add(changes: readonly (readonly [key: string, value: string | null])[]): void {
    const revision = this.revision + 1;
    for (const [key, value] of changes) {
      const previous = this.#values.get(key);
      if (value === null) {
        if (previous === undefined) continue;
        this.#values.delete(key);
      } else this.#values.set(key, value);
      const change = value === null ? `-${key}` : `${key}=${value}`;
      const isPut = value !== null;
      this.all.push({ revision, key, change, isPut, previous: previous === undefined ? "" : `,${previous}` });
      this.revision = revision;
    }
  }

  keysIn(start: string, end: string): string[] {
    return [...this.#values.keys()].filter((key) => key >= start && key < end).sort();
  }

  seenBy({ bounds, hidesPuts, hidesDeletes }: Interest, from: number): Seen[] {
    const concerns = (key: string): boolean =>
      bounds.isSingle
        ? key === bounds.start
        : key >= bounds.start && (bounds.end === null || key < bounds.end);
    return this.all
      .filter((one) => one.revision >= from && concerns(one.key) && !(one.isPut ? hidesPuts : hidesDeletes))
      .map(({ revision, change }) => ({ revision, change }));
  }
}

interface Open {
  readonly recorder: Recorder;
  readonly watch: Watch;
  readonly interest: Interest;
  readonly from: number;
}

async function live(seed: number): Promise<void> {
  const random = new Random(seed);
  const history = new History();
  const log: KvCommand[] = [];
  const ahead = await KvMachine.open(new MemoryRecordStore());
  const machine = await KvMachine.open(new MemoryRecordStore(undefined, yieldToLoop));
  let applied = 0;
  let slot = 0;
  let grants = 0;
  let commit: Promise<void> = Promise.resolve();
  const open: Open[] = [];
  const key = (): string => String.fromCharCode(97 + random.below(5));
  const execute = (command: KvCommand): void => {
    ahead.apply(command);
    log.push(command);
  };
  const change = (): void => {
    const one = key();
    const other = key();
    const value = `${random.below(1000)}`;
    switch (random.below(7)) {
      case 0:
        execute(del(one));
        history.add([[one, null]]);
        return;
      case 1: {
        const end = String.fromCharCode(one.charCodeAt(0) + 3);
        execute(del(one, end));
        history.add(history.keysIn(one, end).map((deleted) => [deleted, null]));
        return;
      }
      case 2: {
        if (one === other) return;
        const requestPut = putRequest(one, value);
        execute(txn([], [{ requestPut }, { requestDeleteRange: deleteRequest(other) }]));
        history.add([
          [one, value],
          [other, null],
        ]);
        return;
      }
      case 3: {
        const keys = [...new Set([one, other])];
        const leases = keys.map((name) => {
          grants += 1;
          const id = BigInt(grants);
          execute({ kind: "leaseGrant", request: { ID: id, TTL: 10 } });
          execute(put(name, value, { lease: id }));
          history.add([[name, value]]);
          return { id, grant: grants };
        });
        execute({ kind: "leaseExpiry", ballot: 1, leases });
        for (const name of keys) history.add([[name, null]]);
        return;
      }
      default:
        execute(put(one, value));
        history.add([[one, value]]);
    }
  };
  execute({ kind: "leaseTimes", ballot: 1 });
  for (let step = 0; step < 400; step += 1) {
    for (let i = random.below(4); i > 0; i -= 1) change();
    const lag = random.below(10) === 0 ? 20 : random.below(3);
    while (applied < log.length - lag) {
      machine.apply(log[applied]!);
      applied += 1;
    }
    if (random.below(8) === 0) {
      const [start, end] = [key(), key()].sort() as [string, string];
      const interest: Interest = {
        bounds: boundsOf(bytes(start), bytes(start === end ? "" : end)),
        hidesPuts: random.below(5) === 0,
        hidesDeletes: random.below(5) === 0,
        withPrevious: false,
      };
      const { revision } = machine.watches;
      const start2 = random.below(2) === 0 ? 0 : Math.max(1, revision + 5 - random.below(30));
      const recorder = new Recorder();
      const watch = machine.watches.open(interest, start2, recorder);
      open.push({ recorder, watch, interest, from: start2 === 0 ? revision + 1 : start2 });
    }
    for (const { recorder, watch } of open) {
      if (random.below(10) > 0) continue;
      recorder.isBlocked = !recorder.isBlocked;
      if (recorder.isBlocked || !recorder.isRefused) continue;
      recorder.isRefused = false;
      machine.watches.resume(watch);
    }
    if (random.below(20) === 0) execute(compact(Math.max(1, history.revision - random.below(30))));
    if (random.below(10) === 0) {
      await commit;
      slot += 1;
      commit = machine.commit(slot, bytes(""));
    }
    if (random.below(40) === 0) {
      await commit;
      await machine.restore(ahead.snapshot());
      applied = log.length;
    }
    if (random.below(3) === 0) await yieldToLoop();
  }
  for (const command of log.slice(applied)) machine.apply(command);
  for (const { recorder, watch } of open) {
    recorder.isBlocked = false;
    if (recorder.isRefused) machine.watches.resume(watch);
  }
  await settled();
  for (const { recorder, interest, from, watch } of open) {
    const expected = history.seenBy(interest, from);
    if (recorder.compactedAt === 0) assert.deepEqual(recorder.seen, expected);
    else {
      assert.deepEqual(recorder.seen, expected.slice(0, recorder.seen.length));
      assert.ok(!watch.isOpen && watch.next < recorder.compactedAt);
    }
  }
  assert.ok(open.some(({ recorder }) => recorder.compactedAt === 0 && recorder.seen.length > 10));
  assert.deepEqual(machine.watches.counts.behind, 0);
  await commit;
  await machine.close();
}

for (let seed = 1; seed <= 20; seed += 1) {
  test(`every watch gets what concerns it: all, once, in order, by whole revisions (seed ${seed})`, () =>
    live(seed));
}

async function machineWith(...commands: KvCommand[]): Promise<KvMachine> {
  const machine = await KvMachine.open(new MemoryRecordStore(undefined, yieldToLoop));
  for (const command of commands) machine.apply(command);
  return machine;
}

function watch(machine: KvMachine, start = 0, interest: Partial<Interest> = {}): [Recorder, Watch] {
  const recorder = new Recorder();
  return [recorder, machine.watches.open({ ...ALL, ...interest }, start, recorder)];
}

test("events have the values before, unless these are compacted", async () => {
  const machine = await machineWith(put("a", "1"), put("a", "2"), del("a"), put("a", "3"), compact(3));
  const [recorder] = watch(machine, 3, { withPrevious: true });
  await settled();
  machine.apply(put("a", "4"));
  // What is compacted before the watch is told is still there for it.
  machine.apply(compact(6));
  await settled();
  assert.deepEqual(
    recorder.seen.map(({ change }) => change),
    ["a=2", "-a,2", "a=3", "a=4,3"],
  );
});

test("a compaction at the start revision leaves its events, one above ends the watch", async () => {
  const machine = await machineWith(put("a", "1"), del("a"), put("b", "1"), compact(3));
  const [kept] = watch(machine, 3);
  const [late] = watch(machine, 2);
  await settled();
  assert.deepEqual(
    kept.seen.map(({ change }) => change),
    ["-a", "b=1"],
  );
  assert.deepEqual([late.seen, late.compactedAt], [[], 3]);
});

test("an event is encoded once for all watches that get it", async () => {
  const machine = await machineWith();
  const recorders = Array.from({ length: 100 }, () => watch(machine)[0]);
  const [other] = watch(machine, 0, { bounds: boundsOf(bytes("a"), bytes("")) });
  await settled();
  machine.apply(put("a", "1"));
  await settled();
  const [event] = other.batches[0]!.events;
  for (const { batches } of recorders) assert.equal(batches[0]!.events[0], event);
});

test("a change that is larger than a slice arrives whole, while other work goes on", async () => {
  const puts = Array.from({ length: 5_000 }, (_, i) => put(`k${String(i).padStart(5, "0")}`, "v"));
  const machine = await machineWith(...puts);
  const [recorder] = watch(machine);
  const [single] = watch(machine, 0, { bounds: boundsOf(bytes("k00007"), bytes("")) });
  await settled();
  machine.apply(del("k", "l"));
  let turns = 0;
  while (recorder.seen.length === 0) {
    await yieldToLoop();
    turns += 1;
  }
  assert.ok(turns > 5, `${turns} turns`);
  assert.deepEqual([recorder.batches.length, recorder.seen.length], [1, 5_000]);
  await settled();
  assert.deepEqual(single.seen, [{ revision: 5_002, change: "-k00007" }]);
});

test("progress is what all of the watches have got, and none is reported before the first revision of one", async () => {
  const machine = await machineWith(put("a", "1"));
  const [recorder, one] = watch(machine);
  const [, future] = watch(machine, 4);
  await settled();
  const { watches } = machine;
  assert.deepEqual([watches.progressOf([one]), watches.progressOf([one, future])], [2, null]);
  let told = 0;
  watches.whenSettled(() => {
    told = watches.progressOf([one, future]) ?? 0;
    return told > 0;
  });
  recorder.isBlocked = true;
  machine.apply(put("a", "2"));
  machine.apply(put("a", "3"));
  await settled();
  assert.deepEqual([told, watches.progressOf([one]), watches.counts], [0, null, { open: 2, behind: 1 }]);
  recorder.isBlocked = false;
  watches.resume(one);
  await settled();
  assert.deepEqual([told, recorder.seen.length], [4, 2]);
});

test("a record that is missing ends the watches and every query", async () => {
  const records = new MemoryRecordStore(undefined, yieldToLoop);
  const machine = await KvMachine.open(records);
  for (const value of ["1", "2", "3"]) machine.apply(put("a", value));
  await machine.commit(1, bytes(""));
  await records.remove([{ main: 3, sub: 0 }]);
  const [recorder] = watch(machine, 2);
  await settled();
  assert.deepEqual([recorder.seen, recorder.hasFailed], [[], true]);
  assert.throws(() => machine.query({ kind: "status" }), StoreCorrupt);
});
