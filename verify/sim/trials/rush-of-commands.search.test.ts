// A rush of short commands keeps the leader, misleads no caller and no snapshot, and makes later slots short.
import assert from "node:assert/strict";
import { test } from "node:test";
import { rushOfCommands } from "./rush-of-commands.js";

const drain = () => new Promise<void>((resolve) => setImmediate(resolve));

for (const seed of [1, 2, 3, 4]) {
  test(`a rush of short commands, seed ${seed}`, async () => {
    const { violation, reached } = await rushOfCommands({ seed, drain });
    assert.equal(violation?.message, undefined);
    assert.ok(reached.has("a slot pauses between two commands"));
  });
}
