// A copy has the same data as the original and shares nothing with it. No value is rejected.
import assert from "node:assert/strict";
import { test } from "node:test";
import { copyOf, copyOfThrown } from "./copy.js";

class Counter {
  #total = 1;
  get total(): number {
    return this.#total;
  }
}

const match = "abc".match(/b/)!;
const DATA: Record<string, () => unknown> = {
  objects: () => ({ a: { b: [1, { c: undefined }] }, n: null }),
  "objects without prototype": () => Object.assign(Object.create(null), { a: [1] }),
  "keys that JSON made": () => JSON.parse('{ "__proto__": { "a": 1 } }'),
  "arrays with holes": () => Object.assign(new Array(3), { 0: 1, 2: [2] }),
  "long arrays": () => Array.from({ length: 5000 }, (_, i) => ({ i })),
  "arrays with named properties": () => Object.assign([...match], { index: 1, groups: { a: "b" } }),
  "maps, sets and dates": () => new Map<unknown, unknown>([[{ a: 1 }, new Set([new Date(5)])]]),
  bytes: () => ({ all: Uint8Array.of(1, 2), node: Buffer.from("ab"), more: Float64Array.of(0.5) }),
  "symbols as keys": () => ({ [Symbol.for("s")]: { a: 1 } }),
};

/** All objects that can be reached from a value. */
function partsOf(value: unknown, parts = new Set<unknown>()): Set<unknown> {
  if (typeof value !== "object" || value === null || parts.has(value)) return parts;
  parts.add(value);
  if (ArrayBuffer.isView(value)) return parts.add(value.buffer);
  const inside = value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
  for (const part of inside) partsOf(part, parts);
  return parts;
}

for (const [name, make] of Object.entries(DATA)) {
  test(`${name} are copied`, () => {
    const value = make();
    const copy = copyOf(value);
    assert.deepStrictEqual(copy, make());
    const parts = partsOf(value);
    for (const part of partsOf(copy)) assert.ok(!parts.has(part));
  });
}

test("cycles and repeated objects are preserved", () => {
  const job = { self: null as unknown };
  job.self = job;
  const [one, other] = copyOf([job, job]) as [typeof job, typeof job];
  assert.equal(one, other);
  assert.equal(one.self, one);
  assert.notEqual(one, job);
});

test("anything but plain data is passed on as it is", () => {
  const throwing = Object.defineProperty({}, "a", {
    enumerable: true,
    get() {
      throw new Error("not now");
    },
  });
  for (const value of [new Counter(), () => 1, /a/, Promise.resolve(1), throwing, 5n]) {
    assert.equal(copyOf(value), value);
  }
  assert.equal((copyOf({ counter: new Counter() }) as { counter: Counter }).counter.total, 1);
});

test("an error stays the same object, with copies of its details", () => {
  const details = { a: [1] };
  const error = Object.assign(new RangeError("no"), { details });
  assert.equal(copyOfThrown(error), error);
  assert.deepEqual(error.details, details);
  assert.notEqual(error.details, details);
  const frozen = Object.freeze(Object.assign(new Error("no"), { details }));
  assert.equal(copyOfThrown(frozen), frozen);
});
