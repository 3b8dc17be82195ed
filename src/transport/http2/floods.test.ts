// Known attacks that exhaust HTTP/2 servers, by CVE number. The limits apply with the right error code, and honest
// clients that do something similar are served.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ErrorCode, Flag, FrameKind, Setting } from "./codes.js";
import { encodeHeaders } from "./header-encoder.js";
import { OK, RawPeer, REQUEST, resetsOf } from "./peer-for-tests.js";

const CALM = ErrorCode.enhanceYourCalm;
const LIMITS = { maxIdleFrames: 100, idleFramesPerSecond: 10 };

/** Calls `step` until the server has ended the connection, but at most `most` times. Returns how often. */
function timesUntilFault(peer: RawPeer, most: number, step: (i: number) => void): number {
  for (let i = 0; i < most; i += 1) {
    if (peer.faultCode !== null) return i;
    step(i);
  }
  return most;
}

test("CVE-2016-6581: a small block that expands to a large list costs its call, not the connection", () => {
  const peer = new RawPeer();
  const value = "a".repeat(4000);
  const kept = Buffer.concat([Buffer.of(0x40, 1, 0x78, 0x7f, 0xa1, 0x1e), Buffer.from(value)]);
  peer.out.headers(1, Buffer.concat([REQUEST, kept]), true);
  peer.out.headers(3, Buffer.concat([REQUEST, new Uint8Array(10_000).fill(0xbe)]), true);
  peer.request(5);
  assert.deepEqual(
    peer.served.map(({ stream }) => stream.id),
    [1, 5],
  );
  assert.deepEqual([...resetsOf(peer.read())], [[3, CALM]]);
});

test("CVE-2019-9511: a client that opens a window byte by byte loses the connection", () => {
  const peer = new RawPeer(LIMITS);
  peer.out.settings(0, [[Setting.initialWindowSize, 0]]);
  peer.request(1);
  peer.served[0]!.stream.sendData(new Uint8Array(10_000));
  let frames = 0;
  timesUntilFault(peer, 10_000, () => {
    peer.widen(1, 1);
    frames += peer.read().length;
  });
  assert.equal(peer.faultCode, CALM);
  assert.ok(frames <= 110, `${frames} frames`);
});

test("CVE-2019-9512: a flood of pings ends the connection, occasional pings do not", () => {
  const ping = (peer: RawPeer) => peer.frame(FrameKind.ping, 0, 0, new Uint8Array(8));
  const flood = new RawPeer({ ...LIMITS, minPingIntervalMs: 0 });
  assert.equal(
    timesUntilFault(flood, 1000, () => ping(flood)),
    100,
  );
  assert.equal(flood.faultCode, CALM);
  const early = new RawPeer({ minPingIntervalMs: 5000 });
  assert.equal(
    timesUntilFault(early, 1000, () => ping(early)),
    4,
  );
  assert.equal(early.server.fault!.message, "too_many_pings");
  const peer = new RawPeer({ minPingIntervalMs: 5000 });
  const pings = timesUntilFault(peer, 1000, () => {
    peer.pass(5);
    ping(peer);
  });
  assert.equal(pings, 1000);
});

test("a client may answer every message of a long call with a ping", () => {
  const peer = new RawPeer(LIMITS);
  peer.request(1);
  const messages = timesUntilFault(peer, 1000, () => {
    peer.served[0]!.stream.sendData(Uint8Array.of(1));
    peer.frame(FrameKind.ping, 0, 0, new Uint8Array(8));
  });
  assert.equal(messages, 1000);
});

test("a client may answer the messages of many streams with small window updates, all at once", () => {
  const peer = new RawPeer(LIMITS);
  for (let id = 1; id < 3000; id += 2) peer.request(id, false);
  for (const { stream } of peer.served) stream.sendData(new Uint8Array(10));
  peer.read();
  peer.pass(1);
  for (const { stream } of peer.served) {
    peer.widen(stream.id, 10);
    peer.widen(0, 10);
  }
  assert.deepEqual([peer.served.length, peer.faultCode], [1500, null]);
});

test("CVE-2019-9515: a flood of settings ends the connection", () => {
  const peer = new RawPeer(LIMITS);
  const many = Array.from({ length: 2000 }, () => [Setting.initialWindowSize, 1] as const);
  assert.ok(timesUntilFault(peer, 1000, () => peer.frame(FrameKind.settings, 0, 0)) <= 100);
  assert.equal(peer.faultCode, CALM);
  const large = new RawPeer(LIMITS);
  large.out.settings(0, many);
  large.send();
  assert.equal(large.faultCode, CALM);
});

