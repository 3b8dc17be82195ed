// What is kept along with a state comes back, and digests tell states apart.
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRoster, rosterAfter } from "../../../paxos/cluster/roster.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import { Memberships } from "../../../paxos/terms/membership.js";
import { decodeMeta, digestOf, encodeMeta, membershipsWith, periodsOf } from "./meta.js";

function sessionsOf(...numbers: number[]): Sessions {
  const sessions = new Sessions();
  for (const number of numbers) {
    sessions.execute({ origin: 1, incarnation: 1, number, settled: 0, payload: new Uint8Array(0) });
  }
  return sessions;
}

test("it comes back as it was, and other bytes are none", () => {
  const newest = { slot: 1024, digest: Number.MAX_SAFE_INTEGER };
  for (const noted of [null, newest, { ...newest, isOfSteps: true }]) {
    const bytes = encodeMeta({ sessions: sessionsOf(1, 2, 5), noted });
    const meta = decodeMeta(bytes)!;
    assert.deepEqual(meta.noted, noted);
    assert.equal(meta.sessions.digest(), sessionsOf(1, 2, 5).digest());
    // Without its last byte one of steps is one of the other kind.
    if (noted === null || !("isOfSteps" in noted)) {
      assert.equal(decodeMeta(bytes.subarray(0, bytes.length - 1)), null);
    }
    assert.equal(decodeMeta(Uint8Array.of(...bytes, 0)), null);
  }
});

test("voters that have changed come back with their slots and disks, and so does the roster", () => {
  const one = { voters: [1, 2, 3], phase1: 2, phase2: 2, disks: ["a", "b", "c"] };
  const other = { voters: [2, 9], phase1: 2, phase2: 1, disks: ["b", "z"] };
  const initial = new Memberships(one, 64);
  const value = encodeRoster(0, { nextId: 10, version: 4, members: [{ id: 2, goal: "voter" }] });
  const roster = rosterAfter(null, 8, value)!;
  const changed = initial.after(7, { replaces: 1, membership: other });
  for (const noted of [null, { slot: 5, digest: 1, isOfSteps: true }]) {
    const bytes = encodeMeta({ sessions: sessionsOf(1), noted, periods: periodsOf(changed), roster });
    const meta = decodeMeta(bytes)!;
    assert.deepEqual(meta.roster, roster);
    assert.deepEqual(meta.noted, noted);
    assert.deepEqual(membershipsWith(meta.periods, initial), changed);
    for (let length = 0; length < bytes.length; length += 1) {
      assert.equal(decodeMeta(bytes.subarray(0, length))?.roster, undefined);
    }
  }
  assert.deepEqual(membershipsWith(periodsOf(initial), initial), initial);
});

test("a digest is of the sessions and of the machine", () => {
  const seen = new Set<number>();
  for (const sessions of [sessionsOf(), sessionsOf(1), sessionsOf(1, 2)]) {
    for (const state of [0, 1, 2 ** 40, Number.MAX_SAFE_INTEGER]) {
      const digest = digestOf(sessions, state);
      assert.ok(Number.isSafeInteger(digest) && digest >= 0);
      assert.equal(digestOf(sessions, state), digest);
      seen.add(digest);
    }
  }
  assert.equal(seen.size, 12);
});
