// Sessions as clients see them, and how long they last.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SessionKeeper } from "../../../src/server/etcd/services/session-keeper.js";
import { PassingTime } from "../../../src/testing/passing-time.js";
import { PutRequest, PutResponse } from "../../../src/transport/proto/gen/rpc.js";
import { SessionOpenRequest, SessionOpenResponse } from "../../../src/transport/proto/gen/session.js";
import { call, failureOfCall } from "../../support/grpc-calls.js";
import { type Running, run } from "../../support/member-cluster.js";
import { fence } from "../../support/replica-mocks.js";

function put({ client }: Running, write?: string): Promise<PutResponse> {
  const metadata: Record<string, string> = write === undefined ? {} : { "synod-write": write };
  const request = PutRequest.fromPartial({ key: Buffer.from("a") });
  return call(client, "/etcdserverpb.KV/Put", [PutRequest, PutResponse], request, { metadata });
}

function open({ client }: Running): Promise<SessionOpenResponse> {
  return call(client, "/synod.Session/Open", [SessionOpenRequest, SessionOpenResponse], {});
}

test("a write that is sent twice in a session is executed once", async (t) => {
  const running = await run(t);
  const { id, window } = await open(running);
  assert.ok(id > 0 && window > 1_000);
  for (let i = 0; i < 2; i += 1) assert.equal((await put(running, `${id}.1.0`)).header?.revision, 2);
  assert.equal((await put(running)).header?.revision, 3);
  assert.equal((await put(running, `${id}.2.1`)).header?.revision, 4);
  assert.notEqual((await open(running)).id, id);
});

test("a write of an unknown session, or with wrong metadata, is not executed", async (t) => {
  const running = await run(t);
  assert.deepEqual(await failureOfCall(put(running, "5.1.0")), { code: 5, text: "synod: session not found" });
  for (const wrong of ["", "5", "5.1", "5.1.0.0", "a.1.0", "-5.1.0", "9999999999999999.1.0"]) {
    assert.deepEqual(await failureOfCall(put(running, wrong)), {
      code: 3,
      text: "synod: synod-write must be SESSION.NUMBER.SETTLED, in digits",
    });
  }
  assert.equal((await put(running)).header?.revision, 2);
});

test("the leader closes sessions that were unused for an hour", async (t) => {
  const { replica, cluster } = await run(t, { size: 3 });
  const keeper = new SessionKeeper(replica, new PassingTime(), (error) => assert.fail(error as Error));
  const lookAfter = async (minutes: number): Promise<number[]> => {
    await keeper.look(minutes * 60_000);
    const answer = await replica.read({ kind: "sessions" }, { local: true });
    return answer.kind === "sessions" ? answer.sessions.map(({ id }) => id) : [];
  };
  for (const id of [1, 2]) await replica.propose({ kind: "sessionOpen", id });
  assert.deepEqual(await lookAfter(1), [1, 2]);
  const request = PutRequest.fromPartial({ key: Buffer.from("a") });
  const write = { session: 2, number: 1, settled: 0 };
  await replica.propose({ kind: "sessionWrite", write, command: { kind: "put", request } });
  assert.deepEqual(await lookAfter(60), [1, 2]);
  await cluster.lead("b");
  assert.deepEqual(await lookAfter(61), [1, 2], "another member leads");
  await cluster.lead("a");
  assert.deepEqual(await lookAfter(62), [2], "the hour has not started again");
  const unfence = fence(t, replica);
  await keeper.look(200 * 60_000);
  unfence();
  assert.deepEqual(await lookAfter(120), []);
});
