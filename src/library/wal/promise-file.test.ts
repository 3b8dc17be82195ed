// The copies of the promise on disk: both formats can be read, and if the copies differ, the manifest comes from a
// single one.
import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "../../base/crc32.js";
import { LAST_SLOT } from "../../paxos/terms/ballot.js";
import { decodePromise, encodePromise, isBehind, newestOf, type PromiseState } from "./promise-file.js";

const state = (numbers: Partial<PromiseState>): PromiseState => ({
  promised: 0,
  lowest: 0,
  highest: 0,
  compactedUpTo: 0,
  sequence: 0,
  ...numbers,
});

test("all numbers can be read back, even the largest", () => {
  const large = state({
    promised: LAST_SLOT,
    lowest: 2 ** 32 - 2,
    highest: 2 ** 32 - 1,
    compactedUpTo: LAST_SLOT - 1,
    sequence: 2 ** 40 + 1,
  });
  for (const one of [state({}), large]) assert.deepEqual(decodePromise(encodePromise(one), "promise-a"), one);
});

/** The bytes of a copy in `format`, as written by a version that did not know the later fields. */
function ofFormat(format: number, known: PromiseState): Uint8Array {
  const bytes = encodePromise(known);
  const view = new DataView(bytes.buffer);
  view.setUint32(8, format, true);
  view.setUint32(4, crc32(bytes, 0, 8), true);
  return bytes;
}

test("format 1 can be read and means that nothing is compacted, and a newer format is refused", () => {
  const old = state({ promised: 65537 * 2 ** 20, lowest: 3, highest: 9 });
  assert.deepEqual(decodePromise(ofFormat(1, old), "promise-b"), old);
  assert.throws(
    () => decodePromise(ofFormat(4, old), "promise-b"),
    /promise-b has format 4.*supports 3: start/,
  );
});

test("a lease takes format 3, and the longer one of two copies counts", () => {
  const none = state({ highest: 2 });
  const long = state({ leaseMs: 550 });
  assert.deepEqual([encodePromise(none)[8], encodePromise(long)[8]], [2, 3]);
  assert.deepEqual(decodePromise(encodePromise(long), "promise-a"), long);
  assert.deepEqual(newestOf([none, long]), { ...none, leaseMs: 550 });
  assert.equal(isBehind(none, newestOf([none, long])), true);
});

test("one changed bit anywhere makes a copy invalid", () => {
  const bytes = encodePromise(state({ promised: 7, lowest: 2, highest: 4, compactedUpTo: 90, sequence: 33 }));
  for (let bit = 0; bit < 64 * 8; bit += 1) {
    const copy = bytes.slice();
    copy[bit >> 3]! ^= 1 << (bit % 8);
    assert.equal(decodePromise(copy, "promise-a"), null);
  }
});

const older = state({ promised: 9, lowest: 2, highest: 5, compactedUpTo: 40, sequence: 300 });

test("of two copies, the higher promise and the newer manifest count, and manifests are never mixed", () => {
  const newer = [
    state({ promised: 7, lowest: 4, highest: 5, compactedUpTo: 70, sequence: 500 }),
    state({ promised: 7, lowest: 2, highest: 5, compactedUpTo: 41, sequence: 300 }),
    state({ promised: 7, lowest: 2, highest: 6, compactedUpTo: 40, sequence: 300 }),
    state({ promised: 7, lowest: 3, highest: 5, compactedUpTo: 40, sequence: 350 }),
  ];
  for (const copy of newer) {
    const expected = { ...copy, promised: 9 };
    assert.deepEqual(newestOf([older, copy]), expected);
    assert.deepEqual(newestOf([copy, older]), expected);
    assert.deepEqual([isBehind(older, expected), isBehind(copy, expected)], [true, true]);
    assert.equal(isBehind(expected, expected), false);
  }
  assert.deepEqual(newestOf([null, older]), older);
  assert.deepEqual(newestOf([older, null]), older);
  assert.equal(isBehind(null, older), true);
  assert.equal(isBehind({ ...older, promised: 8 }, older), true);
});
