// What a caller is told when a copy refuses its call. The search of shards checks only the class of the error.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../../test/support/wal-life.js";
import { NoSpace } from "../../../index.js";
import { encodeRefusal } from "../../machine/formats/value.js";
import { MemoryLimit } from "../../node/calls/memory-limit.js";
import type { Verdict } from "../mesh/messages.js";
import { NO_VIEW, type View } from "../mesh/view.js";
import { ToShard } from "./to-shard.js";

/** Node 2 has the only copy of shard 1. */
function wayToNode2(send = () => {}) {
  const clock = new ManualClock();
  const options = { clock, electionMs: 500, requestTimeoutMs: 5000, nextNumber: () => 7 };
  const way = new ToShard(1, { ...options, memory: new MemoryLimit(1 << 20), hub: { send } });
  const copy = { node: 2, id: 1, leader: 1, ballot: 1, isServing: true, identity: { run: 1 } };
  const shards = [{ copies: [] }, { copies: [copy] }];
  way.onView({
    ...NO_VIEW,
    stage: "formed",
    nodes: new Map([[2, { connection: 1 }]]),
    shards,
  } as unknown as View);
  return { way, clock };
}

/** The copy refuses the second attempt. */
function callAfter(firstVerdict: Verdict): Promise<unknown> {
  const { way, clock } = wayToNode2();
  const call = way.call({ id: "cart/ada", command: "add", argument: "tea", once: "" }, undefined);
  const reply = { kind: "reply", shard: 1, number: 7 } as const;
  way.receive(2, { ...reply, verdict: firstVerdict, value: "no leader" });
  clock.advance(100);
  way.receive(2, { ...reply, verdict: "failed", value: encodeRefusal(new NoSpace("the disk is full")) });
  return call;
}

test("the error for a full disk names the shard and the node", () =>
  assert.rejects(callAfter("retry"), {
    code: "NO_SPACE",
    message: "node 2 refused a call to shard 1: the disk is full",
  }));

test("a refused retry says that the first attempt may have run", () =>
  assert.rejects(callAfter("unknown"), {
    code: "OUTCOME_UNKNOWN",
    message:
      /^the command may have been executed; its retry failed: .*the disk is full; .* only with the option once$/,
  }));

test("a large call is sent again only after its link has stopped carrying", () => {
  let attempts = 0;
  const { way, clock } = wayToNode2(() => {
    attempts += 1;
  });
  void way.call({ id: "cart/ada", command: "add", argument: "x".repeat(100_000), once: "" }, undefined);
  for (let i = 0; i < 30; i += 1) {
    clock.advance(100);
    way.onCarrying(2);
  }
  assert.equal(attempts, 1);
  clock.advance(1200);
  assert.equal(attempts, 2);
});
