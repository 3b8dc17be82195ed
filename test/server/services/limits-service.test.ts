// The quota and its alarms as clients and operators see them.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { compact, del, putRequest } from "../../../src/server/kv/requests/requests-for-tests.js";
import { GrpcCode } from "../../../src/transport/grpc/codes.js";
import { LimitsChangeRequest, LimitsResponse } from "../../../src/transport/proto/gen/limits.js";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmRequest,
  AlarmResponse,
  AlarmType,
  CompactionRequest,
  CompactionResponse,
  PutRequest,
  PutResponse,
  StatusRequest,
  StatusResponse,
} from "../../../src/transport/proto/gen/rpc.js";
import { call, failureOfCall } from "../../support/grpc-calls.js";
import { type RunOptions, run } from "../../support/member-cluster.js";
import { until } from "../../support/until.js";

const QUOTA = "quota-backend-bytes";
const NO_SPACE = { code: GrpcCode.resourceExhausted, text: "etcdserver: mvcc: database space exceeded" };

async function start(t: TestContext, options: RunOptions = {}) {
  const running = await run(t, options);
  const { client, address } = running;
  const maintenance = "/etcdserverpb.Maintenance";
  return {
    ...running,
    put: (length: number) =>
      call(client, "/etcdserverpb.KV/Put", [PutRequest, PutResponse], putRequest("a", "x".repeat(length))),
    set: (name: string, value: bigint) =>
      call(client, "/synod.Limits/Change", [LimitsChangeRequest, LimitsResponse], { name, value }),
    status: () => call(client, `${maintenance}/Status`, [StatusRequest, StatusResponse], {}),
    alarm: async (action: AlarmAction, alarm: AlarmType = AlarmType.NONE, memberID = 0n) =>
      (await call(client, `${maintenance}/Alarm`, [AlarmRequest, AlarmResponse], { action, alarm, memberID }))
        .alarms,
    health: async () => (await fetch(`http://${address}/health`)).text(),
  };
}

test("the quota warns at 80 %, raises NOSPACE when it is reached, and has room once a compaction is answered", async (t) => {
  const { client, cluster, put, status, alarm, health } = await start(t, {
    size: 3,
    limitFlags: { [QUOTA]: 1000 },
  });
  const { notices } = cluster;
  await put(800);
  const warned = await status();
  assert.deepEqual([warned.dbSizeQuota, warned.errors, await alarm(AlarmAction.GET)], [1000, [], []]);
  assert.match(warned.alarms.join(), /^the store has reached 80 % of its quota of 1000 bytes/);
  await put(200);
  assert.deepEqual(await failureOfCall(put(0)), NO_SPACE);
  const { header, errors, alarms } = await status();
  assert.deepEqual(errors, [`memberID:${header!.memberId} alarm:NOSPACE `]);
  assert.equal((await alarm(AlarmAction.GET, AlarmType.NOSPACE)).length, 3);
  assert.match(await health(), /ALARM NOSPACE/);
  const disarming = await failureOfCall(alarm(AlarmAction.DEACTIVATE, AlarmType.NOSPACE, header!.memberId));
  assert.match(disarming.text, /clears automatically/);
  await until(() => notices.includes(alarms[0]!));
  const codecs = [CompactionRequest, CompactionResponse] as const;
  await call(client, "/etcdserverpb.KV/Compact", codecs, { revision: header!.revision, physical: false });
  await put(0);
  assert.deepEqual([await alarm(AlarmAction.GET), (await status()).alarms], [[], []]);
  assert.equal(await health(), '{"health":"true"}');
  await until(() => notices.includes("the store is well within its quota again"));
});

test("the leader counts what a compaction has freed, and drops the flags of former members", async (t) => {
  const { replica, store, put, set } = await start(t);
  // It has not started, so it does not enter flags of its own.
  await replica.addMember({ name: "b", address: "b:1", learner: true });
  await put(2000);
  for (const member of [2, 9])
    await replica.propose({
      kind: "limits",
      change: { kind: "flags", member, values: { [QUOTA]: (10_000 / (member + 1)) | 0 } },
    });
  await until(() => store.limits.quota === 3333 && store.limits.liveBytes === 2033);
  await replica.propose(compact((await replica.propose(del("a"))).revision));
  await until(() => store.limits.liveBytes === 0);
  assert.deepEqual((await set(QUOTA, 50n)).limits[0], {
    name: QUOTA,
    value: 50,
    isOverridden: true,
    flags: [{ member: "b", value: 3333 }],
  });
  assert.match((await failureOfCall(set("size", 1n))).text, /no such limit; use quota-backend-bytes, /);
});

test("a client raises an alarm and clears it", async (t) => {
  const { put, alarm, status, health } = await start(t);
  const raised = [{ memberID: 7n, alarm: AlarmType.CORRUPT }];
  assert.deepEqual(await alarm(AlarmAction.ACTIVATE), []);
  assert.deepEqual(await alarm(AlarmAction.ACTIVATE, AlarmType.CORRUPT, 7n), raised);
  assert.deepEqual(
    [await alarm(AlarmAction.GET), (await status()).errors],
    [raised, ["memberID:7 alarm:CORRUPT "]],
  );
  assert.deepEqual(await failureOfCall(put(0)), {
    code: GrpcCode.dataLoss,
    text: "etcdserver: corrupt cluster",
  });
  assert.match(await health(), /ALARM CORRUPT/);
  assert.deepEqual(await alarm(AlarmAction.DEACTIVATE, AlarmType.CORRUPT, 8n), []);
  assert.deepEqual(await alarm(AlarmAction.DEACTIVATE, AlarmType.CORRUPT, 7n), raised);
  await put(0);
});
