// Writing a chunk of a checkpoint in slices: each slice is short, however many changes a key has, and the result does
// not depend on what happens between two slices.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { checkpointing } from "../../../../test/support/checkpointing.js";
import { latin1OfBytes } from "../../../base/latin1.js";
import { Random } from "../../../base/random.js";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { SEAL_BYTES } from "../records/record-store.js";
import { FRESH_DIGEST } from "../records/running-digest.js";
import { applyCommand } from "../requests/apply.js";
import { compact, del, put, range } from "../requests/requests-for-tests.js";
import type { KvCommand } from "../state/commands.js";
import { KeyIndex, NO_KEY } from "../state/key-index.js";
import { KeyMap } from "../state/key-map.js";
import { MvccStore, NEVER_COMPACTED } from "../state/mvcc-store.js";
import { ChunkEncoder } from "./index-checkpoint.js";
import { IndexDecoder } from "./index-decoder.js";

const CHANGES = 60_000;
/** A slice may write this many changes, which takes about 2 ms. */
const MOST_CHANGES = 20_000;
const MOST_READS = 400;

function storeOf(commands: Iterable<KvCommand>): MvccStore {
  const store = new MvccStore(new MemoryRecordStore(), new KeyIndex(), 1, NEVER_COMPACTED, FRESH_DIGEST);
  for (const command of commands) applyCommand(store, command);
  return store;
}

function* puts(key: string, count: number) {
  for (let i = 0; i < count; i += 1) yield put(key, "");
}

/** Encodes a chunk and returns the index decoded from it. `between` is called after every slice but the last. */
function encoded(
  store: MvccStore,
  base: number,
  between: (slices: number) => void,
  committed = base,
): KeyIndex {
  const encoder = new ChunkEncoder(store, "", base, committed, 1_000);
  for (let slices = 1; !encoder.step(); slices += 1) between(slices);
  assert.equal(encoder.next, null, "every key is in");
  const index = new KeyIndex();
  const decoder = new IndexDecoder(index, new KeyMap());
  for (const _ of decoder.add(encoder.take().subarray(SEAL_BYTES)));
  decoder.end();
  return index;
}

function prune(index: KeyIndex, key: string, revision: number): void {
  const id = index.find(key);
  if (id !== NO_KEY) assert.ok(index.prune(key, id, revision, Number.POSITIVE_INFINITY, () => {}));
}

function told(index: KeyIndex) {
  const keys: [string, number, number, number[]][] = [];
  index.visit("", null, (key, id) => {
    const changes: number[] = [];
    index.forEachChange(id, 0, (main, mark) => changes.push(main, mark) > 0);
    keys.push([key, index.created(id), index.version(id), changes]);
    return true;
  });
  return { keys, live: index.live, sum: index.sum };
}

test("a commit pauses within a key that has very many changes, and a restart finds all of them", async () => {
  const medium = new MemoryMedium();
  const records = new MemoryRecordStore(medium);
  const pace = checkpointing(CHANGES, 4_000, 8, 1_000);
  const machine = await KvMachine.open(records, pace);
  for (const command of puts("k", CHANGES)) machine.apply(command);
  let turns = 0;
  records.yieldToLoop = async () => {
    turns += 1;
  };
  await machine.commit(1, new Uint8Array(0));
  assert.ok(turns >= CHANGES / MOST_CHANGES, `${turns} pauses`);
  const again = await KvMachine.open(new MemoryRecordStore(medium));
  for (const revision of [2, 3, 15_999, 16_002, 31_000, CHANGES, CHANGES + 1]) {
    const answer = await again.query({ kind: "range", request: range("k", { revision }) });
    assert.ok(answer.kind === "range");
    assert.deepEqual(
      answer.response.kvs.map(({ modRevision, version, createRevision }) => [
        modRevision,
        version,
        createRevision,
      ]),
      [[revision, revision - 1, 2]],
    );
  }
  await again.close();
});

test("between two pauses only a few changes are written, and only a few records are read", () => {
  const store = storeOf([...puts("a", CHANGES), ...puts("b", CHANGES)]);
  for (let i = 0; i < 900; i += 1) applyCommand(store, put(`c${i}`, ""));
  const base = store.revision;
  // For a key that has changed since the base, its last record up to the base must be read.
  for (let i = 0; i < 900; i += 1) applyCommand(store, put(`c${i}`, ""));
  const most = { changes: 0, reads: 0 };
  let changes = 0;
  let reads = 0;
  const { index } = store;
  const forEachChange = index.forEachChange.bind(index);
  index.forEachChange = (id, from, visit) =>
    forEachChange(id, from, (main, mark) => {
      changes += 1;
      return visit(main, mark);
    });
  const read = store.read.bind(store);
  store.read = (main, sub) => {
    reads += 1;
    return read(main, sub);
  };
  const look = () => {
    most.changes = Math.max(most.changes, changes);
    most.reads = Math.max(most.reads, reads);
    changes = 0;
    reads = 0;
  };
  const found = encoded(store, base, look);
  look();
  assert.ok(most.changes <= MOST_CHANGES, `${most.changes} changes`);
  assert.ok(most.reads <= MOST_READS, `${most.reads} records`);
  assert.equal(found.size, 902);
});

