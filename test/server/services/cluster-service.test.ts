// Members as clients of etcd see and change them, and what a member without a vote answers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MemberError, type MemberErrorCode } from "../../../src/library/replica/members/member-error.js";
import { putRequest, range } from "../../../src/server/kv/requests/requests-for-tests.js";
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
} from "../../../src/transport/proto/gen/rpc.js";
import { call, failureOfCall } from "../../support/grpc-calls.js";
import { PATIENT_THREE, type Running, run } from "../../support/member-cluster.js";
import { countCalls } from "../../support/replica-mocks.js";
import { until } from "../../support/until.js";

const path = (name: string): string => `/etcdserverpb.Cluster/${name}`;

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
const move = ({ client }: Running, targetID: bigint) =>
  call(client, "/etcdserverpb.Maintenance/MoveLeader", [MoveLeaderRequest, MoveLeaderResponse], { targetID });

/** Nobody is at this address of the simulated network. */
const URL = "http://127.0.0.1:22380";

test("a member is added as a learner, moved, promoted and removed", async (t) => {
  const running = await run(t);
  const { cluster } = running;
  const added = await add(running, { peerURLs: [URL], isLearner: true });
  const two = {
    ID: cluster.idOf(2),
    name: "",
    peerURLs: [URL],
    clientURLs: [],
    isLearner: true,
    replaces: 0n,
    isWitness: undefined,
    reservedName: undefined,
    isDisconnected: undefined,
  };
  assert.deepEqual(added.member, two);
  assert.equal(added.header!.revision, 0);
  assert.deepEqual(
    added.members.find(({ ID }) => ID === two.ID),
    two,
  );
  const moved = await update(running, two.ID, ["https://host:1"]);
  assert.deepEqual(moved.members.find(({ ID }) => ID === two.ID)!.peerURLs, ["https://host:1"]);
  await cluster.addLearner();
  const promoted = await promote(running, cluster.idOf(3));
  assert.equal(promoted.members.find(({ name }) => name === "b")!.isLearner, false);
  const { members } = await remove(running, two.ID);
  assert.deepEqual(members, (await list(running)).members);
  assert.deepEqual(members.map(({ name }) => name).sort(), ["a", "b"]);
});

test("a member can replace another one, at the same address", async (t) => {
  const running = await run(t, { size: 3 });
  const { cluster } = running;
  const { machine } = cluster.member("b");
  await cluster.kill(machine);
  const { member } = await add(running, {
    peerURLs: [`http://${machine.address}`],
    replaces: cluster.idOf(2),
  });
  assert.equal(member!.replaces, cluster.idOf(2));
});

test("a member that lags catches up before it says that there is no such member", async (t) => {
  const { cluster, replica } = await run(t, { size: 3, requestTimeoutMs: 120_000 });
  const lagging = cluster.member("c");
  const calls = countCalls(t, lagging.replica);
  const changes = [
    (ID: bigint) => assert.rejects(promote(lagging, ID), /in sync with leader/),
    (ID: bigint) => update(lagging, ID, [URL]),
    (ID: bigint) => remove(lagging, ID),
  ];
  for (const [i, change] of changes.entries()) {
    await cluster.cutOff("c");
    const { id } = await replica.addMember({ address: `new:${i + 1}`, learner: true });
    const changing = change(cluster.idOf(id));
    await until(() => calls.waiting === 1);
    await cluster.reconnect();
    await changing;
  }
});

test("so does a new leader that has not executed the last changes, also before it calls itself the only voter", async (t) => {
  for (const change of [
    (running: Running) => add(running, { peerURLs: [URL], replaces: running.cluster.idOf(2) }),
    (running: Running) => move(running, running.cluster.idOf(2)),
    (running: Running) => remove(running, running.cluster.idOf(1)),
  ]) {
    const running = await run(t, { size: 3, requestTimeoutMs: 120_000 });
    const { replica } = running;
    const calls = countCalls(t, replica);
    const members = replica.members();
    const outdated = t.mock.method(replica, "members", () => {
      if (calls.quorumReads === 0) return members.slice(0, 1);
      outdated.mock.restore();
      return members;
    });
    await change(running);
  }
});

