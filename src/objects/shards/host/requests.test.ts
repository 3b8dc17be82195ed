// What a copy with a full disk replies. The search of shards rarely has a leader that cannot hand over.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ManualClock } from "../../../../test/support/wal-life.js";
import { NoSpace } from "../../../index.js";
import { Waiters } from "../../../library/replica/calls/waiters.js";
import { type Reply, Verdict } from "../mesh/messages.js";
import { Requests } from "./requests.js";

const ELECTION_MS = 500;

for (const [what, change, ms, verdict] of [
  ["is sent elsewhere once the leader has handed over", { leadingBallot: 0 }, 0, Verdict.again],
  ["fails if the leader does not hand over", {}, ELECTION_MS, Verdict.failed],
  ["is sent elsewhere if the copy closes", { isOpen: false }, 0, Verdict.again],
  ["fails at once if too many disks are full", { isQuorumFull: true }, 0, Verdict.failed],
  ["is then refused by followers too", { isQuorumFull: true, leadingBallot: 0 }, 0, Verdict.failed],
] as const) {
  test(`a call that meets a full disk ${what}`, async () => {
    const clock = new ManualClock();
    const replica = {
      ...{ clock, waiters: new Waiters(clock), options: { electionMs: ELECTION_MS } },
      ...{ isOpen: true, isReadable: true, isQuorumFull: false, leadingBallot: 1 },
    };
    const batcher = { propose: () => Promise.reject(new NoSpace("the disk is full")) };
    const verdicts: number[] = [];
    const requests = new Requests({ send: (_: number, reply: Reply) => verdicts.push(reply[3]) } as never, 1);
    const copy = { replica, batcher, group: { isInForce: () => true } };
    void requests.answer(1, ["ask", 0, 1, ["call", "cart/ada", "add", 1, "", [1, 1, 1, 0]]], copy as never);
    await nextTurn();
    assert.equal(verdicts.length, 0);
    Object.assign(replica, change);
    replica.waiters.wake();
    clock.advance(ms);
    await nextTurn();
    assert.deepEqual(verdicts, [verdict]);
  });
}
