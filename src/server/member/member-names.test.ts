// Texts of the library, as the server logs them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { REPLACE_LOST } from "../../library/wal/data-directory-error.js";
import { memberIdOf } from "../etcd/calls/member-id.js";
import { MemberNames } from "./member-names.js";

const CLUSTER = "0123456789abcdef";
const hex = (id: number): string => memberIdOf(CLUSTER, id).toString(16);

function namesOf(members: { id: number; name?: string }[], id = 1): MemberNames {
  const options = { id, cluster: { members: [] } };
  return new MemberNames("a", () => ({
    options,
    members: () => members,
    status: () => ({ clusterId: CLUSTER }),
  }));
}

const three = () => ["a", "b", "replica-3"].map((name, i) => ({ id: i + 1, name }));

test("every way to list replicas gets names, and other numbers and words stay", () => {
  const names = namesOf(three());
  for (const [text, expected = text] of [
    ["replica 2 leads", "member b leads"],
    [
      "this replica lacks replicas 2 (h:1), 3 (10.0.0.3:2); wait",
      "this member lacks members b (h:1), replica-3 (10.0.0.3:2); wait",
    ],
    [
      "start replicas 1-3, which may have slots 1-3",
      "start members a, b, replica-3, which may have slots 1-3",
    ],
    ["start member 1 and 2 first: replica 2 or 3.", "start member a and b first: member b or replica-3."],
    ["witness 2: its members are 1, 2", "witness b: its members are a, b"],
    ["replica 4 was added", `member ${hex(4)} was added`],
    ["member 10.0.0.1:2380, member 2fa4, member 1234567890123456"],
    ['replica-2 in /var/replica/x and "replica 2"'],
  ]) {
    assert.equal(names.reword(text!), expected);
  }
});

test("a member keeps its name when it is gone, and two with one name are told apart", () => {
  const members = three();
  const names = namesOf(members);
  members.push({ id: 4, name: "b" });
  assert.equal(names.reword("replica 4, replica 2"), `member b [${hex(4)}], member b [${hex(2)}]`);
  members.splice(1, 2);
  assert.equal(names.reword("replica 4, replica 3"), "member b, member replica-3");
});

test("ids of another cluster, or of one that is not known yet, get no names of this one", () => {
  const refusal = (theirs: string) => `replica 2 refuses replica 1 (h): its cluster id is ${theirs}, not x`;
  const names = namesOf(three());
  assert.match(names.reword(refusal("ffff")), /^this member refuses a member of another cluster \(h\)/);
  assert.match(names.reword(refusal(CLUSTER)), /^a member of another cluster refuses this member \(h\)/);
  assert.equal(namesOf(three(), 0).reword("member 2 has started"), "member 2 has started");
});

test("the advice to replace a member is a command that works as printed", () => {
  const names = namesOf(three());
  assert.match(
    names.reword(`its votes are unknown: ${REPLACE_LOST}`),
    /: run "synod member replace a" with /,
  );
  const ofPeer = names.reword(`replica 2 has another data directory (00) than before: ${REPLACE_LOST}`);
  assert.match(ofPeer, new RegExp(`^member b has .*: run "synod member replace ${hex(2)}" with `));
});
