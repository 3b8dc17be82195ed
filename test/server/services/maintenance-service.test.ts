// The Maintenance service: snapshots of every size as etcd's clients download them, and alarms.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect, constants } from "node:http2";
import { type TestContext, test } from "node:test";
import { Unavailable } from "../../../src/library/replica/calls/errors.js";
import { decodeTrailer } from "../../../src/server/kv/persistence/backup-format.js";
import { put as putCommand } from "../../../src/server/kv/requests/requests-for-tests.js";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmRequest,
  AlarmResponse,
  AlarmType,
  DefragmentRequest,
  DefragmentResponse,
  HashKVRequest,
  HashKVResponse,
  HashRequest,
  HashResponse,
  PutRequest,
  PutResponse,
  SnapshotRequest,
  SnapshotResponse,
  StatusRequest,
  StatusResponse,
} from "../../../src/transport/proto/gen/rpc.js";
import { call, failureOfCall } from "../../support/grpc-calls.js";
import { type Running, run } from "../../support/member-cluster.js";
import { fence } from "../../support/replica-mocks.js";
import { until } from "../../support/until.js";

const PATH = "/etcdserverpb.Maintenance/Snapshot";

function snapshot({ client }: Running) {
  return client.makeServerStreamRequest(
    PATH,
    (request: SnapshotRequest) => Buffer.from(SnapshotRequest.encode(request).finish()),
    (bytes) => SnapshotResponse.decode(bytes),
    {},
  );
}

/** The replica's snapshots have this content. Like those from a disk, a piece is valid only until the next one. */
function mockSnapshot(
  t: TestContext,
  { replica }: Running,
  bytes: number,
  pieces: Iterable<Uint8Array>,
): void {
  async function* lend() {
    for (const piece of pieces) {
      await new Promise(setImmediate);
      const lent = Uint8Array.from(piece);
      yield lent;
      lent.fill(0);
    }
  }
  t.mock.method(replica, "snapshot", async () => ({ slot: 1, bytes, lentPieces: lend() }));
}

for (const bytes of [536, 1024, 3_000_001]) {
  test(`a snapshot of ${bytes} bytes`, async (t) => {
    const running = await run(t);
    const content = Buffer.alloc(bytes, "content");
    mockSnapshot(t, running, bytes, [content.subarray(0, 500), content.subarray(500)]);
    const responses: SnapshotResponse[] = [];
    for await (const response of snapshot(running)) responses.push(response as SnapshotResponse);
    const all = Buffer.concat(responses.map(({ blob }) => blob));
    assert.ok(all.subarray(0, bytes).equals(content));
    // This is how etcdctl detects a checksum.
    assert.equal(all.length % 512, 32);
    assert.ok(all.subarray(-32).equals(createHash("sha256").update(all.subarray(0, -32)).digest()));
    const { clusterId, snapshotBytes } = decodeTrailer(all.subarray(-544, -32))!;
    assert.deepEqual(
      { clusterId, snapshotBytes },
      { clusterId: running.cluster.clusterId, snapshotBytes: bytes },
    );
    assert.equal(responses.at(-1)!.remainingBytes, 0);
    assert.equal(responses[0]!.remainingBytes, all.length - responses[0]!.blob.length);
    assert.equal(responses[0]!.header, undefined);
  });
}

test("if no snapshot can be created, the call fails as unavailable", async (t) => {
  const running = await run(t);
  t.mock.method(running.replica, "snapshot", () => Promise.reject(new Unavailable("none can be made now")));
  await assert.rejects(
    async () => {
      for await (const _ of snapshot(running));
    },
    { code: 14, details: "etcdserver: cannot create a snapshot: none can be made now" },
  );
});

test("a client that disconnects ends the snapshot", async (t) => {
  const running = await run(t);
  let given = 0;
  let isEnded = false;
  mockSnapshot(t, running, 2 ** 40, {
    *[Symbol.iterator]() {
      try {
        for (; ; given += 1) yield Buffer.alloc(65_536);
      } finally {
        isEnded = true;
      }
    },
  });
  const stream = snapshot(running);
  stream.on("error", () => {});
  await new Promise((resolve) => stream.once("data", resolve));
  stream.cancel();
  await until(() => isEnded);
  assert.ok(given < 5_000, `${given} pieces`);
});

