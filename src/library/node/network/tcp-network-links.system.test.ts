// There is only one link for each pair, whoever connects first and whatever is lost. Also tests which outages are
// reported, starting and closing.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createServer } from "node:net";
import { afterEach, beforeEach, describe, test } from "node:test";
import { setTimeout as after } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { TcpLab } from "../../../../test/support/tcp-lab.js";
import { until } from "../../../../test/support/until.js";
import { numbered, startRecorder } from "../../replica/network-contract.js";
import { FRAME_KINDS } from "../../wire/frame.js";
import { decodeNumber, encodeBare } from "../../wire/handshake.js";
import { networkCounters } from "./network-options.js";
import { TcpNetwork } from "./tcp-network.js";

let lab: TcpLab;

afterEach(() => lab.close());

describe("one link per pair", () => {
  test("a second connection of the same run is accepted only if the peer says that the first is dead", async () => {
    lab = await TcpLab.open();
    const one = await lab.startOne();
    const first = await lab.linked(2);
    const second = lab.raw().hello(2);
    await lab.until("the peer is asked about it", () => second.has("question"));
    assert.equal(decodeNumber(second.payload("question")!), decodeNumber(first.payload("welcome")!));
    one.network.send([2], numbered(1));
    await lab.until("the first one is still the link", () => first.has("message"));

    second.write(encodeBare(FRAME_KINDS.take)).message(numbered(2));
    first.message(numbered(3));
    await lab.until("the second one is the link", () => second.has("welcome") && first.isClosed);
    first.message(numbered(4));
    second.message(numbered(5));
    await lab.until("it can send messages", () => one.messages.includes("2:5"));
    assert.ok(!one.messages.includes("2:4"), "nothing from a replaced connection is processed");
    assert.equal(one.count("up 2"), 2);
    assert.equal(one.count("down 2"), 1, "only at the start");
  });

  test("if the first connection closes, a waiting second one becomes the link", async () => {
    lab = await TcpLab.open();
    const one = await lab.startOne();
    const first = await lab.linked(2);
    const second = lab.raw().hello(2);
    await lab.until("the peer is asked about it", () => second.has("question"));
    first.socket.resetAndDestroy();
    await lab.until("the second one is the link", () => second.has("welcome"));
    second.write(encodeBare(FRAME_KINDS.take)).message(numbered(1));
    await lab.until("a late answer has no effect", () => one.messages.includes("2:1"));
    assert.equal(one.count("down 2"), 1, "only at the start");
  });

  test("a newer run is refused as a copy if the link stays alive, even after that link has ended", async () => {
    lab = await TcpLab.open({ silenceMs: 500 });
    const one = await lab.startOne();
    const first = await lab.linked(2);
    first.socket.on("data", () => first.write(encodeBare(FRAME_KINDS.pong)));
    const call = async (run = 20) => {
      const copy = lab.raw().hello(2, { incarnation: 2, run });
      await lab.until("it is closed", () => copy.isClosed);
      return copy.has("refusal") ? copy.refusal : null;
    };
    assert.match(
      await until(call, () => "the copy is not refused"),
      /started from a copy of the data directory/,
    );
    assert.equal(await call(30), null, "another copy does not make it forget the first");
    assert.deepEqual([one.count("up 2"), first.isClosed], [1, false]);
    first.socket.destroy();
    await lab.until("the original is down", () => !one.isUp(2));
    assert.match((await call()) ?? "", /started from a copy/);
    await lab.linked(2, { incarnation: 2, run: 21 });
  });

  test("a newer run replaces a half-open link once that has failed", async () => {
    lab = await TcpLab.open();
    const one = await lab.startOne();
    const first = await lab.linked(2);
    const early = lab.raw().hello(2, { incarnation: 2, run: 20 });
    await lab.until("the old link is probed", () => early.isClosed && first.has("ping"));
    first.socket.resetAndDestroy();
    await lab.until("the old link has failed", () => !one.isUp(2));
    const second = await lab.linked(2, { incarnation: 2, run: 20 });
    second.message(numbered(1));
    await lab.until("it is the link", () => one.messages.includes("2:1"));
    assert.equal(one.count("up 2"), 2);
  });

  for (const [a, b] of [
    [1, 2],
    [2, 1],
  ] as const) {
    test(`if only replica ${a} knows that a link is lost, it can still reconnect to ${b}`, async () => {
      lab = await TcpLab.open({}, [1, 2]);
      const replicas = [await startRecorder(lab, 1), await startRecorder(lab, 2)] as const;
      const [one, two] = replicas;
      await lab.until("they are connected", () => one.isUp(2) && two.isUp(1));
      const down = [one.count("down 2"), two.count("down 1")];
      lab.halfOpen(a, b);
      await lab.until("they are connected again", () => one.count("up 2") === 2 && two.count("up 1") === 2);
      one.network.send([2], numbered(1));
      two.network.send([1], numbered(2));
      await lab.until("messages arrive", () => one.messages.length === 1 && two.messages.length === 1);
      assert.deepEqual([one.count("down 2"), two.count("down 1")], down, "no outage is reported");
    });
  }

  test("after random losses on one or both sides, every pair has one link in the end", async () => {
    lab = await TcpLab.open({ reconnectMs: 30, silenceMs: 300 });
    lab.delayMs = 2;
    const replicas = [
      await startRecorder(lab, 1),
      await startRecorder(lab, 2),
      await startRecorder(lab, 3),
    ] as const;
    const allUp = () =>
      replicas.every((replica, at) => [1, 2, 3].every((peer) => peer === at + 1 || replica.isUp(peer)));
    const pairs = [1, 2, 3].flatMap((a) => [1, 2, 3].filter((b) => b !== a).map((b) => [a, b] as const));
    for (let round = 0; round < 40; round += 1) {
      const [a, b] = pairs[Math.floor(Math.random() * pairs.length)]!;
      if (Math.random() < 0.5) lab.halfOpen(a, b);
      else lab.breakLink(a, b);
      await after(Math.random() * 8);
    }
    await lab.until("all are connected", () => allUp() && lab.connections === 3);
    for (const recorder of replicas) recorder.messages.length = 0;
    // The last reconnects may still replace a link and lose its messages, so this tries repeatedly.
    await lab.until("every pair can exchange messages", () => {
      for (const [at, { network }] of replicas.entries()) network.send([1, 2, 3], numbered(at));
      return replicas.every(({ messages }) => new Set(messages).size === 2);
    });
    assert.equal(lab.connections, 3);
  });

  test("100 simultaneous connections over slow lines end in one link each time", async () => {
    for (let round = 0; round < 100; round += 1) {
      lab = await TcpLab.open({}, [1, 2]);
      lab.delayMs = 2;
      const one = await startRecorder(lab, 1);
      const two = await startRecorder(lab, 2);
      await lab.until("they are connected", () => one.isUp(2) && two.isUp(1));
      const told = one.count("down 2");
      const heard = two.count("down 1");
      lab.breakLink(1, 2);
      await lab.until("they are connected again", () => one.count("up 2") >= 2 && two.count("up 1") >= 2);
      await lab.until("only one connection is left", () => lab.connections === 1);
      await lab.until("it can send messages", () => {
        one.network.send([2], numbered(1));
        two.network.send([1], numbered(2));
        return one.messages.length > 0 && two.messages.length > 0;
      });
      assert.equal(lab.connections, 1);
      assert.ok(one.count("up 2") <= 3 && two.count("up 1") <= 3, "the link is stable");
      assert.deepEqual([one.count("down 2"), two.count("down 1")], [told, heard], "no outage is reported");
      await lab.close();
    }
  });
});

