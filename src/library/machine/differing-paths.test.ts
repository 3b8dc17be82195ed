// Values are compared by content.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { differingPaths } from "./differing-paths.js";

test("a copy has no differences, and what has none is equal for Node.js", async () => {
  const value = fc.anything({
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSet: true,
    withTypedArray: true,
    maxKeys: 2,
  });
  const agrees = (a: unknown, b: unknown) => {
    assert.deepEqual(differingPaths(a, structuredClone(a)), []);
    if (differingPaths(a, b).length === 0) assert.ok(isDeepStrictEqual(a, b));
  };
  await fc.assert(fc.property(value, value, agrees), { seed: 1, numRuns: 500 });
});

test("the paths name fields and elements, also beside a cycle", () => {
  const make = (n: number, more: object) => {
    const value = { list: [0, { "a b": n }], map: new Map([[1, n]]), self: {}, ...more };
    value.self = value;
    return value;
  };
  assert.deepEqual(differingPaths(make(1, {}), make(2, { added: 1 })), [
    ".added",
    '.list[1]["a b"]',
    ".map[0][1]",
  ]);
});

test("a field that is undefined differs from none, and an instance of a class even from itself", () => {
  assert.deepEqual(differingPaths({}, { a: undefined }), [".a"]);
  const url = new URL("http://localhost");
  assert.deepEqual(differingPaths([url], [url]), ["[0]"]);
});
