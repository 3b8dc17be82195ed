// Values as JavaScript: what is printed can be pasted.
import assert from "node:assert/strict";
import { test } from "node:test";
import { literalOf } from "./literal.js";

test("the literal of a value evaluates to the same value", () => {
  const shared = [1, 2];
  for (const value of [
    { add: 'a "b"\n', "not a name": [1, -0, Number.NaN, null, undefined, true] },
    { at: new Date(5), big: 12n, bytes: Uint8Array.of(1, 2), buffer: Buffer.of(3), empty: {} },
    new Map<unknown, unknown>([[{ key: 1 }, new Set(["x"])]]),
    { one: shared, other: shared },
  ]) {
    assert.deepEqual(new Function(`return ${literalOf(value)}`)(), value);
  }
});

test("what has no literal is described in a comment", () => {
  const cyclic: { self?: unknown } = {};
  cyclic.self = cyclic;
  assert.equal(literalOf(cyclic), "{ self: /* itself */ }");
  assert.equal(
    literalOf([
      () => {},
      new (class Job {
        run() {}
      })(),
    ]),
    "[/* a function */, /* an instance of Job */]",
  );
});

test("objects that are shared very often are not written every time", () => {
  let value: unknown[] = [];
  for (let i = 0; i < 100; i += 1) value = [value, value];
  assert.ok(literalOf(value).length < 200_000);
});
