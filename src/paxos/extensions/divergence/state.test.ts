// What a replica can conclude from the digests of one slot, as a table; and digests that arrive late or twice.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Digests, judgeSlot, type Verdict } from "./state.js";

/** The digests of replicas 1, 2, and so on, with `.` for a missing one. Replica 1 is the one that compares. */
function judged(row: string): Verdict {
  const voters = [...row].map((_, i) => i + 1);
  return judgeSlot(1, voters, 64, (replica) =>
    row[replica - 1] === "." ? undefined : row.charCodeAt(replica - 1),
  );
}

const TABLE: Readonly<Record<string, string>> = {
  // A single replica is its own majority.
  a: "sound",
  ".": "open",
  // With two replicas, there is never a majority against one of them.
  "a.": "open",
  aa: "sound",
  ab: "divided for good",
  ".a": "open",
  // With three replicas, two are a majority.
  "a..": "open",
  "aa.": "sound",
  "ab.": "divided",
  aab: "sound",
  aba: "sound",
  abb: "diverged from 2 3",
  ".bb": "open",
  abc: "divided for good",
  // With four replicas, three are a majority, and two against two decide nothing.
  "aab.": "divided",
  aabb: "divided for good",
  "abb.": "divided",
  abbb: "diverged from 2 3 4",
  // With five replicas, three are a majority, even if the other digests are missing.
  "abbb.": "diverged from 2 3 4",
  "aabb.": "divided",
  aabbb: "diverged from 3 4 5",
  aabbc: "divided for good",
  aaabc: "sound",
  "ab...": "divided",
  "abc..": "divided",
  "abcd.": "divided for good",
};

for (const [row, expected] of Object.entries(TABLE)) {
  test(`digests ${row}: ${expected}`, () => {
    const verdict = judged(row);
    const text =
      verdict.kind === "diverged"
        ? `diverged from ${verdict.members.join(" ")}`
        : verdict.kind === "divided" && verdict.isFinal
          ? "divided for good"
          : verdict.kind;
    assert.equal(text, expected);
  });
}

const VOTERS = [1, 2, 3];

function digestsOf(...voices: readonly (readonly [number, number, number])[]): Digests {
  const digests = new Digests();
  for (const [replica, slot, digest] of voices) digests.note({ replica, slot, digest });
  return digests;
}

test("the newest slot that allows a conclusion decides", () => {
  const agreed = [
    [1, 64, 7],
    [2, 64, 7],
    [3, 64, 7],
    [1, 128, 8],
  ] as const;
  assert.equal(digestsOf(...agreed).judge(1, VOTERS).kind, "sound");
  assert.deepEqual(digestsOf(...agreed, [2, 128, 9], [3, 128, 9]).judge(1, VOTERS), {
    kind: "diverged",
    slot: 128,
    members: [2, 3],
  });
  // Agreement at an earlier slot does not hide a later difference.
  assert.equal(digestsOf(...agreed, [2, 128, 9]).judge(1, VOTERS).kind, "divided");
});

test("a replica that is behind is judged by its own slots, whatever digests the others have sent since", () => {
  const digests = digestsOf([1, 64, 7]);
  for (let slot = 64; slot <= 640; slot += 64) {
    for (const replica of [2, 3]) digests.note({ replica, slot, digest: slot });
  }
  assert.deepEqual(digests.judge(1, VOTERS), { kind: "diverged", slot: 64, members: [2, 3] });
});

test("a repeated digest is not news, a replica's latest digest for a slot counts, and old ones are dropped", () => {
  const digests = digestsOf([2, 64, 7]);
  assert.equal(digests.note({ replica: 2, slot: 64, digest: 7 }), false);
  assert.equal(digests.note({ replica: 2, slot: 64, digest: 8 }), true);
  assert.deepEqual(digests.of(2), { replica: 2, slot: 64, digest: 8 });
  assert.equal(digests.note({ replica: 2, slot: 0, digest: 8 }), false);
  for (let slot = 128; slot <= 64 * 40; slot += 64) digests.note({ replica: 2, slot, digest: 1 });
  assert.ok(digests.voices.get(2)!.length <= 16);
  assert.equal(digests.note({ replica: 2, slot: 64, digest: 7 }), false);
  assert.equal(digests.of(2, 64), undefined);
  assert.equal(digests.of(2, 2500)!.slot, 64 * 39);
});

test("a copy is independent of the original", () => {
  const digests = digestsOf([1, 64, 7]);
  const copy = digests.copy();
  copy.note({ replica: 1, slot: 128, digest: 8 });
  assert.equal(digests.of(1)!.slot, 64);
});