/** Numbered pieces of 100,000 bytes. Counts how many were followed by a request for the next one. */
class Pieces {
  given = 0;
  isEnded = false;
  readonly length: number;

  constructor(length: number) {
    this.length = length;
  }

  get bytes(): number {
    return this.length * 100_000;
  }

  *[Symbol.iterator]() {
    try {
      for (; this.given < this.length; this.given += 1) yield new Uint8Array(100_000).fill(this.given);
    } finally {
      this.isEnded = true;
    }
  }
}

/** Starts a call without reading the answer. */
async function unread({ address }: Running) {
  const session = connect(`http://${address}`);
  const headers = { ":method": "POST", ":path": PATH, "content-type": "application/grpc", te: "trailers" };
  const stream = session.request(headers);
  // An empty message.
  stream.end(Buffer.alloc(5));
  await once(stream, "response");
  return { session, stream };
}

test("a client that does not read is sent very little, and gets everything when it continues", async (t) => {
  const running = await run(t);
  const pieces = new Pieces(50);
  mockSnapshot(t, running, pieces.bytes, pieces);
  const { session, stream } = await unread(running);
  await new Promise((resolve) => setTimeout(resolve, 200));
  assert.ok(pieces.given <= 2, `${pieces.given} pieces`);
  const received: Buffer[] = [];
  for await (const chunk of stream) received.push(chunk as Buffer);
  session.close();
  let all = Buffer.concat(received);
  for (let number = 0; number < 50; number += 1) {
    const length = all.readUInt32BE(1);
    const { blob } = SnapshotResponse.decode(all.subarray(5, 5 + length));
    assert.ok(blob.length === 100_000 && blob.every((byte) => byte === number));
    all = all.subarray(5 + length);
  }
});

test("a client that disconnects without reading ends the snapshot", async (t) => {
  const running = await run(t);
  const pieces = new Pieces(50);
  mockSnapshot(t, running, pieces.bytes, pieces);
  const { session, stream } = await unread(running);
  await new Promise((resolve) => setTimeout(resolve, 50));
  assert.equal(pieces.isEnded, false);
  stream.close(constants.NGHTTP2_CANCEL);
  await until(() => pieces.isEnded);
  assert.ok(pieces.given <= 2, `${pieces.given} pieces`);
  session.close();
});

function alarm({ client }: Running, action: AlarmAction, type: AlarmType) {
  const request = { action, memberID: 0n, alarm: type };
  return call(client, "/etcdserverpb.Maintenance/Alarm", [AlarmRequest, AlarmResponse], request);
}

test("alarms begin and end with the member's faults", async (t) => {
  const running = await run(t);
  const types = async (type: AlarmType) =>
    (await alarm(running, AlarmAction.GET, type)).alarms.map((one) => one.alarm);
  assert.deepEqual(await types(AlarmType.NONE), []);
  assert.deepEqual((await alarm(running, AlarmAction.DEACTIVATE, AlarmType.NOSPACE)).alarms, []);
  const free = await running.cluster.fillDisk("a");
  assert.deepEqual(await types(AlarmType.NONE), [AlarmType.NOSPACE]);
  assert.deepEqual(await types(AlarmType.CORRUPT), []);
  const { header, alarms } = await alarm(running, AlarmAction.GET, AlarmType.NOSPACE);
  assert.deepEqual([alarms[0]!.memberID, header!.revision], [header!.memberId, 1]);
  assert.match(
    (await failureOfCall(alarm(running, AlarmAction.DEACTIVATE, AlarmType.NOSPACE))).text,
    /^etcdserver: alarm NOSPACE clears automatically once its cause is fixed;/,
  );
  const unfence = fence(t, running.replica);
  assert.deepEqual(await types(AlarmType.NONE), [AlarmType.NOSPACE, AlarmType.CORRUPT]);
  unfence();
  await free();
  assert.deepEqual(await types(AlarmType.NONE), []);
});

test("an alarm is listed by others until it ends or its member falls silent, and by itself without a leader", async (t) => {
  const { cluster } = await run(t, { size: 3 });
  const listedBy = async (name: string) => {
    await cluster.time.skip(2000);
    return (await alarm(cluster.member(name), AlarmAction.GET, AlarmType.NONE)).alarms;
  };
  const full = [{ memberID: cluster.idOf(2), alarm: AlarmType.NOSPACE }];
  const free = await cluster.fillDisk("b");
  assert.deepEqual([await listedBy("a"), await listedBy("c")], [full, full]);
  await free();
  assert.deepEqual(await listedBy("a"), []);
  await cluster.fillDisk("b");
  assert.deepEqual(await listedBy("a"), full);
  await cluster.cutOff("b");
  await cluster.time.skip(4000);
  assert.deepEqual([await listedBy("a"), await listedBy("b")], [[], full]);
});

