// The tree of keys against a plain array, with enough keys for three levels.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../base/random.js";
import { KeyTree, NO_KEY } from "./key-tree.js";

const KEYS = 12_000;
const keyOf = (id: number) => String(id).padStart(5, "0");

for (const loaded of [0, 1, 57, 4_000]) {
  test(`finds, visits and counts like a plain array while it grows and shrinks, after loading ${loaded} keys`, () => {
    const random = new Random(loaded);
    // By id, which sorts like the key.
    const states = new Array<"absent" | "live" | "deleted">(KEYS).fill("absent");
    const idsIn = (from: number, to: number) =>
      states.flatMap((state, id) => (state !== "absent" && id >= from && id < to ? [id] : []));
    const tree = new KeyTree((id) => states[id] === "live");
    for (let i = 0; i < loaded; i += 1) states[3 * i] = i % 5 === 0 ? "deleted" : "live";
    tree.load(idsIn(0, KEYS).map(keyOf), idsIn(0, KEYS));

    const toggle = (id: number) => {
      states[id] = states[id] === "live" ? "deleted" : "live";
      tree.addLive(keyOf(id), states[id] === "live" ? 1 : -1);
    };
    const add = (id: number) => {
      if (states[id] !== "absent") return toggle(id);
      states[id] = id % 7 === 0 ? "deleted" : "live";
      tree.add(keyOf(id), id);
    };
    const remove = (id: number) => {
      if (states[id] === "live") toggle(id);
      if (states[id] === "deleted") tree.remove(keyOf(id));
      states[id] = "absent";
    };
    const check = () => {
      const from = random.below(KEYS);
      const to = random.below(KEYS + 1);
      const end = to === KEYS ? null : keyOf(to);
      const visited: number[] = [];
      tree.visit(keyOf(from), end, (key, id) => key === keyOf(id) && visited.push(id) > 0);
      assert.deepEqual(visited, idsIn(from, to));
      assert.equal(tree.liveBelow(end), idsIn(0, to).filter((id) => states[id] === "live").length);
      assert.equal(tree.get(keyOf(from)), states[from] === "absent" ? NO_KEY : from);
      assert.equal(tree.size, idsIn(0, KEYS).length);
    };

    for (const change of [add, remove, add, remove]) {
      for (let round = 0; round < 30; round += 1) {
        for (let i = 0; i < 1_000; i += 1) change(random.below(KEYS));
        // Neighbours as well, so that whole nodes come and go.
        const first = random.below(KEYS - 400);
        for (let id = first; id < first + 400; id += 1) (round % 4 === 0 ? add : change)(id);
        check();
      }
    }
    for (let id = 0; id < KEYS; id += 1) remove(id);
    check();
    add(1);
    assert.deepEqual([tree.get(keyOf(1)), tree.liveBelow(null)], [1, 1]);
  });
}
