// Automatic compaction with a fake replica: who proposes it, and what happens if it fails.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { ReplicaStatus } from "../../library/replica/status.js";
import { PassingTime } from "../../testing/passing-time.js";
import { startAutoCompaction } from "./auto-compaction.js";

const HOUR_MS = 3_600_000;

test("the leader compacts, retries after a failure, and accepts that a revision is already compacted", async () => {
  const time = new PassingTime();
  let role: ReplicaStatus["role"] = "follower";
  let revision = 0;
  const answers: ("fails" | "compacted" | "done")[] = ["fails", "compacted", "done"];
  const proposed: number[] = [];
  const lines: string[] = [];
  const replica = {
    status: () => ({ role, isServing: true }) as ReplicaStatus,
    read: async () => ({ kind: "status", revision }) as never,
    propose: async (command: { request: { revision: number } }) => {
      proposed.push(command.request.revision);
      const answer = answers.shift();
      if (answer === "fails") throw new Error("no quorum");
      return (answer === "done" ? { kind: "compact" } : { kind: "refused", refusal: "compacted" }) as never;
    },
  };
  const logger = {
    info: () => lines.push("info"),
    warn: () => lines.push("warn"),
  };
  const stop = startAutoCompaction(
    { mode: "periodic", periodMs: HOUR_MS },
    replica as never,
    time,
    logger as never,
  );
  const ticks = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i += 1) {
      await setImmediate();
      revision += 1;
      await time.pass(HOUR_MS / 10);
      await setImmediate();
    }
  };
  await ticks(12);
  assert.deepEqual(proposed, []);
  role = "leader";
  await ticks(2);
  assert.deepEqual(
    [proposed, lines],
    [
      [2, 3],
      ["warn", "info"],
    ],
  );
  await ticks(10);
  assert.deepEqual(
    [proposed, lines],
    [
      [2, 3, 13],
      ["warn", "info", "info"],
    ],
  );
  stop();
  await ticks(30);
  assert.equal(proposed.length, 3);
});
