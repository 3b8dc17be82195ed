// The role that the status gives a member without a vote.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberStatus } from "../replica/members/member-status.js";
import { roleOf } from "./agent.js";

test("a member without a vote is joining only while it is connected, or has yet to start", () => {
  const member = { id: 4, goal: "voter", isVoter: false, hasStarted: true } as MemberStatus;
  assert.equal(roleOf(member, 1, true), "joining");
  assert.equal(roleOf({ ...member, hasStarted: false }, 1, false), "joining");
  assert.equal(roleOf(member, 1, false), "non-voter");
});
