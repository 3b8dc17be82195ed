// What a copy with a full disk replies. The search of shards rarely has a leader that cannot hand over.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ManualClock } from "../../../../test/support/wal-life.js";
import { NoSpace } from "../../../index.js";
import { Waiters } from "../../../library/replica/calls/waiters.js";
import type { Asker } from "../../node/leader/batch-maker.js";
import type { ReplyMessage, Verdict } from "../mesh/messages.js";
import { Requests } from "./requests.js";

const ELECTION_MS = 500;

for (const [what, change, ms, verdict] of [
  ["is sent elsewhere once the leader has handed over", { leadingBallot: 0 }, 0, "retry"],
  ["fails if the leader does not hand over", {}, ELECTION_MS, "failed"],
  ["is sent elsewhere if the copy closes", { isOpen: false }, 0, "retry"],
  ["fails at once if too many disks are full", { isQuorumFull: true }, 0, "failed"],
  ["is then refused by followers too", { isQuorumFull: true, leadingBallot: 0 }, 0, "failed"],
] as const) {
  test(`shards one disk full: a call that meets a full disk ${what}`, async () => {
    const clock = new ManualClock();
    const replica = {
      clock,
      waiters: new Waiters(clock),
      options: { electionMs: ELECTION_MS },
      isOpen: true,
      isReadable: true,
      takesCommands: true,
      isQuorumFull: false,
      leadingBallot: 1,
    };
    const forwarder = {
      attempt: (_: unknown, asker: Asker) => asker.reject(new NoSpace("the disk is full")),
    };
    const verdicts: Verdict[] = [];
    const requests = new Requests(
      { send: (_: number, reply: ReplyMessage) => verdicts.push(reply.verdict) } as never,
      1,
    );
    const copy = { replica, group: { isInForce: () => true, replica, forwarder } };
    const ticket = { node: 1, incarnation: 1, number: 1, settled: 0 };
    const request = {
      kind: "call",
      id: "cart/ada",
      command: "add",
      argument: 1,
      once: "",
      ticket,
      isRetry: false,
      caller: null,
    } as const;
    requests.answer(1, { kind: "request", shard: 0, number: 1, request }, copy as never);
    await nextTurn();
    assert.equal(verdicts.length, 0);
    Object.assign(replica, change);
    replica.waiters.wake();
    clock.advance(ms);
    await nextTurn();
    assert.deepEqual(verdicts, [verdict]);
  });
}
