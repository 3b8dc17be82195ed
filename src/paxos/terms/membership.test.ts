// Which voters a slot has after any series of changes, and the bytes of a change.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  holdersOf,
  type Membership,
  type MembershipChange,
  Memberships,
  majorityOf,
  membershipAfter,
  withWitness,
} from "./membership.js";
import { changeIn, encodeChange, membershipsAfter } from "./membership-change.js";
import { commandsOf, NOOP } from "./value.js";

const ALPHA = 3;

function withDisks(...voters: readonly number[]): Membership {
  return { ...majorityOf(voters), disks: voters.map((voter) => `disk ${voter}`) };
}

test("a change applies alpha slots later, and a slot keeps its voters for ever", () => {
  const old = withDisks(1, 2, 3);
  const change: MembershipChange = { replaces: 1, membership: withDisks(4) };
  for (let at = 1; at < 8; at += 1) {
    const memberships = new Memberships(old, ALPHA).after(at, change);
    for (let slot = 1; slot <= at + 2 * ALPHA; slot += 1) {
      const { voters } = memberships.of(slot, at + ALPHA);
      assert.deepEqual(voters, slot < at + ALPHA ? [1, 2, 3] : [4], `slot ${slot}, changed in ${at}`);
    }
    assert.equal(memberships.isPending(at + ALPHA - 2), true);
    assert.equal(memberships.isPending(at + ALPHA - 1), false);
  }
});

test("a change has no effect if another one was chosen since, or does not apply yet", () => {
  const first = new Memberships(withDisks(1, 2, 3), ALPHA).after(5, {
    replaces: 1,
    membership: withDisks(1, 2),
  });
  assert.equal(first.newest.from, 8);
  for (let slot = 6; slot < 12; slot += 1) {
    for (const replaces of [1, 5, 8, 9]) {
      const second = first.after(slot, { replaces, membership: withDisks(7) });
      const isDone = replaces === 8 && slot >= 8;
      assert.equal(second !== first, isDone, `slot ${slot} replaces ${replaces}`);
      if (isDone) assert.deepEqual(second.newest, { from: slot + ALPHA, membership: withDisks(7) });
    }
  }
});

test("a change survives as bytes; no other bytes are one, and it holds no commands", () => {
  const change = { replaces: 300, membership: withDisks(1, 70, 65535) };
  const value = encodeChange(change);
  assert.deepEqual(changeIn(value), change);
  assert.deepEqual(commandsOf(value), []);
  const memberships = new Memberships(withDisks(1), ALPHA, 300);
  assert.notEqual(membershipsAfter(memberships, 300, value), memberships);
  const others = [NOOP, new Uint8Array(0), Uint8Array.of(...value, 0)];
  for (let length = 0; length < value.length; length += 1) others.push(value.slice(0, length));
  for (const other of others) {
    assert.equal(changeIn(other), null);
    assert.equal(membershipsAfter(memberships, 300, other), memberships);
  }
});

test("a membership whose quorums may miss each other, or that names a voter twice, is no membership", () => {
  const good = withDisks(1, 2, 3);
  const bad: readonly Partial<Membership>[] = [
    { phase1: 1 },
    { phase2: 0 },
    { phase1: 4 },
    { voters: [1, 3, 3] },
    { voters: [3, 2, 1] },
    { voters: [0, 1, 2] },
    { voters: [1, 2, 65536] },
    { voters: [] },
    { witness: 4 },
  ];
  for (const wrong of bad) {
    const value = encodeChange({ replaces: 1, membership: { ...good, ...wrong } });
    assert.equal(changeIn(value), null, JSON.stringify(wrong));
  }
});

test("a witness stays one as long as it votes", () => {
  const before = withWitness(withDisks(1, 2, 3), 3);
  assert.deepEqual(holdersOf(before), [1, 2]);
  const value = encodeChange({ replaces: 1, membership: before });
  assert.deepEqual(changeIn(value)?.membership, before);
  assert.equal(membershipAfter(before, [1, 3, 4]).witness, 3);
  assert.equal(membershipAfter(before, [1, 2, 4]).witness, undefined);
});
