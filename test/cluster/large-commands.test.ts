// Commands near the size limit of a cluster. Rule: a command that is too long is refused where it is proposed, before
// it gets a number, and everything after it goes on.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StateMachine } from "../../src/library/machine/machine.js";
import { MAX_COMMAND_BYTES, MAX_COMMAND_BYTES_ALONE } from "../../src/library/replica/calls/command-limit.js";
import { CommandTooLarge } from "../../src/library/replica/calls/errors.js";
import { MemoryCluster } from "../support/memory-cluster.js";

/** Its commands are lengths, which it adds up. */
function sums(): StateMachine<number, number, null, number> {
  let sum = 0;
  return {
    encode: (length) => new Uint8Array(length),
    decode: (bytes) => bytes.length,
    apply: (length) => {
      sum += length;
      return sum;
    },
    query: () => sum,
    async *snapshot() {
      yield new TextEncoder().encode(String(sum));
    },
    async restore(chunks) {
      let text = "";
      for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
      sum = Number(text);
    },
  };
}

test("leaders and followers refuse a command above the limit, and propose nothing", async () => {
  const cluster = new MemoryCluster({ replicas: 3, machine: sums });
  await cluster.startAll();
  for (const id of cluster.ids) {
    const before = cluster.replica(id).status().chosenUpTo;
    await assert.rejects(
      cluster.clock.settle(cluster.replica(id).propose(MAX_COMMAND_BYTES + 1)),
      (error) => {
        assert.ok(error instanceof CommandTooLarge);
        assert.deepEqual(
          [error.code, error.size, error.limit],
          ["COMMAND_TOO_LARGE", MAX_COMMAND_BYTES + 1, MAX_COMMAND_BYTES],
        );
        assert.match(error.message, /67108865 bytes was not proposed: the limit is 67108864 bytes/);
        return true;
      },
    );
    assert.equal(cluster.replica(id).status().chosenUpTo, before);
  }
  assert.equal(await cluster.clock.settle(cluster.replica(2).propose(7)), 7);
  await cluster.closeAll();
});

test("a cluster of one accepts longer ones, and executes them again after a restart", async () => {
  assert.ok(MAX_COMMAND_BYTES_ALONE > MAX_COMMAND_BYTES);
  const cluster = new MemoryCluster({ replicas: 1, machine: sums });
  await cluster.startAll();
  const length = MAX_COMMAND_BYTES + 1;
  assert.equal(await cluster.clock.settle(cluster.replica(1).propose(length)), length);
  cluster.crash(1);
  await cluster.start(1);
  assert.equal(await cluster.clock.settle(cluster.replica(1).read(null)), length);
  await cluster.closeAll();
});
