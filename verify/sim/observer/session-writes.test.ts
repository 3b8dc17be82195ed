// Writes of sessions, with the results that a correct machine and wrong ones would give.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SessionWrite } from "../../../src/server/kv/state/client-sessions.js";
import type { KvResult } from "../../../src/server/kv/state/commands.js";
import { SessionWrites } from "./session-writes.js";

const write = (number: number, settled = 0): SessionWrite => ({ session: 7, number, settled });
const putAt = (revision: number): KvResult => ({
  kind: "put",
  revision,
  response: { header: undefined, prevKv: undefined },
});
const confirmed: KvResult = { kind: "refused", revision: 9, refusal: "writeNumber" };

function add(...steps: readonly [SessionWrite, KvResult][]): boolean[] {
  const writes = new SessionWrites();
  return steps.map(([one, result]) => writes.add(one, result));
}

test("a write takes effect once, in any order, and not after its answer was confirmed", () => {
  const effects = add(
    [write(2), putAt(2)],
    [write(1), putAt(3)],
    [write(2), putAt(2)],
    [write(3, 2), putAt(4)],
    [write(1), confirmed],
  );
  assert.deepEqual(effects, [true, true, false, true, false]);
});

test("reports a repeat with another result, and a late copy that is executed", () => {
  assert.throws(
    () => add([write(1), putAt(2)], [write(1), putAt(3)]),
    /exactlyOnce: write 1 of session 7 has another result when it is repeated/,
  );
  assert.throws(
    () => add([write(1), putAt(2)], [write(2, 1), putAt(3)], [write(1), putAt(4)]),
    /exactlyOnce: write 1 of session 7 is executed after its answer was confirmed/,
  );
  assert.throws(() => add([write(1), confirmed]), /exactlyOnce: write 1 of session 7 is refused/);
});
