// Views of a state that the program uses after their command has ended.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ObjectRecording } from "./object-recording.js";

const initial = () => ({
  cents: 1,
  items: [{ n: 1 }, { n: 2 }],
  tags: new Set(["a"]),
  byName: new Map([["a", { n: 1 }]]),
});
type State = ReturnType<typeof initial>;

/** Each runs in a command, and returns what it does later. */
const CHANGES: Record<string, (state: State) => () => unknown> = {
  "an assignment": (state) => () => (state.cents += 1),
  "a deletion": (state) => () => Reflect.deleteProperty(state, "cents"),
  "a push": (state) => () => state.items.push({ n: 3 }),
  "a loop that empties a list":
    ({ items }) =>
    () => {
      while (items.length > 0) items.pop();
    },
  "an addition to a set":
    ({ tags }) =>
    () =>
      tags.add("b"),
  "a change in a map":
    ({ byName }) =>
    () =>
      (byName.get("a")!.n = 5),
};

for (const [name, begin] of Object.entries(CHANGES)) {
  test(`${name} after the command is reported and has no effect, even within that of another object`, () => {
    for (const isInOther of [false, true]) {
      const reported = new Set();
      const recording = new ObjectRecording((id) => reported.add(id));
      const state = initial();
      const later = recording.runOn("t/a", state, (view) => begin(view as State)) as () => unknown;
      if (isInOther) recording.runOn("t/b", initial(), () => void later());
      else later();
      assert.deepEqual([state, [...reported]], [initial(), ["t/a"]]);
      recording.runOn("t/a", state, (view) => void begin(view as State)());
      assert.notDeepEqual(state, initial());
    }
  });
}

test("a loop that goes on after an await changes nothing, and late reads work", async () => {
  let reports = 0;
  const recording = new ObjectRecording(() => (reports += 1));
  const state = initial();
  const goOn = async (view: State) => {
    await null;
    assert.deepEqual(
      [JSON.stringify(view.items), [...view.tags], view.byName.size],
      ['[{"n":1},{"n":2}]', ["a"], 1],
    );
  };
  const change = async ({ items }: State) => {
    for (const item of items) item.n = await 0;
  };
  await recording.runOn("t/a", state, (view) => goOn(view as State));
  assert.equal(reports, 0);
  await recording.runOn("t/a", state, (view) => change(view as State));
  assert.ok(reports >= 2);
  assert.deepEqual(state, initial());
});
