// From goals to steps: what the leader does next, and what it refuses, for a given roster, voters and connections.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PREVIOUS_VERSION } from "../../../base/protocol-versions.js";
import type { Member } from "../../../paxos/cluster/roster.js";
import { majorityOf } from "../../../paxos/terms/membership.js";
import { afterRequest, type GoalRequest, type GoalsView } from "./goals.js";
import { MemberError } from "./member-error.js";
import { nextStep } from "./steps.js";

const VERSION = PREVIOUS_VERSION;

function member(id: number, more: Partial<Member> = {}): Member {
  return { id, diskId: `d${id}`, address: `a:${id}`, goal: "voter", ...more };
}

/** Replica 1 leads. Everybody is connected and up to date unless `changed` says otherwise. */
function view(
  members: readonly Member[],
  voters: readonly number[],
  changed: Partial<GoalsView> = {},
): GoalsView {
  return {
    self: 1,
    isSettled: true,
    from: 50,
    chosenUpTo: 100,
    roster: { nextId: 9, version: VERSION, members },
    voters,
    membership: majorityOf(voters),
    linked: members.map(({ id }) => id).filter((id) => id !== 1),
    syncedUpTo: () => 100,
    hasCaughtUp: () => true,
    knownVersion: () => VERSION,
    ...changed,
  };
}

const three = [member(1), member(2), member(3)];

test("a new member votes when it is connected, bound to a disk and up to date", () => {
  const members = [...three, member(4)];
  const ready = view(members, [1, 2, 3]);
  assert.deepEqual(nextStep(ready), { kind: "change", voters: [1, 2, 3, 4] });
  assert.deepEqual(nextStep(view(members, [1, 2, 3, 4])), { kind: "done" });
  const { diskId: _, ...unbound } = member(4);
  const waiting: readonly GoalsView[] = [
    { ...ready, linked: [2, 3] },
    { ...ready, hasCaughtUp: () => false },
    view([...three, unbound], [1, 2, 3]),
  ];
  for (const one of waiting) assert.deepEqual(nextStep(one), { kind: "wait", awaited: [4] });
  assert.deepEqual(nextStep(view([...three, member(4, { goal: "learner" })], [1, 2, 3])), { kind: "done" });
});

test("a replacement is one change, and then the old member is dropped", () => {
  const members = [...three, member(4, { replaces: 3 })];
  const dead = { linked: [2, 4] };
  assert.deepEqual(nextStep(view(members, [1, 2, 3], dead)), { kind: "change", voters: [1, 2, 4] });
  const step = nextStep(view(members, [1, 2, 4], dead));
  assert.ok(step.kind === "save");
  assert.deepEqual(
    step.roster.members.map(({ id }) => id),
    [1, 2, 4],
  );
  assert.deepEqual(nextStep(view(step.roster.members, [1, 2, 4], dead)), { kind: "done" });
});

test("a former voter stays until the change is settled, but the next change does not wait for that", () => {
  const members = [...three, member(4, { replaces: 3 })];
  const unsettled = view(members, [1, 2, 4], { isSettled: false, linked: [2] });
  assert.deepEqual(nextStep(unsettled), { kind: "wait", awaited: [4] });
  const lagging = { ...unsettled, linked: [2, 4], syncedUpTo: (id: number) => (id === 2 ? 48 : 49) };
  assert.deepEqual(nextStep(lagging), { kind: "wait", awaited: [2] });
  const { roster } = afterRequest(unsettled, { kind: "remove", id: 4 });
  assert.deepEqual(nextStep({ ...unsettled, roster }), { kind: "change", voters: [1, 2] });
  // The member that 4 replaced does not come back.
  const step = nextStep(view(roster.members, [1, 2]));
  assert.deepEqual(step.kind === "save" && step.roster.members, three.slice(0, 2));
});

test("a voter that is not in the roster loses its vote", () => {
  assert.deepEqual(nextStep(view(three, [1, 2, 3, 4])), { kind: "change", voters: [1, 2, 3] });
});

