// A roster replaces the one that it names, and nothing else has an effect.
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "../../base/utf8.js";
import { encodeBatch, NOOP } from "../terms/value.js";
import { encodeRoster, firstRoster, rosterAfter, rosterIn } from "./roster.js";

const FIRST = firstRoster({
  token: "t",
  members: [
    { id: 1, diskId: "a" },
    { id: 4, diskId: "b" },
  ],
  alpha: 64,
  quorum: "majority",
  digestInterval: 0,
});

test("the first roster follows from the genesis", () => {
  assert.equal(FIRST.nextId, 5);
  assert.deepEqual(FIRST.members[1], { id: 4, diskId: "b", goal: "voter" });
});

test("only the first of two that replace the same one has an effect", () => {
  const saved = rosterAfter(null, 7, encodeRoster(0, FIRST))!;
  assert.deepEqual([saved.slot, saved.roster], [7, FIRST]);
  assert.equal(rosterAfter(saved, 8, encodeRoster(0, { ...FIRST, nextId: 9 })), saved);
  const next = rosterAfter(saved, 9, encodeRoster(7, { ...FIRST, nextId: 9 }))!;
  assert.deepEqual([next.slot, next.roster.nextId], [9, 9]);
});

test("other values change nothing, and neither do damaged ones", () => {
  const saved = rosterAfter(null, 7, encodeRoster(0, FIRST))!;
  const value = encodeRoster(7, FIRST);
  const damaged = [...value.keys()].map((length) => value.subarray(0, length));
  for (const other of [NOOP, encodeBatch([]), Uint8Array.of(...value, 0), ...damaged]) {
    assert.equal(rosterAfter(saved, 8, other), saved);
  }
  for (const text of ["", "null", "[]", '{"nextId":1}', '{"nextId":1,"version":1,"members":[null]}']) {
    assert.equal(rosterIn(encodeUtf8(text)), null, text);
  }
});

test("what a later version adds is kept", () => {
  const extended = { ...FIRST, later: "x" };
  const { bytes } = rosterAfter(null, 7, encodeRoster(0, extended))!;
  assert.deepEqual(rosterIn(bytes), extended);
});
