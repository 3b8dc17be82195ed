// Sentences of the library, as the server words them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { replicasOf, worded } from "../../library/faults/sentence.js";
import { REPLACE_MEMBER } from "../../library/wal/data-directory-error.js";
import { Admission } from "../../library/wire/admission.js";
import { memberIdOf } from "../etcd/calls/member-id.js";
import { serverWording } from "../wording.js";
import { MemberNames } from "./member-names.js";

const clusterId = "0123456789abcdef";
const hex = (id: number): string => memberIdOf(clusterId, id).toString(16);
const named = (...names: string[]) => names.map((name, i) => ({ id: i + 1, name }));

function wordingOf(members: { id: number; name: string }[]) {
  const cluster = { options: { id: 1, cluster: { members: [] } }, members: () => members, clusterId };
  return serverWording(new MemberNames(members[0]!.name, () => cluster));
}

test("a member keeps its name when it is gone, and two with one name are told apart", () => {
  const members = named("a", "b", "replica-3");
  const wording = wordingOf(members);
  assert.equal(worded(replicasOf([1, 4]), wording), `members a, ${hex(4)}`);
  members.push({ id: 4, name: "b" });
  assert.equal(worded(replicasOf([4, 2]), wording), `members b [${hex(4)}], b [${hex(2)}]`);
  members.splice(1, 2);
  assert.equal(worded(replicasOf([4, 3]), wording), "members b, replica-3");
});

test("a refusal names the same members on both sides, even if they are called 0, 1 and 2", () => {
  const wording = wordingOf(named("0", "1", "2"));
  const self = { clusterId, replica: 3, diskId: "", incarnation: 1, run: 1 };
  const door = new Admission(self, { isMember: () => true, refusal: () => "no" });
  const hello = { ...self, replica: 2, to: 3, knownVersion: 5 };
  const received = (theirs: string, sender = wording) =>
    worded(door.refusal({ ...hello, clusterId: theirs }, 0, "h")!, sender, true);
  assert.equal(received(clusterId), "member 2 refuses member 1 (h): no");
  assert.match(received("ffff"), /^a member of another cluster refuses this member \(h\): its cluster id/);
  const stranger = door.refusal({ ...hello, clusterId: "ffff" }, 0, "h")!;
  assert.match(worded(stranger, wording), /^this member refuses a member of another cluster \(h\)/);
});

test("the advice to replace a member is a command that works as printed", () => {
  const wording = wordingOf(named("a", "b"));
  assert.match(worded(REPLACE_MEMBER, wording), /: run "synod member replace a" with /);
  assert.match(wording.replace(2), new RegExp(`^run "synod member replace ${hex(2)}" with `));
});

test("the commands for a newcomer have the name, the scheme and the endpoints, quoted for a shell", () => {
  const { admit } = serverWording();
  const where = {
    address: "[::1]:1",
    voters: [{ peerUrls: ["https://h3:1"], clientUrls: ["https://h3:2"] }],
  };
  const flags = "'--peer-urls=https://[::1]:1' --endpoints=https://h3:2";
  assert.equal(admit("add", { ...where, name: "a b" }), `synod member add 'a b' ${flags}`);
  assert.equal(admit("add", { ...where, name: "-x" }), `synod member add ${flags} -- -x`);
  assert.equal(admit("replace", { ...where, name: "n2" }), `synod member replace n2 ${flags}`);
  assert.equal(admit("replace", { name: "it's", voters: [] }), "synod member replace 'it'\\''s'");
});