test("several changes at once are one step, unless the cluster would stop", () => {
  const members = [member(1), member(2, { goal: "gone" }), member(3), member(4), member(5)];
  assert.deepEqual(nextStep(view(members, [1, 2, 3])), { kind: "change", voters: [1, 3, 4, 5] });
  // 3 has died since 2 was to be removed, so 2 is needed until another one can vote.
  const gone = [member(1), member(2, { goal: "gone" }), member(3)];
  assert.deepEqual(nextStep(view(gone, [1, 2, 3], { linked: [2] })), { kind: "wait", awaited: [3] });
  const helped = view([...gone, member(4)], [1, 2, 3], { linked: [2, 4] });
  assert.deepEqual(nextStep(helped), { kind: "change", voters: [1, 3, 4] });
});

test("a newer version is in force once every member is connected and knows it", () => {
  const knows = (linked: readonly number[], old: number) =>
    nextStep(view(three, [1, 2, 3], { linked, knownVersion: (id) => (id === old ? VERSION : VERSION + 1) }));
  assert.deepEqual(knows([2, 3], 0), {
    kind: "save",
    roster: { nextId: 9, version: VERSION + 1, members: three },
  });
  assert.deepEqual(knows([2, 3], 3), { kind: "done" });
  assert.deepEqual(knows([2], 0), { kind: "done" });
  // One that was added, but has never started, has nothing that an older release would have to read.
  const { diskId: _, ...added } = member(4, { goal: "learner" });
  const withAdded = (linked: readonly number[]) =>
    nextStep(
      view([...three, added], [1, 2, 3], { linked, knownVersion: (id) => VERSION + (id === 4 ? 0 : 1) }),
    ).kind;
  assert.deepEqual([withAdded([2, 3]), withAdded([2, 3, 4])], ["save", "done"]);
});

test("requests that cannot work are refused, with the reason", () => {
  const all = view([...three, member(4, { goal: "learner" }), member(5, { replaces: 2 })], [1, 2, 3]);
  const refused: readonly (readonly [GoalRequest, string, RegExp, Partial<GoalsView>?])[] = [
    [{ kind: "remove", id: 7 }, "MEMBER_NOT_FOUND", /no member 7: its members are 1, 2, 3, 4, 5$/],
    [{ kind: "promote", id: 3 }, "MEMBER_NOT_LEARNER", /votes already/],
    [{ kind: "promote", id: 4 }, "MEMBER_BEHIND", /not connected/, { linked: [2, 3] }],
    [
      { kind: "promote", id: 4 },
      "MEMBER_BEHIND",
      /it is 60 log entries behind/,
      { hasCaughtUp: () => false, syncedUpTo: () => 40 },
    ],
    [
      { kind: "promote", id: 4 },
      "MEMBER_TOO_OLD",
      /install the release/,
      { knownVersion: () => VERSION - 1 },
    ],
    [{ kind: "add", member: { address: "a:2" } }, "MEMBER_EXISTS", /member 2 has the address a:2 already/],
    [{ kind: "add", member: { address: "b", replaces: 2 } }, "MEMBER_EXISTS", /being replaced, by member 5/],
    [{ kind: "update", id: 1, to: { address: "a:3" } }, "MEMBER_EXISTS", /member 3 has the address/],
    [{ kind: "remove", id: 2 }, "MEMBER_NEEDED", /no connection to member 3; start/, { linked: [2] }],
    [
      { kind: "remove", id: 2 },
      "MEMBER_NEEDED",
      /no other member has a vote/,
      { voters: [2], membership: majorityOf([2]) },
    ],
  ];
  for (const [request, code, why, changed] of refused) {
    assert.throws(
      () => afterRequest({ ...all, ...changed }, request),
      (error) => error instanceof MemberError && error.code === code && why.test(error.message),
      `${JSON.stringify(request)} ${code}`,
    );
  }
});