test("keys that have changed since the base are written without reading their records", () => {
  for (let seed = 1; seed <= 200; seed += 1) {
    const random = new Random(seed);
    const change = (): KvCommand => {
      const key = `k${random.below(5)}`;
      return random.below(3) === 0 ? del(key) : put(key, "");
    };
    const store = storeOf(Array.from({ length: 12 }, change));
    const base = store.revision;
    const expected = encoded(store, base, () => {});
    for (let i = random.below(12); i > 0; i -= 1) applyCommand(store, change());
    if (random.below(2) === 0) {
      const revision = 1 + random.below(store.revision);
      for (let i = 0; i < 5; i += 1) {
        for (const index of [store.index, expected]) prune(index, `k${i}`, Math.min(revision, base));
      }
    }
    const read = store.read.bind(store);
    store.read = (main, sub) => {
      const id = store.index.find(latin1OfBytes(read(main, sub).key));
      assert.ok(store.index.created(id) > base, `seed ${seed}: only keys created again are read`);
      return read(main, sub);
    };
    assert.deepEqual(told(encoded(store, base, () => {}, store.revision)), told(expected), `seed ${seed}`);
  }
});

describe("between two slices of a key", () => {
  const BASE = CHANGES + 1;
  const inSlices = (end: KvCommand[], base: number, between: (store: MvccStore, slices: number) => void) => {
    const store = storeOf([...puts("k", CHANGES), ...end, put("z", "")]);
    let slices = 1;
    const expected = encoded(store, base, () => {
      slices += 1;
    });
    assert.ok(slices > 3, `${slices} slices`);
    const found = encoded(store, base, (count) => between(store, count));
    return { expected, found };
  };

  test("if the key changes, the changes after the base are left out", () => {
    const { expected, found } = inSlices([], BASE + 1, (store, slices) => {
      applyCommand(store, slices === 2 ? del("k") : put("k", ""));
      applyCommand(store, put(`k${slices}`, ""));
    });
    assert.deepEqual(told(found), told(expected));
  });

  // Before, within and after what the first slice wrote; at the base; and above it, which leaves nothing to write.
  for (const revision of [2, 10_000, 17_000, 50_000, BASE, BASE + 1]) {
    for (const slice of [1, 2]) {
      test(`a compaction at ${revision} after slice ${slice} gives the same index as one after a restart`, () => {
        const { expected, found } = inSlices([], BASE, (store, slices) => {
          if (slices !== slice) return;
          applyCommand(store, put("k", ""));
          applyCommand(store, put("k", ""));
          prune(store.index, "k", revision === BASE + 1 ? store.revision : revision);
        });
        for (const index of [expected, found]) prune(index, "k", Math.min(revision, BASE));
        assert.deepEqual(told(found), told(expected));
      });
    }
  }

  test("if a compaction removes a delete that was yet to be written, no put before it is left", () => {
    const { found } = inSlices([del("k"), put("y", ""), put("k", "")], BASE + 3, (store, slices) => {
      if (slices === 1) prune(store.index, "k", BASE + 2);
    });
    assert.equal(found.isLiveAt(found.find("k"), BASE + 2), false);
  });

  test("if a compaction removes a deleted key, its delete is still written, even if the key was created again", () => {
    for (const isAnew of [false, true]) {
      const { expected, found } = inSlices([del("k")], BASE + 1, (store, slices) => {
        if (slices !== 1) return;
        prune(store.index, "k", store.revision);
        assert.equal(store.index.find("k"), NO_KEY);
        // This key may get the number of the removed one.
        applyCommand(store, put("other", ""));
        if (isAnew) applyCommand(store, put("k", ""));
      });
      for (const index of [expected, found]) prune(index, "k", BASE + 1);
      assert.deepEqual(told(found), told(expected));
    }
  });
});

test("a compaction drops changes in slices, whether they belong to one key or to many", async () => {
  const records = new MemoryRecordStore();
  const machine = await KvMachine.open(records);
  for (const command of puts("k", CHANGES)) machine.apply(command);
  for (let i = 0; i < CHANGES; i += 1) machine.apply(put(`m${i % 600}`, ""));
  machine.apply(compact(2 * CHANGES + 1));
  let most = 0;
  let all = 0;
  const remove = records.remove.bind(records);
  records.remove = (revisions) => {
    most = Math.max(most, revisions.length);
    all += revisions.length;
    return remove(revisions);
  };
  await machine.commit(1, new Uint8Array(0));
  await machine.settled();
  assert.equal(all, 2 * CHANGES - 601);
  assert.ok(most <= MOST_CHANGES, `${most} changes`);
  await machine.close();
});
