// What the search of shards does not have: deletions on a full disk, and large arguments.
import assert from "node:assert/strict";
import { test } from "node:test";
import { NoSpace, OutcomeUnknown } from "../../../index.js";
import { type LogCommand, operationIn } from "../../machine/log-format.js";
import { Group, type ObjectReplica } from "../../node/group.js";
import { Batcher } from "./batcher.js";

/** Each call returns the name of its command. */
async function propose(calls: Record<string, number>, errorFor?: (names: string[]) => Error | null) {
  const proposed: string[][] = [];
  const replica = {
    async propose(command: LogCommand) {
      const operation = operationIn(command);
      assert.ok(operation.kind === "batch" || operation.kind === "routed");
      const batch = operation.kind === "batch" ? operation.calls : [operation.routed];
      const names = batch.map(({ call }) => call.command);
      proposed.push(names);
      const error = errorFor?.(names);
      if (error) throw error;
      return operation.kind === "batch" ? { outcomes: names, skipped: [] } : names[0];
    },
  };
  const batcher = new Batcher(new Group(replica as unknown as ObjectReplica, null!));
  const outcomes = await Promise.all(
    Object.entries(calls).map(([name, bytes], i) =>
      batcher
        .propose(
          {
            ticket: { node: 1, incarnation: 1, number: i + 1, settled: 0 },
            call: { id: "cart/ada", command: name, once: "", argument: undefined },
          },
          bytes,
          true,
        )
        .catch((error) => error),
    ),
  );
  return { proposed, outcomes };
}

test("a large call is proposed alone, and all keep their order", async () => {
  assert.deepEqual(await propose({ a: 1, b: 1, large: 1 << 20, c: 1, d: 1 }), {
    proposed: [["a", "b"], ["large"], ["c", "d"]],
    outcomes: ["a", "b", "large", "c", "d"],
  });
});

test("on a full disk, a call that frees space is not refused with its batch", async () => {
  const full = new NoSpace("the disk is full");
  const { outcomes } = await propose({ add: 1, drop: 1 }, (names) => (names.includes("add") ? full : null));
  assert.deepEqual(outcomes, [full, "drop"]);
});

test("the calls of a batch with an unknown outcome are not proposed again", async () => {
  const unknown = new OutcomeUnknown("no answer");
  assert.deepEqual(await propose({ a: 1, b: 1 }, () => unknown), {
    proposed: [["a", "b"]],
    outcomes: [unknown, unknown],
  });
});
