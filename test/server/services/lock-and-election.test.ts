// The Lock and Election services as clients see them, which call most of it without streams.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as election from "../../../src/transport/proto/gen/election.js";
import * as locks from "../../../src/transport/proto/gen/lock.js";
import * as rpc from "../../../src/transport/proto/gen/rpc.js";
import { type CallOptions, call, failureOfCall } from "../../support/grpc-calls.js";
import { type Running, run } from "../../support/member-cluster.js";
import { until } from "../../support/until.js";

const bytes = (text: string) => Buffer.from(text);
const NAME = bytes("jobs");

async function grant({ client }: Running, ID: bigint, TTL = 60): Promise<void> {
  const codecs = [rpc.LeaseGrantRequest, rpc.LeaseGrantResponse] as const;
  await call(client, "/etcdserverpb.Lease/LeaseGrant", codecs, { ID, TTL });
}

function revoke({ client }: Running, ID: bigint) {
  const codecs = [rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse] as const;
  return call(client, "/etcdserverpb.Lease/LeaseRevoke", codecs, { ID });
}

function lock({ client }: Running, lease: bigint, options?: CallOptions) {
  const codecs = [locks.LockRequest, locks.LockResponse] as const;
  return call(client, "/v3lockpb.Lock/Lock", codecs, { name: NAME, lease }, options);
}

function unlock({ client }: Running, key: Uint8Array) {
  const codecs = [locks.UnlockRequest, locks.UnlockResponse] as const;
  return call(client, "/v3lockpb.Lock/Unlock", codecs, { key });
}

async function keysOf({ client }: Running): Promise<string[]> {
  const codecs = [rpc.RangeRequest, rpc.RangeResponse] as const;
  const request = rpc.RangeRequest.fromPartial({ key: bytes("jobs/"), rangeEnd: bytes("jobs0") });
  const { kvs } = await call(client, "/etcdserverpb.KV/Range", codecs, request);
  return kvs.map(({ key }) => String(key));
}

async function untilKeys(running: Running, count: number): Promise<void> {
  await until(async () => (await keysOf(running)).length === count);
}

test("a lock goes to one after the other, in the order in which they came", async (t) => {
  const running = await run(t);
  for (const lease of [0x1an, 0x2bn, -3n]) await grant(running, lease);
  const first = await lock(running, 0x1an);
  assert.equal(String(first.key), "jobs/1a");
  assert.deepEqual((await lock(running, 0x1an)).key, first.key, "it has the lock already");
  const order: string[] = [];
  const second = lock(running, 0x2bn).then(({ key }) => order.push(String(key)));
  await untilKeys(running, 2);
  const third = lock(running, -3n).then(({ key }) => order.push(String(key)));
  await untilKeys(running, 3);
  assert.deepEqual(order, []);
  await unlock(running, first.key);
  await second;
  assert.deepEqual(order, ["jobs/2b"]);
  await revoke(running, 0x2bn);
  await third;
  assert.deepEqual(order, ["jobs/2b", "jobs/-3"]);
});

test("without a lease, the lock lasts for a minute", async (t) => {
  const running = await run(t);
  const { key } = await lock(running, 0n);
  const ID = BigInt(`0x${String(key).slice("jobs/".length)}`);
  const codecs = [rpc.LeaseTimeToLiveRequest, rpc.LeaseTimeToLiveResponse] as const;
  const request = { ID, keys: false };
  const { grantedTTL } = await call(running.client, "/etcdserverpb.Lease/LeaseTimeToLive", codecs, request);
  assert.equal(grantedTTL, 60);
});

test("waiting renews only a lease that the server has granted for the call", async (t) => {
  const running = await run(t);
  const renewed = async (): Promise<number> => {
    const metrics = await (await fetch(`http://${running.address}/metrics`)).text();
    return Number(/^etcd_debugging_lease_renewed_total (\d+)$/m.exec(metrics)![1]);
  };
  for (const lease of [1n, 2n]) await grant(running, lease);
  const { key } = await lock(running, 1n);
  const second = lock(running, 2n);
  await untilKeys(running, 2);
  await unlock(running, key);
  const held = await second;
  assert.equal(await renewed(), 0);
  const third = lock(running, 0n);
  await until(async () => (await renewed()) > 0);
  await unlock(running, held.key);
  await third;
});