test("the list and the status have the witness and the quorum sizes; a witness cannot lead", async (t) => {
  const running = await run(t, { size: 3, witness: "c" });
  const { client, replica, cluster } = running;
  await replica.changeQuorums({ accept: 3, prepare: 2 });
  assert.equal(
    (await failureOfCall(move(running, cluster.idOf(3)))).text,
    "etcdserver: bad leader transferee",
  );
  await cluster.kill(cluster.site.machines[2]!);
  await cluster.time.skipUntil(() => replica.status().connected.length === 1);
  const { members, acceptQuorum, prepareQuorum } = await list(running);
  assert.deepEqual([acceptQuorum, prepareQuorum], [3, 2]);
  const marks = members.map(
    ({ name, isWitness, isDisconnected }) => `${name} ${isWitness} ${isDisconnected}`,
  );
  assert.deepEqual(marks.sort(), ["a undefined undefined", "b undefined undefined", "c true true"]);
  const status = await call(client, "/etcdserverpb.Maintenance/Status", [StatusRequest, StatusResponse], {});
  assert.deepEqual([status.acceptQuorum, status.prepareQuorum, status.witness], [3, 2, cluster.idOf(3)]);
});

test("a new member's name is reserved, but shown as its name only once it has started", async (t) => {
  const running = await run(t);
  const { member } = await add(running, { peerURLs: [URL], name: "c" });
  assert.deepEqual([member!.name, member!.reservedName], ["", "c"]);
  const refusal = async (url: string) =>
    (await failureOfCall(add(running, { peerURLs: [url], name: "c" }))).text;
  assert.equal(await refusal("http://h:1"), "synod: another member has this name");
  assert.equal(await refusal(URL), "etcdserver: Peer URLs already exists");
});

test("a member that is being removed is listed as long as it has a vote", async (t) => {
  const running = await run(t, { size: 2 });
  const [a, b] = running.replica.members();
  for (const isVoter of [true, false]) {
    // Neither state lasts.
    const { mock } = t.mock.method(running.replica, "members", () => [a, { ...b, goal: "gone", isVoter }]);
    assert.equal((await list(running)).members.length, isVoter ? 2 : 1);
    mock.restore();
  }
});

test("refusals have etcd's codes and texts", async (t) => {
  const running = await run(t);
  const ID = running.cluster.idOf(1);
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
    assert.deepEqual(await failureOfCall(update(running, ID, urls)), bad, urls.join());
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
    const refuse = () => Promise.reject(new MemberError(refusal as MemberErrorCode, ""));
    t.mock.method(running.replica, "promoteMember", refuse, { times: 1 });
    assert.deepEqual(await failureOfCall(promote(running, ID)), { code, text });
  }
  assert.deepEqual(await failureOfCall(remove(running, ID)), {
    code: 9,
    text: "etcdserver: re-configuration failed due to not enough started members",
  });
});

test("a change that takes too long ends with a timeout", async (t) => {
  const running = await run(t, { ...PATIENT_THREE, requestTimeoutMs: 50 });
  running.cluster.pauseOthers();
  const timedOut = { code: 14, text: "etcdserver: request timed out" };
  assert.deepEqual(await failureOfCall(remove(running, running.cluster.idOf(2))), timedOut);
});

test("a learner answers serializable reads and its status, as in etcd", async (t) => {
  const running = await (await run(t)).cluster.addLearner();
  const { client, address } = running;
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
  const running = await run(t, { size: 3 });
  const { cluster, replica } = running;
  await add(running, { peerURLs: [URL], isLearner: true });
  for (const id of [5n, cluster.idOf(4)]) {
    assert.deepEqual(await failureOfCall(move(running, id)), {
      code: 9,
      text: "etcdserver: bad leader transferee",
    });
  }
  assert.equal((await move(running, cluster.idOf(2))).header, undefined);
  assert.equal(replica.leader, 2);
  assert.deepEqual(await failureOfCall(move(running, cluster.idOf(1))), {
    code: 9,
    text: "etcdserver: not leader",
  });
});

test("the members over HTTP", async (t) => {
  const { address, cluster } = await run(t);
  const post = async (method: string, body: object) =>
    (
      await fetch(`http://${address}/v3/cluster/member/${method}`, {
        method: "POST",
        body: JSON.stringify(body),
      })
    ).json() as Promise<{ member?: { ID: string }; members?: { ID: string }[]; message?: string }>;
  const { member } = await post("add", { peerURLs: [URL], isLearner: true });
  assert.equal(member!.ID, String(cluster.idOf(2)));
  await cluster.addLearner();
  assert.equal((await post("promote", { ID: String(cluster.idOf(3)) })).members!.length, 3);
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
  assert.deepEqual(
    await failureOfCall(update(running, running.cluster.idOf(1), ["http://w:1", "http://x:1"])),
    taken,
  );
  await update(running, member!.ID, ["http://y:1"]);
});
