// Members as clients of etcd see and change them, and what a member without a vote answers.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemberError, type MemberErrorCode } from "../../../library/replica/members/member-error.js";
import {
  MemberAddRequest,
  MemberAddResponse,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberPromoteResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
  MoveLeaderRequest,
  MoveLeaderResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  StatusRequest,
  StatusResponse,
} from "../../../transport/proto/gen/rpc.js";
import { putRequest, range } from "../../kv/requests/requests-for-tests.js";
import { memberIdOf } from "../calls/member-id.js";
import { CLUSTER_ID, call, failureOfCall, type Running, run } from "../client-for-tests.js";

const path = (name: string): string => `/etcdserverpb.Cluster/${name}`;
const idOf = (replica: number): bigint => memberIdOf(CLUSTER_ID, replica);

const add = ({ client }: Running, request: Partial<MemberAddRequest>) =>
  call(client, path("MemberAdd"), [MemberAddRequest, MemberAddResponse], MemberAddRequest.create(request));
const remove = ({ client }: Running, ID: bigint) =>
  call(client, path("MemberRemove"), [MemberRemoveRequest, MemberRemoveResponse], { ID });
const promote = ({ client }: Running, ID: bigint) =>
  call(client, path("MemberPromote"), [MemberPromoteRequest, MemberPromoteResponse], { ID });
const update = ({ client }: Running, ID: bigint, peerURLs: string[]) =>
  call(client, path("MemberUpdate"), [MemberUpdateRequest, MemberUpdateResponse], { ID, peerURLs });
const list = ({ client }: Running) =>
  call(client, path("MemberList"), [MemberListRequest, MemberListResponse], { linearizable: false });

const URL = "http://127.0.0.1:22380";

test("a member is added as a learner, promoted, moved and removed", async (t) => {
  const running = await run(t);
  const added = await add(running, { peerURLs: [URL], isLearner: true });
  const three = {
    ...{ ID: idOf(3), name: "", peerURLs: [URL], clientURLs: [], isLearner: true, replaces: 0n },
    ...{ isWitness: undefined, reservedName: undefined, isDisconnected: undefined },
  };
  assert.deepEqual(added.member, three);
  assert.equal(added.header!.revision, 0);
  assert.deepEqual(
    added.members.find(({ ID }) => ID === three.ID),
    three,
  );
  const promoted = await promote(running, three.ID);
  assert.equal(promoted.members.find(({ ID }) => ID === three.ID)!.isLearner, false);
  const moved = await update(running, three.ID, ["https://host:1"]);
  assert.deepEqual(moved.members.find(({ ID }) => ID === three.ID)!.peerURLs, ["https://host:1"]);
  const { members } = await remove(running, three.ID);
  assert.deepEqual(members, (await list(running)).members);
  assert.deepEqual(members.map(({ name }) => name).sort(), ["a", "b"]);
});

test("a member can replace another one, at the same address", async (t) => {
  const running = await run(t);
  const { member } = await add(running, { peerURLs: ["http://127.0.0.1:12380"], replaces: idOf(2) });
  assert.equal(member!.replaces, idOf(2));
});

test("a member that lags catches up before it says that there is no such member", async (t) => {
  const running = await run(t);
  const { client, replica } = running;
  const [a] = replica.list;
  const move = [MoveLeaderRequest, MoveLeaderResponse] as const;
  for (const change of [
    () => promote(running, idOf(2)),
    () => update(running, idOf(2), [URL]),
    () => add(running, { peerURLs: [URL], replaces: idOf(2) }),
    () => call(client, "/etcdserverpb.Maintenance/MoveLeader", move, { targetID: idOf(2) }),
    () => remove(running, idOf(2)),
    // It is not the only voter any more.
    () => remove(running, idOf(1)),
  ]) {
    replica.outdatedList = [a!];
    await change();
  }
});

