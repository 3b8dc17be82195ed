// How a TcpNetwork handles strangers, damage, copied directories, and peers that do not read or answer.
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { afterEach, describe, test } from "node:test";
import type { RawPeer } from "../../../../test/support/raw-peer.js";
import { TcpLab } from "../../../../test/support/tcp-lab.js";
import { identityOf, numbered } from "../../replica/network-contract.js";
import { FRAME_HEADER_BYTES, FRAME_KINDS, MAX_FRAME_BYTES, sealFrame, startFrame } from "../../wire/frame.js";
import { encodeBare, encodeHello, encodeNumber, encodeSighting } from "../../wire/handshake.js";

let lab: TcpLab;

afterEach(() => lab.close());

describe("refusals are reported on both sides", () => {
  const otherVersion = startFrame(FRAME_KINDS.hello);
  otherVersion.u32(0x53594e44);
  otherVersion.u16(999);
  const table: readonly [string, (peer: RawPeer) => RawPeer, RegExp][] = [
    [
      "another version",
      (peer) => peer.write(sealFrame(otherVersion)),
      /the replica at .* runs a newer release than replica 1, .*: stop all/,
    ],
    ["another cluster", (peer) => peer.hello(2, { clusterId: "0".repeat(16) }), /cluster id is 0{16}/],
    ["a replica that is not a member", (peer) => peer.hello(7), /replica 7 .* not a member/],
    ["another process with this id", (peer) => peer.hello(1, { run: 99 }), /another replica 1/],
    ["this run itself", (peer) => peer.hello(1), /connected to itself/],
    ["one that was looking for another replica", (peer) => peer.hello(2, { to: 3 }), /looking for replica 3/],
  ];
  for (const [what, act, expected] of table) {
    test(what, async () => {
      lab = await TcpLab.open();
      const one = await lab.startOne();
      const peer = act(lab.raw());
      await lab.until("it is closed", () => peer.isClosed);
      assert.match(peer.refusal, expected);
      assert.equal(one.faults.length, 1);
      assert.equal(one.faults[0]!.text, peer.refusal);
      assert.equal(one.count("up 2"), 0);
      await lab.linked(2);
    });
  }

  test("a member running 0.1.0 is reported once, until it returns with this release", async () => {
    lab = await TcpLab.open();
    const one = await lab.startOne();
    const hello = encodeHello({ ...identityOf(2), to: 1 }).subarray(FRAME_HEADER_BYTES + 1);
    const old = startFrame(FRAME_KINDS.hello);
    old.raw(hello.slice(0, 4));
    old.u16(3);
    old.raw(hello.slice(6, -2));
    const frame = sealFrame(old);
    const meet = async () => {
      const peer = lab.raw().write(frame);
      await lab.until("it is refused", () => peer.refusal !== "");
      assert.match(
        peer.refusal,
        /^replica 2 \(127\.0\.0\.1:\d+\) runs Synod 0\.1\.0 and replica 1 a newer one, .*: stop all/,
      );
      return peer.refusal;
    };
    const text = await meet();
    await meet();
    const told = () => one.faults.filter((fault) => fault.text === text).length;
    assert.equal(told(), 1);
    assert.equal(lab.counters.refusedHellos, 2);
    await lab.linked(2);
  });

  test("a refusal by a peer is reported", async () => {
    lab = await TcpLab.open();
    const one = await lab.startOne();
    const peer = await lab.linked(2);
    const writer = startFrame(FRAME_KINDS.refusal);
    for (const code of Buffer.from("because")) writer.u8(code);
    peer.write(sealFrame(writer));
    await lab.until("it is reported", () =>
      one.faults.some(({ peer, text }) => peer === 2 && text === "because"),
    );
    await lab.until("the peer counts as down", () => one.count("down 2") === 2);
  });
});

