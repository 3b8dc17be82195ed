// JavaScript that the generated commands of ordinary-code.test.ts do not write.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "./json-machine.js";

test("a query that freezes what it reads never gets the state itself", () => {
  const machine = jsonMachine({
    initial: { list: Array.from({ length: 1200 }, (_, n) => ({ n })) },
    commands: { count: (s) => ++s.list[0]!.n },
    queries: { top: (s) => s.list.filter(({ n }) => n < 3).map((item) => Object.freeze(item)) },
  });
  for (let i = 0; i < 110; i += 1) assert.equal((machine.query("top") as unknown[]).length, 3);
  assert.equal(machine.apply("count", 1), 1);
});

test("an instance of a class in the result keeps its own objects, and constants are restored all the same", () => {
  const constant = { tags: [] as string[] };
  const machine = jsonMachine({
    initial: { user: { tags: [] as string[] }, notes: [] as string[] },
    commands: {
      add(s) {
        s.user = { ...constant };
        s.user.tags.push("a");
        s.notes = [];
        s.notes.push("b");
        return Object.assign(new Error("a warning"), { notes: s.notes });
      },
    },
    queries: {},
  });
  assert.deepEqual(machine.apply("add", 1).notes, ["b"]);
  assert.deepEqual(constant.tags, []);
  assert.deepEqual(machine.state, { user: { tags: ["a"] }, notes: ["b"] });
});

test("iterators go on after they were destructured", () => {
  const rest = (iterator: Iterable<unknown>) => {
    const [_first] = iterator;
    return [...iterator];
  };
  const machine = jsonMachine({
    initial: { list: [1, 2], set: new Set([1, 2]), map: new Map([1, 2].entries()) },
    commands: { rests: (s) => [s.list.values(), s.set.keys(), s.map.values()].map(rest) },
    queries: {},
  });
  assert.deepEqual(machine.apply("rests", 1), [[2], [2], [2]]);
});

test("a hidden property on a Map is refused, and cloned bytes still share their memory", () => {
  const machine = jsonMachine({
    initial: { map: new Map() },
    commands: {
      hide: (s) => void Object.defineProperty(s.map, "n", { value: 1 }),
      clone() {
        const bytes = new Uint8Array(2);
        const [whole, part] = structuredClone([bytes, bytes.subarray(1)]);
        whole!.fill(5);
        return part![0];
      },
    },
    queries: {},
  });
  assert.throws(() => machine.apply("hide", 1), /state\.map has a property that is not enumerable/);
  assert.equal(machine.apply("clone", 2), 5);
});