describe("outages", () => {
  test("closing sends queued messages and then goodbye", async () => {
    lab = await TcpLab.open();
    const one = await lab.startOne();
    const peer = await lab.linked(2);
    one.network.send([2], numbered(1));
    await one.network.close();
    await lab.until("it is closed", () => peer.isClosed);
    const kinds = peer.payloads.map(([kind]) => kind);
    assert.deepEqual(kinds.slice(-2), [FRAME_KINDS.message, FRAME_KINDS.goodbye]);
  });

  test("after goodbye, a replica counts as disconnected without an attempt to reconnect", async () => {
    lab = await TcpLab.open();
    const one = await lab.startOne();
    const peer = await lab.linked(2);
    peer.write(encodeBare(FRAME_KINDS.goodbye));
    await lab.until("it counts as disconnected", () => one.count("down 2") === 2);
  });

  test("F31: if reconnecting is refused, the replica counts as disconnected at once", async () => {
    lab = await TcpLab.open();
    const one = await lab.startOne();
    const peer = await lab.linked(2);
    peer.socket.resetAndDestroy();
    await lab.until("it counts as disconnected", () => one.count("down 2") === 2);
  });

  test("F31: if reconnecting hangs, the replica counts as disconnected after the allowed time", async () => {
    lab = await TcpLab.open({ reconnectMs: 30 }, [1, 2]);
    const one = await startRecorder(lab, 1);
    const two = await startRecorder(lab, 2);
    await lab.until("they are connected", () => one.isUp(2) && two.isUp(1));
    const told = one.count("down 2");
    lab.relay(1, 2).hangs = true;
    lab.relay(2, 1).hangs = true;
    lab.breakLink(1, 2);
    await lab.until("it counts as disconnected", () => one.count("down 2") === told + 1);
    lab.relay(1, 2).hangs = false;
    lab.relay(2, 1).hangs = false;
    lab.breakLink(1, 2);
    await lab.until("it is connected again", () => one.isUp(2) && two.isUp(1));
  });
});

