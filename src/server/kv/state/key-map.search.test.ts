// The map for clients' keys, against `Map`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyMap } from "./key-map.js";

const keyOf = (length: number, number: number): string => String(number).padStart(length, "k");

test("short and long keys are set, replaced and deleted as in a Map", () => {
  const map = new KeyMap<number>();
  const model = new Map<string, number>();
  for (let step = 0; step < 150; step += 1) {
    const key = keyOf([3, 16_384, 40_000][step % 3]!, step % 10);
    for (const one of [map, model]) {
      if (step % 7 === 0) one.delete(key);
      else one.set(key, step);
    }
    assert.deepEqual([map.get(key), map.has(key)], [model.get(key), model.has(key)]);
  }
  assert.deepEqual(new Map(map), model);
  for (const key of model.keys()) map.delete(key);
  assert.ok(map.isEmpty);
});

test("no Map gets a key that V8 would hash by its length", (t) => {
  const set = t.mock.method(Map.prototype, "set");
  const map = new KeyMap<number>();
  for (const length of [16_383, 16_384, 40_000]) map.set(keyOf(length, 1), 1);
  const lengths = set.mock.calls.map(({ arguments: [key] }) => key.length);
  set.mock.restore();
  assert.equal(Math.max(...lengths), 16_383);
});
