// The server's side of a connection: requests, windows, turns, and how streams and connections end.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ErrorCode, Flag, FrameKind, Setting } from "./codes.js";
import { uint31At } from "./frame-reader.js";
import { isLastOf, OK, RawPeer, REQUEST, resetsOf, type Served } from "./peer-for-tests.js";

const DATA = FrameKind.data;
const textOf = ({ body }: Served): string => Buffer.from(body).toString();
const answer = (served: Served, bytes: number): void => {
  served.stream.sendHeaders(OK);
  served.stream.sendData(new Uint8Array(bytes));
  served.stream.sendEnd(null);
};

test("a request with a body is passed on, and its answer ends the stream", () => {
  const peer = new RawPeer();
  peer.request(1, false);
  peer.out.data(1, Buffer.from("he"), Buffer.from("llo"), true);
  peer.send();
  const [served] = peer.served;
  assert.deepEqual([served!.path, textOf(served!), served!.isEnded], ["/a", "hello", true]);
  served!.stream.respond(OK, Buffer.from("by"), Buffer.from("e"), OK);
  const frames = peer.read();
  assert.deepEqual(
    frames.map(({ kind }) => kind),
    [FrameKind.headers, DATA, FrameKind.headers],
  );
  assert.equal(Buffer.from(frames[1]!.payload).toString(), "bye");
  assert.ok(isLastOf(frames[2]!));
  assert.deepEqual(served!.closed, [null]);
  assert.equal(peer.server.size, 0);
});

test("padding and priorities are ignored", () => {
  const peer = new RawPeer();
  const flags = Flag.padded | Flag.priority | Flag.endHeaders;
  peer.frame(FrameKind.headers, flags, 1, [2, 0, 0, 0, 0, 7, ...REQUEST, 0, 0]);
  peer.frame(DATA, Flag.padded | Flag.endStream, 1, [3, 65, 66, 0, 0, 0]);
  assert.equal(textOf(peer.served[0]!), "AB");
});

test("no more is sent than the windows of the stream and the connection allow", () => {
  const peer = new RawPeer();
  peer.request(1);
  answer(peer.served[0]!, 100_000);
  const bytesOf = () =>
    peer.read().reduce((sum, { kind, payload }) => sum + (kind === DATA ? payload.length : 0), 0);
  assert.equal(bytesOf(), 65_535);
  peer.widen(1, 1000);
  assert.equal(bytesOf(), 0, "the connection's window is closed");
  peer.widen(0, 600);
  assert.equal(bytesOf(), 600);
  peer.widen(0, 2 ** 20);
  assert.equal(bytesOf(), 400, "the stream's window is closed");
  peer.out.settings(0, [[Setting.initialWindowSize, 65_535 + 30_000]]);
  peer.send();
  assert.equal(bytesOf(), 30_000);
  peer.out.settings(0, [[Setting.initialWindowSize, 0]]);
  peer.send();
  peer.widen(1, 95_535);
  assert.equal(bytesOf(), 0, "a window can become negative");
  peer.widen(1, 10_000);
  assert.equal(bytesOf(), 100_000 - 65_535 - 1000 - 30_000);
  assert.deepEqual(peer.served[0]!.closed, [null]);
});

test("a short answer does not have to wait for a long one", () => {
  const peer = new RawPeer();
  peer.out.settings(0, [[Setting.initialWindowSize, 2 ** 24]]);
  peer.widen(0, 2 ** 24);
  for (const id of [1, 3, 5]) peer.request(id);
  answer(peer.served[0]!, 4 * 2 ** 20);
  answer(peer.served[1]!, 4 * 2 ** 20);
  const order: number[] = [];
  const read = () => {
    for (const { kind, id } of peer.read(40_000)) if (kind === DATA) order.push(id);
  };
  read();
  answer(peer.served[2]!, 5);
  read();
  assert.deepEqual(order, [1, 3, 1, 3, 1, 5, 3]);
});

test("a stream's window is given back when its data has been used, the connection's at once", () => {
  const peer = new RawPeer({ streamWindowBytes: 100_000, connectionWindowBytes: 100_000 });
  peer.request(1, false);
  const [served] = peer.served;
  served!.takesData = false;
  for (let i = 0; i < 6; i += 1) peer.frame(DATA, 0, 1, new Uint8Array(16_384));
  const updates = () =>
    peer
      .read()
      .flatMap(({ kind, id, payload }) =>
        kind === FrameKind.windowUpdate ? [[id, Buffer.from(payload).readUInt32BE()]] : [],
      );
  assert.deepEqual(updates(), [[0, 65_536]]);
  served!.stream.consumed(6 * 16_384);
  assert.deepEqual(updates(), [[1, 98_304]]);
  peer.frame(DATA, 0, 1, new Uint8Array(16_384));
  assert.equal(served!.closed.length, 0);
  for (let i = 0; i < 6; i += 1) peer.frame(DATA, 0, 1, new Uint8Array(16_384));
  assert.deepEqual(
    served!.closed.map((reset) => reset?.code),
    [ErrorCode.flowControlError],
  );
  assert.equal(peer.faultCode, null, "the connection goes on");
});

