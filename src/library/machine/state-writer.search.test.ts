// Every value can be read back unchanged, however the bytes are split into chunks. Values for which that is impossible
// are rejected with their path.
import assert from "node:assert/strict";
import { test } from "node:test";
import { StateNotWritable } from "./machine.js";
import { StateReader } from "./state-reader.js";
import { StateWriter } from "./state-writer.js";

function write(state: unknown): Uint8Array {
  const writer = new StateWriter(state, true);
  const chunks: Uint8Array[] = [];
  for (let chunk = writer.next(); chunk !== null; chunk = writer.next()) chunks.push(chunk.slice());
  return Buffer.concat(chunks);
}

function read(bytes: Uint8Array, cut = bytes.length): unknown {
  const reader = new StateReader();
  for (let at = 0; at < bytes.length; at += cut) reader.add(bytes.slice(at, at + cut));
  return reader.finish();
}

class Point {
  readonly x = 1;
}

class Counter {
  total = 0;
  add(): void {
    this.total += 1;
  }
}

class Stack extends Array<number> {
  get top(): number | undefined {
    return this.at(-1);
  }
}

const sparse: unknown[] = [1];
sparse[5] = undefined;
sparse.length = 9;

const VALUES: Record<string, unknown> = {
  primitives: [null, undefined, true, false, "", "text", 0, -0, 1, -1, 127, 128, 2 ** 53 - 1, 1 - 2 ** 53],
  numbers: [NaN, Infinity, -Infinity, 0.1, 2 ** 53, 1e300, -5e-324],
  bigints: [0n, -1n, 123456789012345678901234567890n],
  texts: ["\u00ff", "\u0100", "ü😀", "\ud800", "\udc00a", "x".repeat(70_000), "€".repeat(40_000)],
  dates: [new Date(0), new Date(-1.5e12)],
  collections: [
    new Map<unknown, unknown>([
      ["a", new Set([1, [2]])],
      [{ b: 1 }, undefined],
    ]),
    new Map(),
    new Set(),
  ],
  bytes: [Uint8Array.of(1, 2, 3), Buffer.from("abc"), new Uint8Array(0), new Uint8Array(100_000).fill(7)],
  holes: sparse,
  objects: [{}, { b: 1, a: undefined, 7: 0 }, Object.assign(Object.create(null), { a: 1 })],
  keys: [{ "": 1, ["k".repeat(40_000)]: 2, after: 3 }, JSON.parse('{ "__proto__": { "a": 1 }, "b": 2 }')],
  nothing: undefined,
};

for (const [name, value] of Object.entries(VALUES)) {
  test(`${name} can be read back unchanged`, () => {
    const bytes = write(value);
    assert.deepStrictEqual(read(bytes), value);
    assert.deepStrictEqual(read(bytes, 1000), value);
    assert.ok(Buffer.from(write(read(bytes))).equals(bytes), "and are written alike");
  });
}

test("an object that occurs twice, or contains itself, is still a single object afterwards", () => {
  const job = { name: "a" };
  const state = {
    jobs: [job, { name: "b" }],
    last: job,
    self: null as unknown,
    days: new Map([[job, new Date(1)]]),
  };
  state.self = state;
  const back = read(write(state)) as typeof state;
  assert.equal(back.last, back.jobs[0]);
  assert.equal(back.self, back);
  assert.deepEqual(back.days.get(back.last), new Date(1));
});

test("an invalid date stays invalid", () => {
  const back = read(write(new Date(Number.NaN)));
  assert.ok(back instanceof Date && Number.isNaN(back.getTime()));
});

test("an instance of a class without methods becomes its fields", () => {
  assert.deepStrictEqual(read(write([new Point()])), [{ x: 1 }]);
});

test("a linked list of a million elements does not overflow the stack", () => {
  let list: { next: unknown } = { next: null };
  for (let i = 0; i < 1e6; i += 1) list = { next: list };
  let back = read(write(list)) as typeof list | null;
  let length = 0;
  for (; back !== null; back = back.next as typeof list | null) length += 1;
  assert.equal(length, 1e6 + 1);
});

test("the size of chunks does not depend on the size of the state", () => {
  const writer = new StateWriter({ text: "x".repeat(3e6), all: new Array(1e6).fill({ a: "b" }) }, true);
  let chunks = 0;
  for (let chunk = writer.next(); chunk !== null; chunk = writer.next()) {
    assert.ok(chunk.length < 300_000);
    chunks += 1;
  }
  assert.ok(chunks > 40);
});

const REFUSED: [string, unknown][] = [
  ["state.users.ann is a function", { users: { ann: () => {} } }],
  ['state["a b"][1] is a symbol', { "a b": [0, Symbol("s")] }],
  ["state.at is an instance of Counter", { at: new Counter() }],
  ["state.later is an instance of Promise", { later: Promise.resolve() }],
  ['state.days.get("mon") is an instance of RegExp', { days: new Map([["mon", /a/]]) }],
  ["a key of state.days is a function", { days: new Map([[() => {}, 1]]) }],
  ["a value of state.all is an instance of WeakMap", { all: new Set([new WeakMap()]) }],
  ['state.found is an array with a property named "index"', { found: "abc".match(/b/) }],
  ["state.undo is an instance of Stack", { undo: Stack.of(1, 2) }],
  ['state.seats is a Map with a property named "free"', { seats: Object.assign(new Map(), { free: 3 }) }],
  ['state.seen is a Set with a property named "last"', { seen: Object.assign(new Set(), { last: 3 }) }],
  ['state.at is a Date with a property named "zone"', { at: Object.assign(new Date(0), { zone: "UTC" }) }],
  ["state.tagged has a symbol as a key", { tagged: { [Symbol("s")]: 1 } }],
];

for (const [text, state] of REFUSED) {
  test(`refused: ${text}`, () => {
    assert.throws(
      () => write(state),
      (error) => error instanceof StateNotWritable && error.message === text,
    );
  });
}

test("bytes in another format are rejected", () => {
  const bytes = write({ a: [1, 2, 3] });
  for (const bad of [
    bytes.subarray(0, -1),
    Uint8Array.of(...bytes, 0),
    Uint8Array.of(2, 1),
    Uint8Array.of(1, 99),
  ]) {
    assert.throws(() => read(bad), /not a state that a JSON machine has written/);
  }
});