test("who gives up or loses the lease while waiting leaves the queue", async (t) => {
  const running = await run(t);
  for (const lease of [1n, 2n, 3n]) await grant(running, lease);
  const { key } = await lock(running, 1n);
  let cancel = () => {};
  const canceled = failureOfCall(
    lock(running, 2n, {
      onCall: (end) => {
        cancel = end;
      },
    }),
  );
  await untilKeys(running, 2);
  cancel();
  assert.equal((await canceled).code, 1);
  await untilKeys(running, 1);
  const expired = failureOfCall(lock(running, 3n));
  await untilKeys(running, 2);
  await revoke(running, 3n);
  assert.deepEqual(await expired, { code: 2, text: "mutex: session is expired" });
  await unlock(running, key);
  assert.deepEqual(await failureOfCall(lock(running, 99n)), {
    code: 2,
    text: "etcdserver: requested lease not found",
  });
  assert.deepEqual(await keysOf(running), []);
});

test("an election: campaign, proclaim, observe, resign", async (t) => {
  const running = await run(t);
  const { client } = running;
  const path = (name: string) => `/v3electionpb.Election/${name}`;
  const leaderOf = () =>
    call(client, path("Leader"), [election.LeaderRequest, election.LeaderResponse], { name: NAME });
  const campaign = (lease: bigint, value: string) =>
    call(client, path("Campaign"), [election.CampaignRequest, election.CampaignResponse], {
      name: NAME,
      lease,
      value: bytes(value),
    });
  const proclaim = (leader: election.LeaderKey | undefined, value: string) =>
    call(client, path("Proclaim"), [election.ProclaimRequest, election.ProclaimResponse], {
      leader,
      value: bytes(value),
    });
  const resign = (leader: election.LeaderKey | undefined) =>
    call(client, path("Resign"), [election.ResignRequest, election.ResignResponse], { leader });

  for (const lease of [1n, 2n]) await grant(running, lease);
  assert.deepEqual(await failureOfCall(leaderOf()), { code: 2, text: "election: no leader" });
  const seen: string[] = [];
  const observer = client.makeServerStreamRequest(
    path("Observe"),
    (request: election.LeaderRequest) => Buffer.from(election.LeaderRequest.encode(request).finish()),
    (response) => election.LeaderResponse.decode(response),
    { name: NAME },
  );
  observer.on("data", ({ kv }) => seen.push(String(kv.value)));
  observer.on("error", () => {});
  const { leader, header } = await campaign(1n, "one");
  assert.ok(leader);
  assert.deepEqual([String(leader.name), String(leader.key), leader.lease], ["jobs", "jobs/1", 1n]);
  assert.equal(leader.rev, header?.revision);
  assert.equal(String((await leaderOf()).kv?.value), "one");
  await until(() => seen.length === 1);
  const next = campaign(2n, "two");
  await untilKeys(running, 2);
  assert.deepEqual(await failureOfCall(proclaim({ ...leader!, lease: 99n }, "never")), {
    code: 2,
    text: "etcdserver: requested lease not found",
  });
  await proclaim({ ...leader!, lease: 0n }, "uno");
  assert.equal((await leaderOf()).kv?.lease, 1n);
  await until(() => seen.length === 2);
  await resign(leader);
  const second = (await next).leader!;
  await until(() => seen.length === 3);
  assert.deepEqual(seen, ["one", "uno", "two"]);
  assert.deepEqual(await failureOfCall(proclaim(leader, "late")), { code: 2, text: "election: not leader" });
  assert.deepEqual(await failureOfCall(resign(undefined)), {
    code: 2,
    text: '"leader" field must be provided',
  });
  await resign(leader);
  assert.equal(String((await leaderOf()).kv?.value), "two");
  await campaign(2n, "dos");
  assert.equal(String((await leaderOf()).kv?.value), "dos");
  await resign(second);
  assert.deepEqual(await failureOfCall(leaderOf()), { code: 2, text: "election: no leader" });
  observer.cancel();
});

test("locks and elections keep to the limit of a request", async (t) => {
  const running = await run(t, { maxRequestBytes: 1_000 });
  const { client } = running;
  await grant(running, 1n);
  const large = new Uint8Array(1_001).fill(1);
  const campaign = (value: Uint8Array) =>
    call(client, "/v3electionpb.Election/Campaign", [election.CampaignRequest, election.CampaignResponse], {
      name: NAME,
      lease: 1n,
      value,
    });
  const tooLarge = { code: 2, text: "etcdserver: request is too large" };
  assert.deepEqual(await failureOfCall(campaign(large)), tooLarge);
  assert.deepEqual(await keysOf(running), []);
  const { leader } = await campaign(bytes("small"));
  const codecs = [election.ProclaimRequest, election.ProclaimResponse] as const;
  const proclaimed = call(client, "/v3electionpb.Election/Proclaim", codecs, { leader, value: large });
  assert.deepEqual(await failureOfCall(proclaimed), tooLarge);
  assert.deepEqual(await failureOfCall(unlock(running, large)), tooLarge);
});