test("the list and the status have the witness and the quorum sizes; a witness cannot lead", async (t) => {
  const running = await run(t);
  const { client, replica } = running;
  const [a, b] = replica.list;
  replica.list = [a!, { ...b!, isWitness: true }];
  replica.connected = [];
  replica.quorums = { accept: { size: 1, survives: 1 }, prepare: { size: 2, survives: 0 } };
  const { members, acceptQuorum, prepareQuorum } = await list(running);
  assert.deepEqual([acceptQuorum, prepareQuorum], [1, 2]);
  const marks = members.map(
    ({ name, isWitness, isDisconnected }) => `${name} ${isWitness} ${isDisconnected}`,
  );
  assert.deepEqual(marks.sort(), ["a undefined undefined", "b true true"]);
  const status = await call(client, "/etcdserverpb.Maintenance/Status", [StatusRequest, StatusResponse], {});
  assert.deepEqual([status.acceptQuorum, status.prepareQuorum, status.witness], [1, 2, idOf(2)]);
  const codecs = [MoveLeaderRequest, MoveLeaderResponse] as const;
  const move = call(client, "/etcdserverpb.Maintenance/MoveLeader", codecs, { targetID: idOf(2) });
  assert.equal((await failureOfCall(move)).text, "etcdserver: bad leader transferee");
});

test("a new member's name is reserved, but shown as its name only once it has started", async (t) => {
  const running = await run(t);
  const { member } = await add(running, { peerURLs: [URL], name: "c" });
  assert.deepEqual([member!.name, member!.reservedName], ["", "c"]);
  running.replica.refusal = new MemberError("MEMBER_EXISTS", "");
  const refusal = async (url: string) =>
    (await failureOfCall(add(running, { peerURLs: [url], name: "c" }))).text;
  assert.equal(await refusal("http://h:1"), "synod: another member has this name");
  assert.equal(await refusal(URL), "etcdserver: Peer URLs already exists");
});

test("a member that is being removed is listed as long as it has a vote", async (t) => {
  const running = await run(t);
  const [a, b] = running.replica.list;
  running.replica.list = [a!, { ...b!, goal: "gone" }];
  assert.equal((await list(running)).members.length, 2);
  running.replica.list = [a!, { ...b!, goal: "gone", isVoter: false }];
  assert.equal((await list(running)).members.length, 1);
});

test("refusals have etcd's codes and texts", async (t) => {
  const running = await run(t);
  const notFound = { code: 5, text: "etcdserver: member not found" };
  for (const change of [remove, promote]) {
    assert.deepEqual(await failureOfCall(change(running, 5n)), notFound);
  }
  assert.deepEqual(await failureOfCall(update(running, 5n, [URL])), notFound);
  const bad = { code: 3, text: "etcdserver: given member URLs are invalid" };
  for (const urls of [
    [],
    ["host:1"],
    ["http://host"],
    ["http://host:1/path"],
    ["ftp://host:1"],
    [URL, URL],
    ["http://host:1", "https://host:2"],
  ]) {
    assert.deepEqual(await failureOfCall(add(running, { peerURLs: urls })), bad, urls.join());
    assert.deepEqual(await failureOfCall(update(running, idOf(2), urls)), bad, urls.join());
  }
  const refusals: Readonly<Record<MemberErrorCode, readonly [number, string]>> = {
    MEMBER_NOT_FOUND: [5, "etcdserver: member not found"],
    MEMBER_EXISTS: [9, "etcdserver: Peer URLs already exists"],
    MEMBER_NOT_LEARNER: [9, "etcdserver: can only promote a learner member"],
    MEMBER_BEHIND: [9, "etcdserver: can only promote a learner member which is in sync with leader"],
    MEMBER_NEEDED: [14, "etcdserver: unhealthy cluster"],
    BAD_QUORUMS: [9, "synod: the cluster cannot have such quorums"],
    MEMBER_TOO_OLD: [9, "synod: the release of this member is too old for the cluster"],
  };
  for (const [refusal, [code, text]] of Object.entries(refusals)) {
    running.replica.refusal = new MemberError(refusal as MemberErrorCode, "");
    assert.deepEqual(await failureOfCall(promote(running, idOf(2))), { code, text });
  }
  running.replica.list = running.replica.list.slice(0, 1);
  assert.deepEqual(await failureOfCall(remove(running, idOf(1))), {
    code: 9,
    text: "etcdserver: re-configuration failed due to not enough started members",
  });
  assert.deepEqual(running.bugs, []);
});

