// A finished call leaves nothing in V8's old generation. Otherwise a busy process grows until its next full collection.
import assert from "node:assert/strict";
import { test } from "node:test";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { createReplica, jsonMachine } from "../../src/index.js";
import { createNode, jsonObject } from "../../src/objects/index.js";
import { freePort } from "../support/free-port.js";
import { scratchFolder } from "../support/scratch-folder.js";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as (options?: { type: "minor" }) => void;

const CALLS = 100;
const BALLAST_BYTES = 80_000;

function oldBytes(): number {
  return getHeapSpaceStatistics().find(({ space_name }) => space_name === "old_space")!.space_used_size;
}

/** Each call gets a signal with a large array, which survives a minor collection only if the call's record does. */
async function assertLeavesNothing(call: (options: { signal: AbortSignal }) => Promise<unknown>) {
  const callOnce = () => {
    const ballast = new Array(BALLAST_BYTES / 8).fill(0.5);
    const signal = { aborted: false, addEventListener() {}, removeEventListener() {}, ballast };
    return call({ signal: signal as unknown as AbortSignal });
  };
  await callOnce();
  collect();
  const before = oldBytes();
  for (let i = 0; i < CALLS; i += 1) await callOnce();
  // An object moves to the old generation when it survives its second collection.
  collect({ type: "minor" });
  collect({ type: "minor" });
  const grown = oldBytes() - before;
  assert.ok(grown < (CALLS * BALLAST_BYTES) / 4, `the old generation has grown by ${grown} bytes`);
}

const counter = {
  initial: { count: 0 },
  commands: { add: (state: { count: number }, amount: number) => (state.count += amount) },
  queries: { plus: (state: { count: number }, amount: number) => state.count + amount },
};

async function alone() {
  return { id: 1, members: { 1: `127.0.0.1:${await freePort()}` }, dataDir: scratchFolder() };
}

test("the calls of a replica leave nothing behind", async (t) => {
  const replica = createReplica({ ...(await alone()), machine: jsonMachine(counter) });
  t.after(() => replica.close());
  await replica.ready();
  await t.test("commands", () => assertLeavesNothing((options) => replica.commands.add(1, options)));
  await t.test("reads", () => assertLeavesNothing((options) => replica.queries.plus(1, options)));
});

test("the commands of objects leave nothing behind", async (t) => {
  const node = createNode({ ...(await alone()), objects: { counter: jsonObject(counter) } });
  t.after(() => node.close());
  await node.ready();
  await assertLeavesNothing((options) => node.objects.counter.get("one").commands.add(1, options));
});
