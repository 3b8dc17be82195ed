// Limits on what may wait in a replica.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { PaxosState } from "../../../src/paxos/state.js";
import { bounds } from "./bounds.js";

function waitingAtLeader(numbers: readonly number[]): PaxosState {
  const none = { size: 0 };
  const waiting = numbers.map((number) => ({ command: { origin: 1, incarnation: 1, number }, via: 2 }));
  const state = {
    forwarding: { pending: none, unsent: [], toNotify: [] },
    proposer: { waiting, inFlight: none },
    acceptor: { votes: none },
    learner: { above: none },
    reads: { open: none, attempts: [], waiting: [], rounds: [] },
    durability: { unsynced: [] },
  };
  return state as unknown as PaxosState;
}

test("a few commands may wait at a leader, but not more than the limit", () => {
  bounds(5, waitingAtLeader(Array.from({ length: 40 }, (_, i) => i)));
  assert.throws(
    () => bounds(5, waitingAtLeader(Array.from({ length: 41 }, (_, i) => i))),
    /bounds: 5 has 41 commands that wait at the leader/,
  );
});