test("a change that takes too long ends with a timeout", async (t) => {
  const running = await run(t, { requestTimeoutMs: 50 });
  running.replica.isHolding = true;
  const timedOut = { code: 14, text: "etcdserver: request timed out" };
  assert.deepEqual(await failureOfCall(remove(running, idOf(2))), timedOut);
  running.replica.release();
});

test("a learner answers serializable reads and its status, as in etcd", async (t) => {
  const running = await run(t);
  const { client, replica, address } = running;
  replica.isLearner = true;
  const get = (options: { serializable: boolean }) =>
    call(client, "/etcdserverpb.KV/Range", [RangeRequest, RangeResponse], range("k", options));
  assert.equal((await get({ serializable: true })).count, 0);
  const status = await call(client, "/etcdserverpb.Maintenance/Status", [StatusRequest, StatusResponse], {});
  assert.equal(status.isLearner, true);
  const refused = { code: 9, text: "etcdserver: rpc not supported for learner" };
  const put = () => call(client, "/etcdserverpb.KV/Put", [PutRequest, PutResponse], putRequest("k", "v"));
  for (const ask of [() => get({ serializable: false }), put, () => list(running)]) {
    assert.deepEqual(await failureOfCall(ask()), refused);
  }
  const ready = await fetch(`http://${address}/readyz/non_learner`);
  assert.deepEqual(
    [ready.status, await ready.text()],
    [503, "[-]non_learner failed: not supported for learner\n"],
  );
});

test("the leader hands over to another voter", async (t) => {
  const running = await run(t);
  const { client, replica } = running;
  const move = (targetID: bigint) =>
    call(client, "/etcdserverpb.Maintenance/MoveLeader", [MoveLeaderRequest, MoveLeaderResponse], {
      targetID,
    });
  await add(running, { peerURLs: [URL], isLearner: true });
  for (const id of [5n, idOf(3)]) {
    assert.deepEqual(await failureOfCall(move(id)), {
      code: 9,
      text: "etcdserver: bad leader transferee",
    });
  }
  assert.equal((await move(idOf(2))).header, undefined);
  assert.equal(replica.leader, 2);
  assert.deepEqual(await failureOfCall(move(idOf(1))), { code: 9, text: "etcdserver: not leader" });
});

test("the members over HTTP", async (t) => {
  const { address } = await run(t);
  const post = async (method: string, body: object) =>
    (
      await fetch(`http://${address}/v3/cluster/member/${method}`, {
        method: "POST",
        body: JSON.stringify(body),
      })
    ).json() as Promise<{ member?: { ID: string }; members?: { ID: string }[]; message?: string }>;
  const { member } = await post("add", { peerURLs: [URL], isLearner: true });
  assert.equal(member!.ID, String(idOf(3)));
  assert.equal((await post("promote", { ID: member!.ID })).members!.length, 3);
  assert.equal((await post("update", { ID: member!.ID, peerURLs: ["http://h:1"] })).members!.length, 3);
  assert.equal((await post("remove", { ID: member!.ID })).members!.length, 2);
  assert.equal((await post("remove", { ID: member!.ID })).message, "etcdserver: member not found");
});

test("a member can have several peer URLs, but none of another member", async (t) => {
  const running = await run(t);
  const { member } = await add(running, { peerURLs: ["http://y:1", "http://x:1"] });
  assert.deepEqual(member!.peerURLs, ["http://x:1", "http://y:1"]);
  const taken = { code: 9, text: "etcdserver: Peer URLs already exists" };
  assert.deepEqual(await failureOfCall(add(running, { peerURLs: ["http://y:1"] })), taken);
  assert.deepEqual(await failureOfCall(update(running, idOf(2), ["http://w:1", "http://x:1"])), taken);
  await update(running, member!.ID, ["http://y:1"]);
});
