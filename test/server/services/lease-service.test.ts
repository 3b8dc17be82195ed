// The Lease service as clients see it.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as rpc from "../../../src/transport/proto/gen/rpc.js";
import { call, failureOfCall } from "../../support/grpc-calls.js";
import { type Running, run } from "../../support/member-cluster.js";
import { fence } from "../../support/replica-mocks.js";

function grant({ client }: Running, ID: bigint, TTL: number) {
  const codecs = [rpc.LeaseGrantRequest, rpc.LeaseGrantResponse] as const;
  return call(client, "/etcdserverpb.Lease/LeaseGrant", codecs, { ID, TTL });
}

function revoke({ client }: Running, ID: bigint) {
  const codecs = [rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse] as const;
  return call(client, "/etcdserverpb.Lease/LeaseRevoke", codecs, { ID });
}

function timeToLive({ client }: Running, ID: bigint) {
  const codecs = [rpc.LeaseTimeToLiveRequest, rpc.LeaseTimeToLiveResponse] as const;
  return call(client, "/etcdserverpb.Lease/LeaseTimeToLive", codecs, { ID, keys: true });
}

function keepAlive({ client }: Running) {
  return client.makeBidiStreamRequest(
    "/etcdserverpb.Lease/LeaseKeepAlive",
    (request: rpc.LeaseKeepAliveRequest) => Buffer.from(rpc.LeaseKeepAliveRequest.encode(request).finish()),
    (bytes) => rpc.LeaseKeepAliveResponse.decode(bytes),
  );
}

test("grants, shows and revokes leases", async (t) => {
  const running = await run(t);
  const first = await grant(running, 0n, 0);
  assert.ok(first.ID > 0n);
  assert.equal(first.TTL, 2, "the shortest TTL");
  assert.equal((await grant(running, -5n, 60)).ID, -5n);
  assert.deepEqual(await failureOfCall(grant(running, -5n, 60)), {
    code: 9,
    text: "etcdserver: lease already exists",
  });
  assert.deepEqual(await failureOfCall(grant(running, 0n, 9_000_000_001)), {
    code: 11,
    text: "etcdserver: too large lease TTL",
  });
  const key = Buffer.from("a");
  const put = rpc.PutRequest.fromPartial({ key, lease: -5n });
  await call(running.client, "/etcdserverpb.KV/Put", [rpc.PutRequest, rpc.PutResponse], put);
  const { TTL, grantedTTL, keys, header } = await timeToLive(running, -5n);
  assert.ok(TTL === 59 || TTL === 60);
  assert.deepEqual([grantedTTL, keys.map(String), header?.revision], [60, ["a"], 2]);
  const codecs = [rpc.LeaseLeasesRequest, rpc.LeaseLeasesResponse] as const;
  const { leases } = await call(running.client, "/etcdserverpb.Lease/LeaseLeases", codecs, {});
  assert.deepEqual(leases, [{ ID: first.ID }, { ID: -5n }]);
  assert.equal((await revoke(running, -5n)).header?.revision, 3);
  assert.deepEqual(await failureOfCall(revoke(running, -5n)), {
    code: 5,
    text: "etcdserver: requested lease not found",
  });
  const gone = await timeToLive(running, -5n);
  assert.deepEqual([gone.TTL, gone.grantedTTL, gone.keys], [-1, 0, []]);
});

test("a stream of renewals is answered in order, with 0 for leases that do not exist", async (t) => {
  const running = await run(t);
  await grant(running, 1n, 100);
  await grant(running, 2n, 200);
  const stream = keepAlive(running);
  const answers: unknown[] = [];
  stream.on("data", ({ ID, TTL }) => answers.push([ID, TTL]));
  const ended = new Promise((resolve) => stream.on("end", resolve));
  const expected: unknown[] = [];
  for (let i = 0; i < 200; i += 1) {
    const ID = BigInt(i % 4);
    stream.write({ ID });
    expected.push([ID, [0, 100, 200, 0][i % 4]]);
  }
  stream.end();
  await ended;
  assert.deepEqual(answers, expected);
});

test("a renewal that cannot be confirmed ends the stream", async (t) => {
  const running = await run(t);
  await grant(running, 1n, 100);
  const stream = keepAlive(running);
  fence(t, running.replica);
  stream.write({ ID: 1n });
  const error = await new Promise<{ code: number }>((resolve) => stream.on("error", resolve));
  assert.equal(error.code, 14);
});
