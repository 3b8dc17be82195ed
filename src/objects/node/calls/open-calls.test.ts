// The rules of the table, with a way that leaves every step to the test.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../../test/support/wal-life.js";
import { Unavailable } from "../../../library/replica/calls/errors.js";
import { MemoryLimit } from "./memory-limit.js";
import { type CallKind, encodeCall, OpenCalls } from "./open-calls.js";

const FAILURE = { error: new Unavailable("no effect"), doubt: "in doubt" };

function opened(kind: CallKind) {
  const clock = new ManualClock();
  const memory = new MemoryLimit(100);
  const way = { send() {}, check() {}, whyLate: () => FAILURE, onClosing() {} };
  const table = new OpenCalls<null, string>(way, { clock, requestTimeoutMs: 1000, memory });
  const controller = new AbortController();
  const result = table.open(kind, null, 60, controller.signal);
  return { clock, memory, table, controller, result, call: [...table.unsent][0]! };
}

const ENDS: Record<string, (scene: ReturnType<typeof opened>) => void> = {
  "its deadline": ({ clock }) => clock.advance(2000),
  "an abort": ({ controller }) => controller.abort(FAILURE.error),
  "a stop": ({ table }) => table.failAll(FAILURE),
};

for (const [name, end] of Object.entries(ENDS)) {
  test(`shards doubt forgotten: after ${name}, the outcome is unknown exactly if an attempt of a write may have had an effect`, async () => {
    for (const [kind, attempts, code] of [
      ["write", [], "UNAVAILABLE"],
      ["write", ["refused", "refused"], "UNAVAILABLE"],
      ["write", ["refused", "waiting"], "OUTCOME_UNKNOWN"],
      ["write", ["lost", "refused"], "OUTCOME_UNKNOWN"],
      ["read", ["lost", "waiting"], "UNAVAILABLE"],
    ] as const) {
      const scene = opened(kind);
      const { table, call, result, memory } = scene;
      for (const attempt of attempts) {
        table.begin(call, attempt);
        if (attempt !== "waiting") table.withdraw(call, attempt === "lost");
      }
      end(scene);
      await assert.rejects(result, { code });
      assert.ok(table.isEmpty && table.unsent.size === 0 && memory.isIdle);
    }
  });
}

test("a retry has the same ticket, and the answer to a withdrawn attempt counts", async () => {
  const { table, call, result } = opened("write");
  const command = encodeCall({ id: "cart/ada", command: "add", once: "", argument: "tea" });
  const [first, second] = ["first", "second"].map((attempt) => {
    table.begin(call, attempt);
    const task = table.taskOf(call, command, 1, 1, null);
    table.withdraw(call, true);
    return task;
  });
  assert.deepEqual(first, { ...second, isRetry: false });
  assert.equal(second?.isRetry, true);
  table.answer(call, 7);
  assert.equal(await result, 7);
});

test("a stream has no deadline, and a call that would exceed the memory limit is refused", () => {
  const { table, clock, call } = opened("stream");
  clock.advance(2000);
  assert.equal(call.isOpen, true);
  assert.throws(() => table.open("write", null, 60, undefined), { code: "OVERLOADED" });
});