test("CVE-2019-9517: answers that nobody reads are kept up to a limit, and then their calls end", () => {
  const peer = new RawPeer({ maxWaitingBytes: 1_000_000, stallTimeoutMs: 30_000 }, ({ stream }) => {
    stream.sendHeaders(OK);
    stream.sendData(new Uint8Array(100_000));
    stream.sendEnd(null);
  });
  peer.widen(0, 2 ** 30);
  for (let id = 1; id < 200; id += 2) peer.request(id);
  assert.equal(peer.served.length, 11);
  const refused = resetsOf(peer.read(0));
  assert.equal(refused.size, 89);
  for (const code of refused.values()) assert.equal(code, ErrorCode.refusedStream);
  peer.pass(31);
  assert.equal(peer.server.waitingBytes, 0);
  assert.deepEqual(
    peer.served.map(({ closed }) => closed[0]?.code),
    new Array(11).fill(CALM),
  );
});

test("CVE-2019-9518: a flood of empty frames ends the connection", () => {
  const data = new RawPeer(LIMITS);
  data.request(1, false);
  assert.ok(timesUntilFault(data, 1000, () => data.frame(FrameKind.data, 0, 1)) <= 110);
  assert.equal(data.faultCode, CALM);
  const blocks = new RawPeer(LIMITS);
  blocks.frame(FrameKind.headers, 0, 1, REQUEST);
  assert.ok(timesUntilFault(blocks, 1000, () => blocks.frame(FrameKind.continuation, 0, 1)) <= 100);
  assert.equal(blocks.faultCode, CALM);
  const unknown = new RawPeer(LIMITS);
  assert.ok(timesUntilFault(unknown, 1000, () => unknown.frame(0x77, 0, 0)) <= 100);
  assert.equal(unknown.faultCode, CALM);
});

test("CVE-2023-43622: a call ends if its window stays closed for too long", () => {
  const peer = new RawPeer({ stallTimeoutMs: 30_000 });
  peer.out.settings(0, [[Setting.initialWindowSize, 0]]);
  peer.request(1);
  peer.served[0]!.stream.sendData(new Uint8Array(10));
  peer.pass(29);
  assert.equal(peer.server.size, 1);
  peer.pass(1);
  assert.equal(peer.server.size, 0);
  assert.deepEqual([...resetsOf(peer.read())], [[1, CALM]]);
});

test("a stream that may stall waits for its window as long as it takes", () => {
  const peer = new RawPeer({ stallTimeoutMs: 30_000 });
  peer.out.settings(0, [[Setting.initialWindowSize, 0]]);
  peer.request(1);
  const { stream } = peer.served[0]!;
  stream.mayStall = true;
  stream.sendData(new Uint8Array(10));
  peer.pass(100);
  assert.equal(peer.server.size, 1);
});

test("CVE-2023-44487: requests that are reset at once leave nothing behind, and cancelling many is allowed", () => {
  const peer = new RawPeer(LIMITS, ({ stream }) => stream.sendData(new Uint8Array(100)));
  const ids = Array.from({ length: 5000 }, (_, i) => 2 * i + 1);
  const reset = (id: number) => peer.frame(FrameKind.resetStream, 0, id, [0, 0, 0, ErrorCode.cancel]);
  for (const id of ids.slice(0, 1000)) {
    peer.request(id);
    reset(id);
  }
  for (const id of ids.slice(1000)) peer.request(id);
  for (const id of ids.slice(1000)) reset(id);
  assert.deepEqual([peer.faultCode, peer.server.size, peer.server.waitingBytes], [null, 0, 0]);
  assert.ok(peer.served.every(({ closed }) => closed.length === 1));
  // Resets without requests have no legitimate use.
  const resets = timesUntilFault(peer, 1000, () => reset(1));
  assert.ok(resets <= 110, `${resets} resets`);
});

test("a client may cancel thousands of calls at once, even while they are being answered", () => {
  const peer = new RawPeer(LIMITS, ({ stream }) => stream.sendEnd(OK));
  const ids = Array.from({ length: 5000 }, (_, i) => 2 * i + 1);
  for (const id of ids) peer.request(id);
  for (const id of ids) peer.frame(FrameKind.resetStream, 0, id, [0, 0, 0, ErrorCode.cancel]);
  assert.equal(peer.faultCode, null);
});