test("the status of every member names a voter whose disk hangs, until the disk works again", async (t) => {
  const { cluster, replica } = await run(t, { size: 3 });
  const alarmsOfAll = () =>
    Promise.all(
      ["a", "b", "c"].map(async (name) => {
        const codecs = [StatusRequest, StatusResponse] as const;
        const status = await call(
          cluster.member(name).client,
          "/etcdserverpb.Maintenance/Status",
          codecs,
          {},
        );
        assert.deepEqual(status.errors, []);
        return status.alarms;
      }),
    );
  await cluster.lead("a");
  cluster.member("b").machine.setDiskAilment("hangs");
  await replica.propose(putCommand("k", "v"));
  await cluster.time.skip(4000);
  const named = ["the cluster cannot count on member b: its disk hangs or is too slow"];
  assert.deepEqual(await alarmsOfAll(), [named, named, named]);
  cluster.member("b").machine.setDiskAilment(null);
  await cluster.time.skip(20_000);
  assert.deepEqual(await alarmsOfAll(), [[], [], []]);
});

test("the status names a voter that is down, although the others could survive another failure", async (t) => {
  const { cluster, client } = await run(t, { size: 5 });
  await cluster.lead("a");
  await cluster.kill(cluster.member("d").machine);
  await cluster.time.skip(2000);
  const status = await call(client, "/etcdserverpb.Maintenance/Status", [StatusRequest, StatusResponse], {});
  assert.equal(status.toleratedFailures, 1);
  assert.deepEqual(status.alarms, [
    "the cluster cannot count on member d: the leader has no connection to it",
  ]);
});

test("a member that cannot show its state still reports its size, and with a full disk no room to grow", async (t) => {
  const running = await run(t);
  const sizes = async () => {
    const codecs = [StatusRequest, StatusResponse] as const;
    const { dbSize, dbSizeQuota } = await call(
      running.client,
      "/etcdserverpb.Maintenance/Status",
      codecs,
      {},
    );
    return { dbSize, dbSizeQuota };
  };
  const { cluster, machine, replica } = running;
  await replica.propose(putCommand("k", "v"));
  await cluster.time.skipUntil(() => machine.medium.records.bytes > 0);
  const dbSize = machine.medium.records.bytes;
  const unfence = fence(t, replica);
  assert.deepEqual(await sizes(), { dbSize, dbSizeQuota: dbSize + 2 ** 30 });
  unfence();
  await cluster.fillDisk("a");
  fence(t, replica);
  assert.deepEqual(await sizes(), { dbSize, dbSizeQuota: dbSize });
});

test("the hash of the keys is that of the asked revision, with etcd's errors", async (t) => {
  const { client } = await run(t);
  const hashOf = (revision: number) =>
    call(client, "/etcdserverpb.Maintenance/HashKV", [HashKVRequest, HashKVResponse], { revision });
  const put = (value: string) => {
    const request = PutRequest.fromPartial({ key: Buffer.from("k"), value: Buffer.from(value) });
    return call(client, "/etcdserverpb.KV/Put", [PutRequest, PutResponse], request);
  };
  await put("1");
  const { header, ...first } = await hashOf(0);
  assert.deepEqual([header!.revision, first.compactRevision, first.hashRevision], [2, -1, 2]);
  await put("2");
  const { header: later, ...again } = await hashOf(2);
  assert.deepEqual([later!.revision, again], [3, first]);
  assert.notEqual((await hashOf(3)).hash, first.hash);
  assert.deepEqual(await failureOfCall(hashOf(4)), {
    code: 11,
    text: "etcdserver: mvcc: required revision is a future revision",
  });
  await call(client, "/etcdserverpb.Maintenance/Defragment", [DefragmentRequest, DefragmentResponse], {});
  const all = await call(client, "/etcdserverpb.Maintenance/Hash", [HashRequest, HashResponse], {});
  assert.equal(all.header!.revision, 3);
});