test("an answer before the end of the request ends the stream without an error, and the rest is ignored", () => {
  const peer = new RawPeer({}, (served) => answer(served, 1));
  peer.request(1, false);
  const frames = peer.read();
  assert.deepEqual([...resetsOf(frames)], [[1, ErrorCode.noError]]);
  for (let i = 0; i < 3; i += 1) peer.frame(DATA, 0, 1, [1]);
  peer.frame(DATA, Flag.endStream, 1, []);
  assert.equal(peer.faultCode, null);
  assert.deepEqual(peer.served[0]!.closed, [null]);
});

test("resets and pings are handled even while the client does not read the answers", () => {
  const peer = new RawPeer();
  for (const id of [1, 3]) {
    peer.request(id);
    answer(peer.served.at(-1)!, 50_000);
  }
  assert.deepEqual(
    peer.read(0).filter(({ kind }) => kind === DATA),
    [],
  );
  peer.frame(FrameKind.resetStream, 0, 1, [0, 0, 0, ErrorCode.cancel]);
  assert.deepEqual(
    peer.served[0]!.closed.map((reset) => reset?.code),
    [ErrorCode.cancel],
  );
  peer.frame(FrameKind.ping, 0, 0, [1, 2, 3, 4, 5, 6, 7, 8]);
  assert.deepEqual(
    peer.read(0).map(({ kind }) => kind),
    [FrameKind.ping],
  );
  assert.ok(peer.read().every(({ kind, id }) => kind !== DATA || id === 3));
});

test("after close, open calls can finish, new ones are not accepted, and then the connection is over", () => {
  const peer = new RawPeer();
  peer.request(1);
  peer.server.close();
  peer.request(3);
  assert.equal(peer.served.length, 1);
  assert.equal(peer.server.isOver, false);
  answer(peer.served[0]!, 5);
  const frames = peer.read();
  assert.deepEqual(
    [...frames.find(({ kind }) => kind === FrameKind.goaway)!.payload],
    [0, 0, 0, 1, 0, 0, 0, 0],
  );
  assert.equal(peer.server.isOver, true);
});

test("the GOAWAY for a fault after closing does not accept more streams than the first one did", () => {
  const peer = new RawPeer();
  peer.request(1);
  peer.server.close();
  peer.request(3);
  peer.frame(FrameKind.windowUpdate, 0, 0, [0, 0, 0, 0]);
  const goodbyes = peer.read().filter(({ kind }) => kind === FrameKind.goaway);
  assert.deepEqual(
    goodbyes.map(({ payload }) => uint31At(payload, 0)),
    [1, 1],
  );
  assert.equal(peer.served.length, 1);
});

test("after the client has shrunk the header table, the next header block says that it uses no table", () => {
  const peer = new RawPeer();
  peer.request(1);
  peer.request(3);
  peer.out.settings(0, [[Setting.headerTableSize, 0]]);
  peer.send();
  for (const served of peer.served) answer(served, 1);
  const blocks = peer.read().filter(({ kind }) => kind === FrameKind.headers);
  assert.deepEqual(
    blocks.map(({ payload }) => [...payload]),
    [[0x20, ...OK], [...OK]],
  );
});

test("a silent connection is sent a ping, and is ended if there is no answer", () => {
  const limits = { pingIntervalMs: 10_000, pingTimeoutMs: 5_000 };
  const peer = new RawPeer(limits);
  peer.pass(10);
  const pings = () => peer.read().filter(({ kind }) => kind === FrameKind.ping).length;
  assert.equal(pings(), 1);
  peer.frame(FrameKind.ping, Flag.ack, 0, new Uint8Array(8));
  peer.pass(9);
  assert.equal(pings(), 0);
  peer.pass(6);
  assert.equal(peer.faultCode, ErrorCode.noError);
  assert.equal(pings(), 1);
});

test("a connection without calls is closed gracefully after a while", () => {
  const peer = new RawPeer({ idleTimeoutMs: 5_000 });
  peer.request(1);
  peer.pass(10);
  assert.equal(peer.server.isClosing, false);
  answer(peer.served[0]!, 1);
  peer.read();
  peer.pass(5);
  assert.deepEqual([peer.server.isOver, peer.faultCode], [true, null]);
});

test("a draining connection takes streams until the client has seen GOAWAY, or has had a second for that", () => {
  for (const answers of [true, false]) {
    const peer = new RawPeer();
    peer.server.drain(peer.now);
    const [first, ping] = peer.read();
    assert.deepEqual([first!.kind, uint31At(first!.payload, 0)], [FrameKind.goaway, 2 ** 31 - 1]);
    // The answer to an earlier ping.
    peer.frame(FrameKind.ping, Flag.ack, 0, new Uint8Array(8));
    assert.ok(!peer.server.isOver);
    peer.request(1);
    if (answers) peer.frame(FrameKind.ping, Flag.ack, 0, ping!.payload);
    else peer.pass(1);
    peer.request(3);
    const [last] = peer.read();
    assert.deepEqual([last!.kind, uint31At(last!.payload, 0), peer.served.length], [FrameKind.goaway, 1, 1]);
    answer(peer.served[0]!, 1);
    peer.read();
    assert.ok(peer.server.isOver);
  }
});
