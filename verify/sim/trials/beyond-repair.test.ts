// When a core may fail to make progress, and when not: all combinations of intact, missing and damaged records (F22).
import assert from "node:assert/strict";
import { test } from "node:test";
import { PaxosState, type RecoveredState } from "../../../src/paxos/state.js";
import { ballotOf, LAST_SLOT } from "../../../src/paxos/terms/ballot.js";
import { Memberships, majorityOf, withWitness } from "../../../src/paxos/terms/membership.js";
import type { Faulty } from "../../../src/paxos/terms/message.js";
import { NOOP } from "../../../src/paxos/terms/value.js";
import { blockedSlot } from "./beyond-repair.js";

const B1 = ballotOf(1, 1);
const B2 = ballotOf(2, 2);
const FIVE = majorityOf([1, 2, 3, 4, 5]);

/** Replicas 1 to n of five, each with what its disk shows. */
function states(...disks: readonly Partial<RecoveredState>[]): PaxosState[] {
  return disks.map((disk, at) => {
    const nothing = { promised: B2, chosenUpTo: 0, compactedUpTo: 0, accepted: [], learned: [], faulty: [] };
    return new PaxosState({
      self: at + 1,
      incarnation: 1,
      memberships: new Memberships(FIVE, 64),
      recovered: { ...nothing, ...disk },
      seed: at,
      now: 0,
      heartbeatMs: 50,
      electionMs: 500,
    });
  });
}

const voted = (ballot: number) => ({ accepted: [{ slot: 1, ballot, value: NOOP }] });
const hurt = (ballot: number, to = 1) => ({ faulty: [{ from: 1, to, ballot }] satisfies Faulty[] });

test("without damage there is no excuse, whatever the votes are", () => {
  assert.equal(blockedSlot(states({}, {}, {}), FIVE), null);
  assert.equal(blockedSlot(states(voted(B1), voted(B2), {}), FIVE), null);
});

test("one intact copy is enough if its ballot is not below that of the lost records", () => {
  assert.equal(blockedSlot(states(voted(B1), hurt(B1), hurt(B1)), FIVE), null);
  assert.equal(blockedSlot(states(hurt(B1), voted(B2), hurt(B2)), FIVE), null);
});

test("a slot is beyond repair without an intact copy, with one of a lower ballot only, or if the lost ballot is unknown", () => {
  assert.match(blockedSlot(states(hurt(B1), hurt(B1), hurt(B1)), FIVE)!, /^slot 1:/);
  assert.match(blockedSlot(states(hurt(B1), {}, {}), FIVE)!, /^slot 1:/);
  assert.match(blockedSlot(states(voted(B1), hurt(B2), voted(B1)), FIVE)!, /^slot 1:/);
  assert.match(blockedSlot(states(voted(B1), hurt(0), voted(B1)), FIVE)!, /^slot 1:/);
});

test("a quorum without the damaged replica does not need it", () => {
  assert.equal(blockedSlot(states(hurt(0, LAST_SLOT), {}, voted(B1), {}), FIVE), null);
  assert.match(blockedSlot(states(hurt(0, LAST_SLOT), {}, {}), FIVE)!, /any new command/);
  const behind = { chosenUpTo: 1, faulty: [{ from: 2, to: LAST_SLOT, ballot: 0 }] };
  assert.match(blockedSlot(states(behind, { chosenUpTo: 1 }, { chosenUpTo: 1 }), FIVE)!, /any new command/);
});

test("a chosen value that one replica can show is learned from it; one that it cannot show is not", () => {
  assert.equal(blockedSlot(states({ chosenUpTo: 1 }, hurt(0), hurt(0)), FIVE), null);
  assert.match(blockedSlot(states({ chosenUpTo: 1, compactedUpTo: 1 }, hurt(0), {}), FIVE)!, /^slot 1:/);
});

test("slots that only the witness lacks do not excuse a stuck cluster", () => {
  const dropped = { chosenUpTo: 1, compactedUpTo: 1 };
  assert.equal(blockedSlot(states(dropped, dropped, {}), withWitness(FIVE, 3)), null);
  assert.match(blockedSlot(states(dropped, hurt(0), {}), withWitness(FIVE, 3))!, /^slot 1:/);
});

test("a learner covers no slot, but it can show a chosen value", () => {
  const withoutThird = majorityOf([1, 2, 4]);
  assert.match(blockedSlot(states(hurt(0), {}, {}), withoutThird)!, /^slot 1:/);
  assert.equal(blockedSlot(states(hurt(0), {}, { chosenUpTo: 1 }), withoutThird), null);
});