test("a request that is repeated because its answer was lost changes nothing more", () => {
  const before = view(three, [1, 2, 3]);
  const add: GoalRequest = { kind: "add", member: { address: "a:9", replaces: 3 } };
  const first = afterRequest(before, add);
  assert.deepEqual([first.id, first.roster.nextId], [9, 10]);
  const then = { ...before, roster: first.roster };
  assert.deepEqual(afterRequest(then, { ...add, again: 9 }), first);
  assert.throws(() => afterRequest(then, add), /being replaced/);
  for (const request of [
    { kind: "remove", id: 8, again: 9 },
    { kind: "promote", id: 3, again: 9 },
  ] as const) {
    assert.equal(afterRequest(then, request).roster, first.roster);
  }
});

test("who replaces a witness is one, too, and votes without the data; there is one witness at a time", () => {
  const before = view([member(1), member(2), member(3, { isWitness: true })], [1, 2, 3]);
  const { roster } = afterRequest(before, { kind: "add", member: { address: "a:9", replaces: 3 } });
  assert.equal(roster.members.at(-1)!.isWitness, true);
  const other = afterRequest(before, { kind: "add", member: { address: "a:9", replaces: 2 } });
  assert.equal(other.roster.members.at(-1)!.isWitness, undefined);
  const again = afterRequest({ ...before, roster }, { kind: "add", member: { address: "b", replaces: 9 } });
  assert.deepEqual(again.roster.members.slice(3), [
    { id: 10, address: "b", goal: "voter", replaces: 3, isWitness: true },
  ]);
  const members = [...roster.members.slice(0, 3), member(9, { isWitness: true, replaces: 3 })];
  const started = view(members, [1, 2, 3], { linked: [2, 9], hasCaughtUp: () => false });
  assert.deepEqual(nextStep(started), { kind: "change", voters: [1, 2, 9] });
});

test("with a size, absent voters beyond it lose their votes, but only if the cluster needs that", () => {
  const policy = { size: 3, overdue: [] };
  const four = [member(1), member(2), member(3, { wasVoter: true }), member(4)];
  const swap = { kind: "change", voters: [1, 2, 4] };
  for (const voters of [
    [1, 2, 3],
    [1, 2, 3, 4],
  ])
    assert.deepEqual(nextStep(view(four, voters, { policy, linked: [2, 4] })), swap);
  const stopping = four.with(2, { ...four[2]!, isStopping: true });
  assert.deepEqual(nextStep(view(stopping, [1, 2, 3, 4], { policy })), swap);
  assert.deepEqual(nextStep(view(stopping, [1, 2, 4], { policy })), { kind: "wait", awaited: [] });
  assert.deepEqual(nextStep(view(four, [1, 2, 4], { policy })), { kind: "change", voters: [1, 2, 4, 3] });
  const shrinking = four.with(3, member(4, { goal: "gone" }));
  assert.deepEqual(nextStep(view(shrinking, [1, 2, 4], { policy, linked: [2, 4] })), {
    kind: "change",
    voters: [1, 2, 3],
  });
  const even = view([...shrinking, member(5)], [1, 2, 4, 5], {
    policy: { ...policy, size: 4 },
    linked: [2, 4, 5],
  });
  assert.deepEqual(nextStep(even), { kind: "change", voters: [1, 2, 5] });
  for (const untouched of [
    view(three, [1, 2, 3], { policy, linked: [2] }),
    view(four, [1, 2, 3, 4], { linked: [2, 4] }),
    view([...four, member(5)], [1, 2, 3, 4, 5], { policy, linked: [2, 4, 5] }),
  ])
    assert.deepEqual(nextStep(untouched), { kind: "done" });
});

test("a removal that must leave three voters is refused once a successor has taken over its vote", () => {
  const members = [...three, member(4, { replaces: 3 })];
  const request: GoalRequest = { kind: "remove", id: 4, leastVoters: 3 };
  assert.deepEqual(afterRequest(view(members, [1, 2, 3]), request).roster.members, three);
  assert.throws(() => afterRequest(view(members, [1, 2, 4]), request), { code: "MEMBER_NEEDED" });
});
