// Long reads, as callers of a replica see them.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StateMachine } from "../../src/library/machine/machine.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { range } from "../../src/server/kv/requests/requests-for-tests.js";
import { MemoryCluster } from "../support/memory-cluster.js";

test("a machine gets the abort signal of a read and can stop", async () => {
  const machine = (): StateMachine<null, null, null, string> => ({
    encode: () => new Uint8Array(1),
    decode: () => null,
    apply: () => null,
    query: (_, signal) =>
      new Promise((_resolve, reject) => signal?.addEventListener("abort", () => reject(signal.reason))),
    async *snapshot() {},
    restore: async () => {},
  });
  const cluster = new MemoryCluster({ replicas: 1, machine });
  await cluster.startAll();
  for (const local of [false, true]) {
    const controller = new AbortController();
    const read = cluster.replica(1).read(null, { local, signal: controller.signal });
    await cluster.clock.settle(Promise.race([read, new Promise(setImmediate)]));
    controller.abort(new Error("nobody waits"));
    await assert.rejects(read, /nobody waits/);
  }
  await cluster.closeAll();
});

test("a long read ends with `Closed` when its replica is closed", async () => {
  let isSlow = false;
  const turn = () => (isSlow ? new Promise<void>((resolve) => setImmediate(resolve)) : Promise.resolve());
  const machine = () => KvMachine.open(new MemoryRecordStore(undefined, turn));
  const cluster = new MemoryCluster({ replicas: 1, machine });
  await cluster.startAll();
  // Otherwise the read would end while `close` commits the first roster.
  await cluster.clock.pass(10_000);
  isSlow = true;
  const request = range("\0", { rangeEnd: "\0" });
  const read = cluster.replica(1).read({ kind: "range", request }, { local: true });
  const ended = assert.rejects(read, { name: "Closed", message: /replica 1 is closed/ });
  await cluster.closeAll();
  await ended;
});
