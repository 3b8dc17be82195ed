// What a caller is told when a copy refuses its call. The search of shards checks only the class of the error.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../../test/support/wal-life.js";
import { NoSpace } from "../../../index.js";
import { refusalRecord } from "../../machine/outcomes.js";
import { Verdict } from "../mesh/messages.js";
import { NO_VIEW, type View } from "../mesh/view.js";
import { Route } from "./route.js";

/** Node 2 has the only copy of shard 1, and refuses the second attempt. */
function callAfter(firstVerdict: number): Promise<unknown> {
  const clock = new ManualClock();
  const options = { clock, electionMs: 500, requestTimeoutMs: 5000, nextNumber: () => 7 };
  const route = new Route(1, { ...options, hub: { send() {} } });
  const copy = { node: 2, id: 1, leader: 1, ballot: 1, isServing: true, identity: { run: 1 } };
  route.know({ ...NO_VIEW, nodes: new Map([[2, { link: 1 }]]), copies: [[], [copy]] } as unknown as View);
  const call = route.ask(["call", "cart/ada", "add", "tea", "", [1, 1, 1, 0]], {});
  route.receive(2, ["reply", 1, 7, firstVerdict, "no leader"]);
  clock.advance(100);
  route.receive(2, ["reply", 1, 7, Verdict.failed, refusalRecord(new NoSpace("the disk is full"))]);
  return call;
}

test("the error for a full disk names the shard and the node", () =>
  assert.rejects(callAfter(Verdict.again), {
    code: "NO_SPACE",
    message: "node 2 refused a call to shard 1: the disk is full",
  }));

test("a refused retry says that the first attempt may have run", () =>
  assert.rejects(callAfter(Verdict.unknown), {
    code: "OUTCOME_UNKNOWN",
    message: /^the command may have been executed; its retry failed: .*the disk is full$/,
  }));
