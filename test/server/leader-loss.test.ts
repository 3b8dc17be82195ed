// A member that has no leader: its readiness, and the streams whose client asks for a leader.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { GrpcError } from "../../src/transport/grpc/codes.js";
import { MemberCluster, PATIENT_THREE, type Running, run } from "../support/member-cluster.js";
import { strangerAt } from "../support/users.js";

const NEEDY = { hasleader: "true" };
const NO_LEADER = "14 etcdserver: no leader";
const NOT_SERVING = "14 etcdserver: this member cannot serve its state now";
/** It needs no quorum. */
const WATCH = { createRequest: { key: Uint8Array.of(1), startRevision: 1 } };
const { electionMs } = PATIENT_THREE;
const THREE_TIMEOUTS_MS = 3 * electionMs;

/** Opens a stream. Returns a function that creates another watch on it, and tells "ok" or how the stream has ended. */
async function open(t: TestContext, { port }: Running, metadata = {}): Promise<() => Promise<string>> {
  const stream = (await strangerAt(t, port)).with(metadata).open("watch", WATCH);
  const next = (): Promise<string> =>
    stream.next().then(
      () => "ok",
      ({ code, message }: GrpcError) => `${code} ${message}`,
    );
  const first = await next();
  return async () => {
    if (first !== "ok") return first;
    stream.send(WATCH);
    return next();
  };
}

test("without a leader, streams that need one end after three election timeouts, and not before", async (t) => {
  const { cluster } = await run(t, PATIENT_THREE);
  const running = cluster.member("b");
  const needy = await open(t, running, NEEDY);
  const other = await open(t, running);
  await cluster.cutOff("b");
  await cluster.reconnect();
  await cluster.cutOff("b");
  await cluster.time.skip(THREE_TIMEOUTS_MS - electionMs);
  const newer = await open(t, running, NEEDY);
  assert.deepEqual([await needy(), await newer()], ["ok", "ok"]);
  await cluster.time.skip(electionMs);
  const late = await open(t, running, NEEDY);
  assert.deepEqual([await needy(), await late(), await other()], [NO_LEADER, NO_LEADER, "ok"]);
});

test("before its first leader, a member ends streams with an error after which clients try again", async (t) => {
  const { cluster } = await run(t, PATIENT_THREE);
  const { machine } = cluster.member("b");
  await cluster.cutOff("b");
  await cluster.kill(machine);
  const running = await cluster.start(machine);
  await cluster.time.skipUntil(() => running.replica.status().role === "follower");
  const early = await open(t, running, NEEDY);
  assert.equal(await early(), "ok");
  await cluster.time.skip(THREE_TIMEOUTS_MS);
  const late = await open(t, running, NEEDY);
  assert.deepEqual([await early(), await late()], [NOT_SERVING, NOT_SERVING]);
  await cluster.reconnect();
  await cluster.cutOff("b");
  await cluster.time.skip(THREE_TIMEOUTS_MS);
  assert.equal(await (await open(t, running, NEEDY))(), NO_LEADER);
});

test("while a member starts, it sends clients who need a leader to the others", async (t) => {
  const cluster = new MemberCluster(PATIENT_THREE);
  t.after(() => cluster.close());
  const running = await cluster.start(cluster.site.machines[0]!);
  assert.equal(await (await open(t, running, NEEDY))(), NOT_SERVING);
});

test("a member that loses its leader as it starts is ready when it has one again", async (t) => {
  const { cluster } = await run(t, PATIENT_THREE);
  const { api, machine } = cluster.member("b");
  const cutOff = new Promise<void>((resolve) => {
    t.mock.method(api, "limitsEntered", () => cluster.cutOff("b").then(resolve), { times: 1 });
  });
  const onReady = t.mock.fn();
  const ready = machine.member!.ready().then(onReady);
  await cutOff;
  await cluster.time.skip(THREE_TIMEOUTS_MS);
  assert.equal(onReady.mock.callCount(), 0);
  await cluster.reconnect();
  await ready;
});
