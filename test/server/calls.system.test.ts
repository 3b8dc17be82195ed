// What all calls have in common: timeouts, cancellation, leader checks, limits and malformed messages.

import assert from "node:assert/strict";
import { connect as connectHttp2 } from "node:http2";
import { connect as connectTcp } from "node:net";
import test from "node:test";
import type { Client, ServiceError } from "@grpc/grpc-js";
import { Closed, OutcomeUnknown, Overloaded } from "../../src/library/replica/calls/errors.js";
import { putRequest, range } from "../../src/server/kv/requests/requests-for-tests.js";
import type { GrpcError } from "../../src/transport/grpc/codes.js";
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthCheckResponse_ServingStatus as ServingStatus,
} from "../../src/transport/proto/gen/health.js";
import {
  MemberListRequest,
  MemberListResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  StatusRequest,
  StatusResponse,
} from "../../src/transport/proto/gen/rpc.js";
import { connectGrpc } from "../../src/transport/sockets/grpc-channel.js";
import { call, callBytes, connect, failureOfCall } from "../support/grpc-calls.js";
import { PATIENT_THREE, run } from "../support/member-cluster.js";
import { countCalls, FENCE_REASON, fence } from "../support/replica-mocks.js";
import { until } from "../support/until.js";

const PUT = "/etcdserverpb.KV/Put";
const RANGE = "/etcdserverpb.KV/Range";
const puts = [PutRequest, PutResponse] as const;
const ranges = [RangeRequest, RangeResponse] as const;

test("without a quorum calls time out, but serializable reads are answered", async (t) => {
  const { client, replica, cluster } = await run(t, { ...PATIENT_THREE, requestTimeoutMs: 50 });
  const calls = countCalls(t, replica);
  cluster.pauseOthers();
  const timedOut = { code: 14, text: "etcdserver: request timed out" };
  assert.deepEqual(await failureOfCall(call(client, PUT, puts, putRequest("k", "v"))), timedOut);
  assert.deepEqual(await failureOfCall(call(client, RANGE, ranges, range("k"))), timedOut);
  assert.deepEqual([calls.proposed, calls.quorumReads, calls.waiting], [1, 1, 0]);
  assert.equal((await call(client, RANGE, ranges, range("k", { serializable: true }))).count, 0);
});

test("a call that is canceled or past its deadline no longer occupies the replica", async (t) => {
  const { client, replica, cluster } = await run(t, PATIENT_THREE);
  const calls = countCalls(t, replica);
  cluster.pauseOthers();
  let cancel = (): void => {};
  const put = call(client, PUT, puts, putRequest("k", "v"), {
    onCall: (how) => {
      cancel = how;
    },
  });
  const failure = failureOfCall(put);
  await until(() => calls.waiting === 1);
  cancel();
  assert.equal((await failure).code, 1);
  await until(() => calls.waiting === 0);
  // On a busy machine the deadline may pass before the call is sent.
  await until(async () => {
    const deadline = new Date(Date.now() + 50);
    assert.equal((await failureOfCall(call(client, RANGE, ranges, range("k"), { deadline }))).code, 4);
    return calls.quorumReads > 0;
  });
  await until(() => calls.waiting === 0);
});

test("deadlines may be any time in the future, and differ from call to call", async (t) => {
  const { client, store } = await run(t);
  for (const hours of [24 * 24, 720, 1_000_000]) {
    const deadline = new Date(Date.now() + hours * 3_600_000);
    await call(client, PUT, puts, putRequest("k", "v"), { deadline });
  }
  assert.equal(store.revision, 4);
});

test("a put past its deadline ends with a timeout, never with a code that makes clients send it again", async (t) => {
  const { port, replica, cluster } = await run(t, PATIENT_THREE);
  const calls = countCalls(t, replica);
  const options = { authority: "a", userAgent: "test", timeoutMs: 10_000 };
  const { client, close } = await connectGrpc(connectTcp(port, "127.0.0.1"), options);
  t.after(close);
  const request = PutRequest.encode(PutRequest.fromPartial(putRequest("k", "v"))).finish();
  const outcomes = new Set<string>();
  // The deadline is sent as metadata, so that the client does not enforce it itself and sees how the server ends the
  // call.
  const put = (timeout: string) =>
    client.unary(PUT, request, { metadata: { "grpc-timeout": timeout } }).then(
      () => outcomes.add("done"),
      ({ code, message }: GrpcError) => outcomes.add(`${code} ${message}`),
    );
  const timeouts = ["0m", "1n", "500u", "2m", "5m", "10m", "20m", "40m"];
  const putAll = () =>
    Promise.all(timeouts.flatMap((timeout) => Array.from({ length: 100 }, () => put(timeout))));
  await putAll();
  await put("1M");
  cluster.pauseOthers();
  await putAll();
  assert.deepEqual([...outcomes].sort(), ["14 etcdserver: request timed out", "done"]);
  assert.ok(calls.proposed <= 1601, `${calls.proposed} proposals`);
});

