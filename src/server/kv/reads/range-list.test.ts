// A list that is read in pieces must give the bytes that the generated code gives for the whole answer, whatever
// happens to the store meanwhile, and must not read what the index knows.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../../test/support/seeded.js";
import { concatBytes } from "../../../base/bytes.js";
import { type RangeRequest, RangeResponse, RangeStreamResponse } from "../../../transport/proto/gen/rpc.js";
import { loadStore } from "../persistence/loader.js";
import { MemoryRecordStore } from "../records/memory-record-store.js";
import { applyCommand } from "../requests/apply.js";
import { del, put, range } from "../requests/requests-for-tests.js";
import { UNKNOWN_LENGTH } from "../state/key-index.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { RangeRead } from "./range.js";
import { RangeList } from "./range-list.js";

const KEYS = 40;
const LEASE = -7n;
const keyOf = (i: number): string => `key-${String(i).padStart(4, "0")}`;
const all = (more = {}) => range("\0", { rangeEnd: "\0", ...more });

async function storeWith(keys: number, value: string): Promise<MvccStore> {
  const { store } = await loadStore(new MemoryRecordStore());
  store.grantLease(LEASE, 100);
  for (let i = 0; i < keys; i += 1) applyCommand(store, put(keyOf(i), value));
  return store;
}

/** `meanwhile` runs at every pause, and after every piece. */
function readAll(
  store: MvccStore,
  request: RangeRequest,
  { isStream = false, units = 1e9, meanwhile = () => {} } = {},
) {
  const pins: number[] = [];
  const compactor = {
    pin: (at: number) => pins.push(at),
    unpin: (at: number) => pins.splice(pins.indexOf(at), 1),
  };
  const list = new RangeList(request, isStream);
  const pieces: Uint8Array[] = [];
  const budget = { left: 0 };
  const buffers = new Set<ArrayBufferLike>();
  let spent = 0;
  while (!list.isDone) {
    const steps = list.read(() => ({ store, compactor }), budget);
    for (let isDone = false; !isDone; meanwhile()) {
      budget.left = units;
      const { done, value } = steps.next();
      spent += units - budget.left;
      isDone = done === true;
      if (value?.kind === "list") {
        pieces.push(value.piece.slice());
        buffers.add(value.piece.buffer);
      }
      assert.equal(pins.length, 1);
    }
  }
  list.recycle();
  list.close();
  assert.deepEqual(pins, []);
  return { list, pieces, buffers, spent };
}

const aChange = fc.oneof(
  {
    weight: 4,
    arbitrary: fc
      .tuple(fc.nat(KEYS), fc.constantFrom(0, 1, 200, 300_000), fc.constantFrom(0n, LEASE))
      .map(([key, length, lease]) => put(keyOf(key), String(key % 10).repeat(length), { lease })),
  },
  { weight: 1, arbitrary: fc.nat(KEYS).map((key) => del(keyOf(key), keyOf(key + 2))) },
);

const aRequest = fc.record({
  key: fc.constantFrom("\0", keyOf(0), keyOf(20), "none"),
  rangeEnd: fc.constantFrom("", "\0", keyOf(10), keyOf(30)),
  limit: fc.oneof(fc.constantFrom(0, -1), fc.nat(KEYS + 5)),
  revision: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: KEYS })),
  keysOnly: fc.boolean(),
  countOnly: fc.constantFrom(false, false, true),
});