describe("invalid bytes are counted and reported and close the connection, but the server continues", () => {
  const oversized = new Uint8Array(8);
  new DataView(oversized.buffer).setUint32(4, MAX_FRAME_BYTES + 1, true);
  const largeHello = new Uint8Array(8);
  new DataView(largeHello.buffer).setUint32(4, 4097, true);
  const damaged = encodeNumber(FRAME_KINDS.welcome, 5);
  damaged[damaged.length - 1] = damaged[damaged.length - 1]! ^ 1;
  const malformed = startFrame(FRAME_KINDS.message);
  malformed.u8(255);

  const strangers: readonly [string, Uint8Array | string][] = [
    ["an HTTP request", "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"],
    ["a first frame over 4 KiB", largeHello],
    ["a wrong checksum", damaged],
    ["a first frame other than hello", encodeBare(FRAME_KINDS.take)],
  ];
  for (const [what, bytes] of strangers) {
    test(`${what} before hello`, async () => {
      lab = await TcpLab.open();
      const one = await lab.startOne();
      const peer = lab.raw().write(bytes);
      await lab.until("it is closed", () => peer.isClosed);
      assert.equal(lab.counters.badFrames, 1);
      assert.match(one.faults[0]!.text, /does not speak Synod's peer protocol/);
      await lab.linked(2);
    });
  }

  const members: readonly [string, Uint8Array][] = [
    ["a length over 64 MiB", oversized],
    ["a wrong checksum", damaged],
    ["a misplaced frame", encodeNumber(FRAME_KINDS.question, 1)],
    ["a malformed message", sealFrame(malformed)],
    ["a malformed sighting", encodeBare(FRAME_KINDS.sighting)],
  ];
  for (const [what, bytes] of members) {
    test(`${what} on a link`, async () => {
      lab = await TcpLab.open();
      const one = await lab.startOne();
      const peer = await lab.linked(2);
      peer.message(numbered(1)).write(bytes).message(numbered(2));
      await lab.until("it is closed", () => peer.isClosed);
      assert.equal(lab.counters.badFrames, 1);
      assert.equal(one.faults[0]!.peer, 2);
      assert.deepEqual(one.messages, ["2:1"]);
      await lab.linked(2);
      assert.equal(one.count("up 2"), 2);
    });
  }

  test("a connection that sends nothing is closed after the time for the handshake", async () => {
    lab = await TcpLab.open({ handshakeMs: 20 });
    await lab.startOne();
    const peer = lab.raw();
    await lab.until("it is closed", () => peer.isClosed);
  });

  test("a peer that is too slow for one handshake gets longer for the next", async (t) => {
    lab = await TcpLab.open({ handshakeMs: 100 });
    const slow = createServer((socket) => {
      socket.on("error", () => socket.destroy()).resume();
      setTimeout(() => socket.write(encodeHello({ ...identityOf(2), to: 0 })), 200);
    });
    await once(slow.listen(0, "127.0.0.1"), "listening");
    t.after(() => slow.close());
    const one = await lab.startOne();
    one.network.setPeers(new Map([[2, `127.0.0.1:${(slow.address() as AddressInfo).port}`]]));
    await lab.until("they are connected", () => one.count("up 2") > 0);
  });

  test("the number of connections from strangers is limited", async () => {
    lab = await TcpLab.open();
    await lab.startOne();
    const many = Array.from({ length: 300 }, () => lab.raw());
    await lab.until("some are closed", () => many.filter(({ isClosed }) => isClosed).length >= 44);
    for (const peer of many) peer.socket.destroy();
    await lab.until("they are gone", () => many.every(({ isClosed }) => isClosed));
  });
});

describe("copies of a data directory", () => {
  test("a second run with the same incarnation is refused, and the first keeps its link", async () => {
    lab = await TcpLab.open();
    const one = await lab.startOne();
    const first = await lab.linked(2);
    first.message(numbered(2));
    await lab.until("the first one has accepted the link", () => one.messages.includes("2:2"));
    const copy = lab.raw().hello(2, { run: 1234 });
    await lab.until("it is closed", () => copy.isClosed);
    assert.match(copy.refusal, /copies of one data directory/);
    first.message(numbered(1));
    await lab.until("the first one continues", () => one.messages.includes("2:1"));
  });

  test("replicas tell each other which runs they have seen", async () => {
    lab = await TcpLab.open();
    const one = await lab.startOne();
    const two = await lab.linked(2);
    const three = await lab.linked(3);
    for (const peer of [two, three]) peer.message(numbered(1));
    await lab.until("it is reported to both", () => two.has("sighting") && three.has("sighting"));
    three.write(encodeSighting({ replica: 2, diskId: "2".padStart(32, "0"), incarnation: 1, run: 1234 }));
    await lab.until("the link to the replica that runs twice is closed", () => two.isClosed);
    assert.match(two.refusal, /replica 2 runs twice/);
    assert.equal(one.faults[0]!.peer, 2);
    const again = lab.raw().hello(2);
    await lab.until("it cannot connect", () => again.isClosed);
    await lab.linked(2, { incarnation: 2, run: 5 });
  });
});

describe("a peer that does not read", () => {
  const large = { kind: "genesis", bytes: new Uint8Array(100_000) } as const;

  test("uses only a limited queue, and does not affect the others", async () => {
    lab = await TcpLab.open({ queueBytes: 1_000_000 });
    const one = await lab.startOne();
    const slow = await lab.linked(2);
    const fast = await lab.linked(3);
    slow.socket.pause();
    const isFull = () => {
      one.network.send([2], large);
      return lab.counters.droppedMessages >= 10;
    };
    await lab.until("messages are dropped", isFull);
    const dropped = lab.counters.droppedMessages;
    one.network.send([2, 3], large);
    assert.equal(lab.counters.droppedMessages, dropped + 1);
    await lab.until("the other one receives it", () => fast.has("message"));
    slow.socket.resume();
    const before = slow.payloads.length;
    await lab.until("what was queued arrives", () => slow.payloads.length >= before + 10);
  });

  test("is disconnected when nothing could be written for the stall time", async () => {
    lab = await TcpLab.open({ stallMs: 50 });
    const one = await lab.startOne();
    const slow = await lab.linked(2);
    slow.socket.pause();
    await lab.until("it is reported", () => {
      one.network.send([2], large);
      return one.faults.some(({ text }) => text.includes("has read nothing"));
    });
    await lab.until("it counts as disconnected", () => one.count("down 2") === 2);
  });

  test("a link is closed if the peer does not answer pings, and kept if it does", async () => {
    lab = await TcpLab.open({ silenceMs: 100 });
    const one = await lab.startOne();
    const silent = await lab.linked(2);
    const alive = await lab.linked(3);
    alive.socket.on("data", () => alive.write(encodeBare(FRAME_KINDS.pong)));
    await lab.until("it is reported", () => one.faults.some(({ text }) => text.includes("has sent nothing")));
    await lab.until("it is closed", () => silent.isClosed);
    assert.ok(silent.has("ping"));
    await lab.until("the other one was asked", () => alive.has("ping"));
    assert.ok(one.isUp(3) && !alive.isClosed);
  });

  test("a message longer than the queue arrives", async () => {
    lab = await TcpLab.open({ queueBytes: 1_000_000 });
    const one = await lab.startOne();
    const other = await lab.linked(2);
    one.network.send([2], numbered(1));
    one.network.send([2], { kind: "genesis", bytes: new Uint8Array(3_000_000) });
    one.network.send([2], numbered(2));
    assert.equal(lab.counters.droppedMessages, 1, "later messages wait");
    const isLong = (payload: Uint8Array) => payload.length > 3_000_000;
    await lab.until("it is there", () => other.payloads.some(isLong));
  });
});
