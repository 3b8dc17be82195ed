// What the search of shards does not have: deletions on a full disk, and large arguments.
import assert from "node:assert/strict";
import { test } from "node:test";
import { NoSpace, OutcomeUnknown } from "../../../index.js";
import type { LogCommand } from "../../machine/object-machine.js";
import type { RoutedCall } from "../../machine/objects.js";
import { Group, type ObjectReplica } from "../../node/group.js";
import { Batcher } from "./batcher.js";

/** Each call returns the name of its command. */
async function propose(calls: Record<string, number>, errorFor?: (names: string[]) => Error | null) {
  const proposed: string[][] = [];
  const replica = {
    async propose(command: LogCommand) {
      const { batch, routed } = command as { batch?: RoutedCall[]; routed: RoutedCall };
      const names = (batch ?? [routed]).map(([, call]) => call[1]);
      proposed.push(names);
      const error = errorFor?.(names);
      if (error) throw error;
      return batch ? { outcomes: names, skipped: [] } : names[0];
    },
  };
  const batcher = new Batcher(new Group(replica as unknown as ObjectReplica, null!));
  const outcomes = await Promise.all(
    Object.entries(calls).map(([name, bytes], i) =>
      batcher
        .propose(
          [
            [1, 1, i + 1, 0],
            ["cart/ada", name, ""],
          ],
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