test("errors of the replica have etcd's codes and texts", async (t) => {
  const { client, replica, cluster } = await run(t);
  const put = (error: Error) => {
    t.mock.method(replica, "propose", () => Promise.reject(error), { times: 1 });
    return failureOfCall(call(client, PUT, puts, putRequest("k", "v")));
  };
  assert.deepEqual(await put(new Overloaded("x")), { code: 8, text: "etcdserver: too many requests" });
  assert.deepEqual(await put(new OutcomeUnknown("x")), { code: 14, text: "etcdserver: request timed out" });
  assert.deepEqual(await put(new Closed("x")), { code: 14, text: "etcdserver: server stopped" });
  assert.deepEqual(cluster.bugs, []);
  const bug = new TypeError("oops");
  assert.deepEqual(await put(bug), { code: 2, text: "etcdserver: internal error" });
  assert.deepEqual(cluster.bugs.splice(0), [bug]);
});

test("calls with `hasleader` fail if there is no leader for a while", async (t) => {
  const { client, cluster } = await run(t, { size: 3 });
  const metadata = { hasleader: "true" };
  const get = (options: { metadata?: Record<string, string> }) =>
    call(client, RANGE, ranges, range("k", { serializable: true }), options);
  await get({ metadata });
  await cluster.cutOff("a");
  await cluster.time.skip(3 * 500);
  assert.deepEqual(await failureOfCall(get({ metadata })), { code: 14, text: "etcdserver: no leader" });
  await get({});
});

test("unknown methods and malformed messages are rejected", async (t) => {
  const { client, replica } = await run(t);
  const calls = countCalls(t, replica);
  for (const path of ["/etcdserverpb.KV/NoSuchMethod", "/no.Such/Thing"]) {
    assert.equal((await failureOfCall(callBytes(client, path, new Uint8Array()))).code, 12, path);
  }
  for (const bytes of [
    [0x0a, 0xff],
    [0xff, 0xff, 0xff],
    [0x0a, 0xff, 0xff, 0xff, 0xff, 0x0f],
  ]) {
    const failure = await failureOfCall(callBytes(client, PUT, Uint8Array.from(bytes)));
    assert.equal(failure.code, 13);
    assert.match(failure.text, /^grpc: failed to unmarshal the received message: /);
  }
  assert.equal(calls.proposed, 0);
});

test("calls above the limit are refused, and the others finish", async (t) => {
  const { client, replica, address, cluster } = await run(t, { ...PATIENT_THREE, limits: { maxCalls: 10 } });
  const other = connect(address);
  t.after(() => other.close());
  const calls = countCalls(t, replica);
  const resume = cluster.pauseOthers();
  const put = (by: Client) => call(by, PUT, puts, putRequest("k", "v"));
  const first = Array.from({ length: 10 }, () => put(client));
  await until(() => calls.waiting === 10);
  for (let i = 0; i < 5; i += 1) {
    assert.deepEqual(await failureOfCall(put(other)), { code: 8, text: "etcdserver: too many requests" });
  }
  resume();
  await Promise.all(first);
  await put(other);
});

test("of a hundred large requests at once, only as many are accepted as fit into memory", async (t) => {
  const { client, replica, cluster } = await run(t, { ...PATIENT_THREE, limits: { maxBytes: 10_000_000 } });
  const calls = countCalls(t, replica);
  const resume = cluster.pauseOthers();
  const value = new Uint8Array(1_000_000);
  let refusals = 0;
  const outcomes = Array.from({ length: 100 }, async (_, i) => {
    try {
      await call(client, PUT, puts, { ...putRequest(`k${i}`, ""), value });
    } catch (error) {
      assert.equal((error as ServiceError).code, 8);
      refusals += 1;
    }
  });
  await until(() => refusals === 91);
  assert.equal(calls.waiting, 9);
  resume();
  await Promise.all(outcomes);
  assert.equal(refusals, 91);
  await call(client, PUT, puts, { ...putRequest("k", ""), value });
});

test("incomplete requests time out, and count against the limits until then", async (t) => {
  const { address, client } = await run(t, { limits: { arrivalTimeoutMs: 200, maxBytes: 200 } });
  const session = connectHttp2(`http://${address}`);
  session.on("error", () => {});
  const codes: unknown[] = [];
  for (let i = 0; i < 5; i += 1) {
    const stream = session.request(
      { ":method": "POST", ":path": PUT, "content-type": "application/grpc", te: "trailers" },
      { endStream: false },
    );
    stream.on("response", (headers) => codes.push(headers["grpc-status"]));
    stream.write(Buffer.from([0, 0, 0, 1, 0, ...new Uint8Array(40)]));
  }
  await until(() => codes.length === 5);
  assert.deepEqual(codes, ["8", "14", "14", "14", "14"]);
  await call(client, PUT, puts, putRequest("k", "v"));
  session.destroy();
});