test("a client that never reads gets a limited number of answers, even if they are only headers", () => {
  const peer = new RawPeer({ ...LIMITS, maxUnreadBytes: 10_000 }, ({ stream }) => stream.sendEnd(OK));
  peer.read(-9_999);
  peer.request(1);
  peer.read(-10_000);
  const calls = timesUntilFault(peer, 1000, (i) => peer.request(2 * i + 3));
  assert.deepEqual([peer.served.length, peer.faultCode], [1, CALM]);
  assert.ok(calls <= 110, `${calls} calls`);
});

test("CVE-2024-27983: if the connection breaks inside a header block, each call ends exactly once", () => {
  const peer = new RawPeer();
  peer.request(1);
  peer.frame(FrameKind.headers, 0, 3, REQUEST);
  peer.frame(FrameKind.continuation, 0, 3, encodeHeaders(["a", "b"]));
  peer.server.disconnected();
  assert.deepEqual(
    peer.served.map(({ closed }) => closed.length),
    [1],
  );
  peer.served[0]!.stream.respond(OK, new Uint8Array(1), new Uint8Array(1), OK);
  peer.server.disconnected();
  assert.deepEqual(
    peer.served.map(({ closed }) => closed.length),
    [1],
  );
});

test("CVE-2025-8671: a client that makes the server reset call after call loses the connection", () => {
  const faults: ((peer: RawPeer, id: number) => void)[] = [
    (peer, id) => peer.widen(id, 0),
    (peer, id) => peer.widen(id, 2 ** 31 - 1),
    (peer, id) => peer.frame(FrameKind.data, 0, id, [1]),
    (peer, id) => peer.frame(FrameKind.headers, Flag.endHeaders | Flag.endStream, id, REQUEST),
  ];
  for (const fault of faults) {
    const peer = new RawPeer({ maxIdleFrames: 1000 });
    const calls = timesUntilFault(peer, 10_000, (i) => {
      peer.request(2 * i + 1);
      fault(peer, 2 * i + 1);
    });
    assert.ok(calls <= 100, `${calls} calls`);
    assert.equal(peer.faultCode, CALM);
  }
});

test("CVE-2026-49975: many tiny header fields count with their overhead, even while the window is closed", () => {
  const peer = new RawPeer({ maxHeaderListBytes: 16_384 });
  peer.out.settings(0, [[Setting.initialWindowSize, 0]]);
  const empty = Uint8Array.of(0x40, 0x06, ...Buffer.from("cookie"), 0);
  peer.out.headers(1, Buffer.concat([REQUEST, empty]), true);
  peer.out.headers(3, Buffer.concat([REQUEST, new Uint8Array(400).fill(0xbe)]), true);
  peer.out.headers(5, Buffer.concat([REQUEST, new Uint8Array(16_000).fill(0xbe)]), true);
  peer.send();
  assert.deepEqual(
    peer.served.map(({ stream }) => stream.id),
    [1, 3],
  );
  assert.deepEqual([...resetsOf(peer.read())], [[5, CALM]]);
});

test("a header block that is too large, or a frame that is never completed, ends the connection", () => {
  const large = new RawPeer({ maxHeaderBlockBytes: 50_000 });
  large.frame(FrameKind.headers, 0, 1, REQUEST);
  const frames = timesUntilFault(large, 100, () =>
    large.frame(FrameKind.continuation, 0, 1, new Uint8Array(16_000)),
  );
  assert.deepEqual([frames, large.faultCode], [4, CALM]);
  const half = new RawPeer({ frameTimeoutMs: 10_000 });
  half.server.receive(Uint8Array.of(0, 0, 8, FrameKind.ping), half.now);
  half.pass(9);
  assert.equal(half.faultCode, null);
  half.pass(1);
  assert.equal(half.faultCode, CALM);
});

test("streams above the limit are refused, and can be retried", () => {
  const peer = new RawPeer({ maxStreams: 2 });
  for (const id of [1, 3, 5]) peer.request(id);
  assert.deepEqual([...resetsOf(peer.read())], [[5, ErrorCode.refusedStream]]);
  peer.served[0]!.stream.sendEnd(OK);
  peer.request(7);
  assert.deepEqual(
    peer.served.map(({ stream }) => stream.id),
    [1, 3, 7],
  );
});
