// Digests take time in proportion to the objects of a state, tell states apart, and agree with those of Synod 0.2.0.
import assert from "node:assert/strict";
import { test } from "node:test";
import { digestState, stateBytes, stateIn } from "./json-state.js";
import { StateNotWritable } from "./machine.js";

/** Fails after `mostSteps`. */
function digestOf(state: unknown, protocolVersion?: number, mostSteps = 100): number {
  const steps = digestState(state, protocolVersion);
  for (let i = 0; i < mostSteps; i += 1) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
  return assert.fail("too many steps");
}

/** Each points to the two before it. */
function tasks(count: number): { name: string; needs: unknown[] }[] {
  const all: ReturnType<typeof tasks> = [];
  for (let i = 0; i < count; i += 1) all.push({ name: `task ${i}`, needs: all.slice(-2) });
  return all;
}

test("shared objects are read once, in whatever order they are met, and also before a cycle", () => {
  const cycle: unknown[] = [];
  cycle.push({ back: cycle });
  for (const state of [tasks(2000), tasks(2000).reverse(), [tasks(2000), cycle]]) {
    for (const version of [5, undefined]) {
      assert.equal(digestOf(stateIn(stateBytes(state)), version), digestOf(state, version));
    }
  }
});

test("a digest does not depend on whether equal parts are one object", () => {
  const shared = tasks(14);
  assert.equal(digestOf(JSON.parse(JSON.stringify(shared)), 5), digestOf(shared, 5));
});

test("states that differ anywhere have different digests", () => {
  const long = "x".repeat(5000);
  const changed = tasks(60);
  changed[0]!.name = "another";
  const states = [
    ...[0, -0, 1, 2 ** 32, Number.NaN, 1n, -1n, "", "\0", "1", "ab", "ba", null, undefined, true, false],
    ...[long, `${long}y`, `${long}z`, [], [[]], [[], []], [[[]]], [undefined], new Array(1), [1, 2], [2, 1]],
    ...[
      {},
      Object.create(null),
      { a: 1 },
      { b: 1 },
      { a: 1, b: 1 },
      { b: 1, a: 1 },
      new Date(0),
      new Date(1),
    ],
    ...[new Map(), new Map([[1, 2]]), new Map([[2, 1]]), new Set(), new Set([1, 2]), tasks(60), changed],
    ...[Uint8Array.of(1), Uint8Array.of(2), Buffer.of(1), Buffer.from(`${long}y`), Buffer.from(`${long}z`)],
  ];
  assert.equal(new Set(states.map((state) => digestOf(state, 5))).size, states.length);
});

test("a long string is hashed in many steps", () => {
  assert.throws(() => digestOf("x".repeat(3e6), 5, 10), /too many steps/);
});

test("beside Synod 0.2.0 a digest is the one that it computes, or there is none", () => {
  const cycle: unknown[] = [1];
  cycle.push(cycle);
  let deep: unknown[] = [];
  for (let i = 0; i < 2000; i += 1) deep = [deep];
  const states = [{ tasks: tasks(20), at: new Date(5), all: new Map([["ü", 1n]]) }, cycle, deep];
  for (const version of [4, undefined]) {
    // That release has computed these.
    assert.deepEqual(
      states.map((state) => digestOf(state, version)),
      [8290915241005840, 1117860967717268, 8063696204214050],
    );
  }
  assert.throws(() => digestOf(tasks(60), 4), StateNotWritable);
});