test("a member whose state differs from the majority's reports it and serves nothing", async (t) => {
  const { client, replica } = await run(t);
  await call(client, PUT, puts, putRequest("k", "v"));
  fence(t, replica);
  const status = await call(client, "/etcdserverpb.Maintenance/Status", [StatusRequest, StatusResponse], {});
  assert.deepEqual(status.errors, [`memberID:${status.header!.memberId} alarm:CORRUPT `]);
  assert.deepEqual(status.alarms, [FENCE_REASON]);
  assert.equal(status.header!.revision, 0);
  const check = [HealthCheckRequest, HealthCheckResponse] as const;
  const health = await call(client, "/grpc.health.v1.Health/Check", check, { service: "" });
  assert.equal(health.status, ServingStatus.NOT_SERVING);
});

test("a member with a full disk reports etcd's alarm", async (t) => {
  const { client, cluster } = await run(t);
  await cluster.fillDisk("a");
  const status = await call(client, "/etcdserverpb.Maintenance/Status", [StatusRequest, StatusResponse], {});
  assert.deepEqual(status.errors, [`memberID:${cluster.idOf(1)} alarm:NOSPACE `]);
});

test("status, members and health", async (t) => {
  const { client, replica, cluster } = await run(t, { size: 3 });
  await call(client, PUT, puts, putRequest("k", "v"));
  const ask = () => call(client, "/etcdserverpb.Maintenance/Status", [StatusRequest, StatusResponse], {});
  const status = await ask();
  assert.match(status.version, /^3\.7\.\d+$/);
  const { round, chosenUpTo } = replica.status();
  assert.deepEqual([status.leader, status.raftTerm, status.raftIndex], [cluster.idOf(1), round, chosenUpTo]);
  assert.equal(status.header!.revision, 2);
  assert.deepEqual(status.errors, []);
  await cluster.cutOff("a");
  assert.deepEqual((await ask()).errors, ["etcdserver: no leader"]);
  assert.equal((await ask()).leader, 0n);
  await cluster.reconnect();

  const calls = countCalls(t, replica);
  const list = (linearizable: boolean) =>
    call(client, "/etcdserverpb.Cluster/MemberList", [MemberListRequest, MemberListResponse], {
      linearizable,
    });
  const { members, header } = await list(true);
  assert.equal(calls.quorumReads, 1);
  assert.equal(header!.revision, 0);
  assert.deepEqual(
    members.map(({ name, ID, clientURLs }) => [name, ID, clientURLs]).sort(),
    ["a", "b", "c"].map((name, i) => [name, cluster.idOf(i + 1), [`http://${cluster.member(name).address}`]]),
  );
  assert.ok(members[0]!.ID < members[1]!.ID && members[1]!.ID < members[2]!.ID);
  await list(false);
  assert.equal(calls.quorumReads, 1);

  const check = (service: string) =>
    call(client, "/grpc.health.v1.Health/Check", [HealthCheckRequest, HealthCheckResponse], { service });
  assert.equal((await check("")).status, 1);
  assert.equal((await check("etcdserverpb.KV")).status, 1);
  assert.deepEqual(await failureOfCall(check("no.Such")), { code: 5, text: "unknown service" });
});

test("closing lets calls finish, ends streams and refuses new calls", async (t) => {
  const { client, replica, server, cluster } = await run(t, PATIENT_THREE);
  const calls = countCalls(t, replica);
  const resume = cluster.pauseOthers();
  const put = call(client, PUT, puts, putRequest("k", "v"));
  await until(() => calls.waiting === 1);
  const statuses: number[] = [];
  const watch = client.makeServerStreamRequest(
    "/grpc.health.v1.Health/Watch",
    () => Buffer.alloc(0),
    (bytes) => HealthCheckResponse.decode(bytes).status,
    {},
  );
  const watchEnd = new Promise<ServiceError>((resolve) => watch.once("error", resolve));
  watch.on("data", (status: number) => statuses.push(status));
  await until(() => statuses.length === 1);
  const closed = server.close();
  const { code, details } = await watchEnd;
  assert.deepEqual([statuses, code, details], [[1], 14, "etcdserver: server stopped"]);
  resume();
  assert.equal((await put).header!.revision, 2);
  await closed;
  assert.equal((await failureOfCall(call(client, PUT, puts, putRequest("k", "v")))).code, 14);
});

test("closing does not wait longer than the drain time", async (t) => {
  const { client, replica, server, cluster } = await run(t, { ...PATIENT_THREE, limits: { drainMs: 50 } });
  const calls = countCalls(t, replica);
  cluster.pauseOthers();
  const put = failureOfCall(call(client, PUT, puts, putRequest("k", "v")));
  await until(() => calls.waiting === 1);
  await server.close();
  assert.equal((await put).code, 14);
  await until(() => calls.waiting === 0);
});