describe("starting and closing", () => {
  const members = new Map([[1, { host: "127.0.0.1", port: 1 }]]);
  const start = (host: string, port: number) =>
    startRecorder(
      { network: () => new TcpNetwork({ listen: { host, port }, members, counters: networkCounters() }) },
      1,
    );

  beforeEach(async () => {
    lab = await TcpLab.open();
  });

  test("the error for an address in use names it and says what to do", async () => {
    const other = createServer();
    await new Promise<void>((resolve) => other.listen(0, "127.0.0.1", resolve));
    const { port } = other.address() as { port: number };
    await assert.rejects(start("127.0.0.1", port), {
      name: "ListenError",
      code: "EADDRINUSE",
      message: new RegExp(`127.0.0.1:${port} \\(EADDRINUSE\\): the port is in use`),
    });
    await new Promise((resolve) => other.close(resolve));
  });

  test("so does the error for an address of another machine", async () => {
    await assert.rejects(start("192.0.2.1", 0), {
      code: "EADDRNOTAVAIL",
      message: /192\.0\.2\.1:0 .*not an address of/,
    });
  });

  test("after closing, nothing keeps the process running", async () => {
    const network = fileURLToPath(new URL("./tcp-network.js", import.meta.url));
    const script = `
      const { TcpNetwork } = await import(${JSON.stringify(network)});
      const { networkCounters } = await import(${JSON.stringify(import.meta.resolve("./network-options.js"))});
      const address = { host: "127.0.0.1", port: 0 };
      const members = new Map([[1, address], [2, { host: "127.0.0.1", port: 1 }]]);
      const handlers = { onLinkUp: () => true, onLinkDown: () => {}, onCarrying() {}, onMessage() {}, onFault() {} };
      const network = new TcpNetwork({ listen: address, members, counters: networkCounters() });
      const identity = { clusterId: "0".repeat(16), diskId: "0".repeat(32) };
      Object.assign(identity, { replica: 1, incarnation: 1, run: 1, knownVersion: 4 });
      await new Promise((resolve) => {
        handlers.onLinkDown = resolve;
        void network.start(identity, handlers);
      });
      await network.close();
      console.log("closed");`;
    const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", script]);
    assert.equal(stdout, "closed\n");
  });
});

test("traffic and lost messages are counted for each member, over all its links", async () => {
  lab = await TcpLab.open({ silenceMs: 100 }, [1, 2, 3]);
  const one = await startRecorder(lab, 1);
  const two = await startRecorder(lab, 2);
  const of = (peer: number) => lab.measured(1, peer);
  await lab.until("they are connected", () => one.isUp(2) && two.isUp(1));
  one.network.send([2, 3], numbered(1));
  await lab.until("it arrives", () => two.messages.length === 1);
  assert.deepEqual([of(2).failedSends, of(3).failedSends], [0, 1]);
  assert.deepEqual([of(3).sentBytes, of(3).receivedBytes], [0, 0]);
  await lab.until("a ping is answered", () => of(2).roundTrips.counts.some((count) => count > 0));
  const { sentBytes, receivedBytes } = of(2);
  assert.ok(sentBytes > 0 && receivedBytes > 0);
  lab.halfOpen(1, 2);
  await lab.until("they are connected again", () => one.count("up 2") === 2);
  assert.ok(of(2).sentBytes > sentBytes && of(2).receivedBytes > receivedBytes);
});

test("the receiver of a slow message tells its sender", async () => {
  lab = await TcpLab.open({}, [1, 2]);
  const one = await startRecorder(lab, 1);
  const two = await startRecorder(lab, 2);
  await lab.until("they are connected", () => one.isUp(2) && two.isUp(1));
  lab.delayMs = 60;
  // Each fits into one write, which the system takes at once.
  const message = { kind: "genesis", bytes: new Uint8Array(200_000) } as const;
  for (let i = 0; i < 5; i += 1) one.network.send([2], message);
  await lab.until("they arrive", () => two.messages.length === 5);
  two.network.send([1], { kind: "genesis", bytes: new Uint8Array(1) });
  await lab.until("the reply arrives", () => one.messages.length === 1);
  assert.deepEqual([two.carried.has(1), one.carried.has(2)], [true, true]);
  assert.equal(lab.counters.badFrames, 0);
});

test("a peer whose connection closes has hung up, but not one that is silent", async () => {
  lab = await TcpLab.open({ silenceMs: 1000 });
  const one = await lab.startOne();
  (await lab.linked(2)).socket.destroy();
  await lab.linked(3);
  await lab.until("the silence is noticed", () => one.faults.some(({ peer }) => peer === 3));
  assert.deepEqual([...one.hungUp], [2]);
});