test("the pieces are the answer at one revision, while keys change between the steps", async () => {
  const changes = fc.array(aChange, { maxLength: 12 });
  const lists = fc.array(fc.tuple(aRequest, fc.boolean(), fc.integer({ min: 1, max: 100 })), {
    maxLength: 4,
  });
  await fc.assert(
    fc.property(changes, changes, lists, fc.boolean(), async (before, later, lists, wasRestarted) => {
      const store = await storeWith(KEYS, "first");
      for (const change of before) applyCommand(store, change);
      if (wasRestarted) for (let id = 0; id < KEYS; id += 1) store.index.setValueLength(id, UNKNOWN_LENGTH);
      const waiting = [...later];
      const meanwhile = () => void (waiting.length > 0 && applyCommand(store, waiting.pop()!));
      for (const [{ key, ...more }, isStream, units] of lists) {
        const request = range(key, more);
        const whole = new RangeRead(store, request);
        whole.step({ left: Number.POSITIVE_INFINITY });
        const expected = whole.finish();
        const { list, pieces } = readAll(store, request, { isStream, units, meanwhile });
        const bytes = concatBytes(pieces);
        const kvs = RangeResponse.encode({ ...expected, more: false, count: 0 }).finish();
        assert.deepEqual([list.count, list.more], [expected.count, expected.more]);
        if (isStream) {
          const decoded = pieces.flatMap(
            (piece) => RangeStreamResponse.decode(piece).rangeResponse?.kvs ?? [],
          );
          assert.deepEqual(decoded, RangeResponse.decode(kvs).kvs);
        } else assert.deepEqual([list.length, bytes], [kvs.length, new Uint8Array(kvs)]);
      }
    }),
    { numRuns: 200 },
  );
});

test("keys come from the index, and each value is read once, in pieces of bounded length", async (t) => {
  const store = await storeWith(300, "v".repeat(3_000));
  const peek = t.mock.method(store, "peek");
  readAll(store, all({ keysOnly: true }));
  assert.equal(peek.mock.callCount(), 0);
  const { pieces } = readAll(store, all());
  assert.equal(peek.mock.callCount(), 300);
  assert.ok(pieces.length > 3 && pieces.every((piece) => piece.length <= 256 << 10));
});

test("keys that go beyond the long first piece are measured, and sent in pieces of the usual length", async () => {
  const store = await storeWith(0, "");
  for (let i = 0; i < 300; i += 1) applyCommand(store, put(keyOf(i).padEnd(10_000, "x"), "value"));
  const { list, pieces } = readAll(store, all({ keysOnly: true }));
  assert.equal(list.length, concatBytes(pieces).length);
  assert.equal(RangeResponse.decode(concatBytes(pieces)).kvs.length, 300);
  assert.ok(pieces.length > 3 && pieces.slice(1).every((piece) => piece.length <= 256 << 10));
});

test("a long list of keys uses the buffer of a finished one, but never that of one in progress", async () => {
  const store = await storeWith(0, "");
  for (let i = 0; i < 100; i += 1) applyCommand(store, put(keyOf(i).padEnd(10_000, "x"), "value"));
  const read = (options = {}) => readAll(store, all({ keysOnly: true }), options);
  const first = read();
  const others: ArrayBufferLike[] = [];
  const second = read({ meanwhile: () => others.push(...read().buffers) });
  assert.deepEqual(second.pieces, first.pieces);
  assert.equal(new Set([...first.buffers, ...second.buffers]).size, 1);
  assert.equal(new Set([...second.buffers, ...others]).size, 2);
});

test("counting does not walk over the keys, nor over the rest of the range for each page of an older revision", async () => {
  const store = await storeWith(2_000, "v");
  const from = (key: number, more = {}) =>
    range(keyOf(key), { rangeEnd: keyOf(1_900), countOnly: true, ...more });
  assert.equal(readAll(store, from(5)).spent, 0);
  const { revision } = store;
  applyCommand(store, del(keyOf(1_000), keyOf(1_500)));
  let spent = 0;
  for (let key = 0; key < 2_000; key += 100) {
    const page = readAll(store, from(key, { revision }));
    assert.equal(page.list.count, 1_900 - key);
    spent += page.spent;
  }
  assert.ok(spent <= 2 * 1_900, `${spent} keys were visited`);
  assert.equal(readAll(store, from(0)).list.count, 1_400);
});
