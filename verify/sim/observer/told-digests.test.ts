// Checks on digests: they catch every replica that is fenced wrongly, and every false alarm.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Memberships, majorityOf } from "../../../src/paxos/terms/membership.js";
import { Ghost } from "./ghost.js";
import {
  areSame,
  asksTheWrong,
  callsDivided,
  dividedAfter,
  fencesTheWrong,
  onDigest,
  onOffer,
} from "./told-digests.js";

const SLOT = 16;

/**
 * Replicas 1, 2, ... announce these digests, one letter each; `.` announces none. `rotsFrom`: as a fault would set it.
 */
function told(row: string, rotsFrom = 0): Ghost {
  const ids = [...row].map((_, i) => i + 1);
  const ghost = new Ghost(new Memberships(majorityOf(ids), 64));
  ghost.rotsFrom = rotsFrom;
  for (const id of ids) if (row[id - 1] !== ".") onDigest(ghost, id, SLOT, row.charCodeAt(id - 1));
  return ghost;
}

test("unless a fault has corrupted a state, all replicas announce the same digest", () => {
  told("aaa", Number.POSITIVE_INFINITY);
  for (const rotsFrom of [Number.POSITIVE_INFINITY, SLOT + 1])
    assert.throws(() => told("aba", rotsFrom), /^InvariantBroken: sameStates: 2 .* slot 16 than 1$/);
  told("aba", SLOT);
});

test("only a replica whose digest differs from the majority's may be fenced", () => {
  fencesTheWrong(told("abb"), 1, SLOT, [2, 3]);
  fencesTheWrong(told("aabbb"), 1, SLOT, [3, 4, 5]);
  // Three of five have the same wrong state, so the others are fenced.
  fencesTheWrong(told("rrr.a"), 5, SLOT, [1, 2, 3]);
  const wrong: readonly (readonly [string, number, readonly number[]])[] = [
    // Two of five are no majority, even if one of them, or the fenced replica itself, is listed twice.
    ["rraaa", 3, [1, 2]],
    ["rraaa", 3, [1, 2, 2]],
    ["rraaa", 3, [1, 2, 3]],
    ["rraaa", 3, [1, 2, 9]],
    // These announced different digests, or none, or the same as the fenced replica.
    ["rsaaa", 3, [1, 2, 4]],
    ["rra.a", 3, [1, 2, 4]],
    ["aaaaa", 3, [1, 2, 4]],
    [".rr", 1, [2, 3]],
  ];
  for (const [row, id, members] of wrong)
    assert.throws(() => fencesTheWrong(told(row), id, SLOT, members), /fencesTheWrong/, `${row} ${members}`);
  assert.throws(() => fencesTheWrong(told("abb"), 1, 32, [2, 3]), /nobody told any/);
});

test("a fenced replica asks only the majority for a state, until it has one", () => {
  const ghost = told("rraaa");
  fencesTheWrong(ghost, 1, SLOT, [3, 4, 5]);
  const any = { slot: SLOT, bytes: 0, sum: 0 };
  for (const peer of [3, 4, 5]) asksTheWrong(ghost, 1, [peer], any);
  asksTheWrong(ghost, 2, [1], any);
  assert.throws(
    () => asksTheWrong(ghost, 1, [2], any),
    /^InvariantBroken: asksTheWrong: 1, fenced for .* 3,4,5, asks 2/,
  );
  // It may fetch any piece of a snapshot from every replica that has the same one, in case all copies are damaged.
  const good = { slot: SLOT, bytes: 700, sum: 9 };
  onOffer(ghost, 2, good);
  assert.throws(() => asksTheWrong(ghost, 1, [2], good), /asksTheWrong/);
  onOffer(ghost, 4, good);
  asksTheWrong(ghost, 1, [2], good);
  assert.throws(() => asksTheWrong(ghost, 1, [2], { ...good, sum: 8 }), /asksTheWrong/);
  ghost.sources.delete(1);
  asksTheWrong(ghost, 1, [2], any);
});

test("a digest that a replica announced before its state was replaced still counts", () => {
  const ghost = told("raa");
  onDigest(ghost, 1, SLOT, "a".charCodeAt(0));
  fencesTheWrong(ghost, 1, SLOT, [2, 3]);
  assert.equal(areSame(ghost, [1, 2, 3], SLOT), true);
  assert.equal(areSame(ghost, [1, 2, 3], SLOT + 1), false);
});

test("an alarm is false if all replicas announced the same digest", () => {
  callsDivided(told("ab."), 1, SLOT);
  callsDivided(told("aa."), 1, 0);
  assert.throws(() => callsDivided(told("aa."), 1, SLOT), /callsDivided: 1/);
  assert.throws(() => callsDivided(told("ab."), 1, 32), /callsDivided: 1/);
});

test("states are divided if no majority agrees on the newest slot with digests", () => {
  const rows = { "ab.": SLOT, aab: 0, abc: SLOT, "aab..": SLOT, aabbb: 0, "aa...": 0 };
  for (const [row, slot] of Object.entries(rows)) assert.equal(dividedAfter(told(row)), slot, row);
  const ghost = told("aabb.");
  for (const id of [1, 2, 3]) onDigest(ghost, id, 2 * SLOT, 1);
  assert.equal(dividedAfter(ghost), 0);
});
