// At a start, a replica's state may contain only slots that its log showed as chosen, or that came with a snapshot.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RecoveredState } from "../../../src/paxos/state.js";
import { ballotOf } from "../../../src/paxos/terms/ballot.js";
import { Memberships, majorityOf } from "../../../src/paxos/terms/membership.js";
import { NOOP } from "../../../src/paxos/terms/value.js";
import { Ghost } from "./ghost.js";
import { onAppend } from "./observe.js";
import { checkRecovered, onRecovered } from "./recovery-watch.js";
import { onChunk } from "./told-digests.js";

const ID = 1;
const FOUND: RecoveredState = {
  promised: 0,
  chosenUpTo: 7,
  compactedUpTo: 7,
  accepted: [],
  learned: [],
  faulty: [],
};

function executedUpTo7(): Ghost {
  const ghost = new Ghost(new Memberships(majorityOf([1, 2, 3]), 64));
  for (let slot = 1; slot <= 7; slot += 1) ghost.chosen.set(slot, NOOP);
  ghost.chosenPrefix = 7;
  ghost.replica(ID).chosenUpTo = 7;
  return ghost;
}

test("a state that is durable before the log shows its slots as chosen is a violation", () => {
  assert.throws(() => checkRecovered(executedUpTo7(), ID, FOUND, 1, false), /executedIsShown: 1 .* up to 7/);
});

test("the state may have come with a snapshot of slots that the replica also learned one by one", () => {
  const ghost = executedUpTo7();
  onChunk(ghost, ID, 6);
  assert.throws(() => checkRecovered(ghost, ID, FOUND, 1, false), /executedIsShown/);
  onChunk(ghost, ID, 7);
  checkRecovered(ghost, ID, FOUND, 1, false);
});

test("a fenced replica may find a state that its log does not explain", () => {
  const ghost = executedUpTo7();
  ghost.fenced.add(ID);
  checkRecovered(ghost, ID, FOUND, 1, false);
});

test("a state that the replica never executed came with a snapshot, perhaps one of its own", () => {
  const ghost = executedUpTo7();
  ghost.replica(ID).chosenUpTo = 6;
  checkRecovered(ghost, ID, FOUND, 1, false);
});

test("a replica may vote again where damage destroyed what it had learned, but not where it still knows the value", () => {
  const ghost = executedUpTo7();
  const replica = ghost.replica(ID);
  for (const slot of [8, 9]) replica.durableLearned.set(slot, NOOP);
  for (const slot of [8, 9]) ghost.chosen.set(slot, NOOP);
  const learned = [{ slot: 9, value: NOOP }];
  const found = { ...FOUND, compactedUpTo: 0, learned, faulty: [{ from: 8, to: 8, ballot: 0 }] };
  onRecovered(ghost, ID, found, 1, true);
  const ballot = ballotOf(1, 1);
  const vote = (slot: number) => ({ kind: "accepted", slot, ballot, value: NOOP }) as const;
  onAppend(ghost, ID, vote(8));
  assert.throws(() => onAppend(ghost, ID, vote(9)), /chosenSlotsAreLeft/);
});
