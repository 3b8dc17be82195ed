// The bytes of the handshake, over TCP and over the network of a program, as 0.2.0 sends them. They must not change,
// because a cluster is upgraded while it serves.
import assert from "node:assert/strict";
import { test } from "node:test";
import { GreetingNetwork } from "../../src/library/replica/custom/greeting.js";
import { numbered, startRecorder } from "../../src/library/replica/network-contract.js";
import { encodeRefusal } from "../../src/library/wire/handshake.js";
import { PassingTime } from "../../src/testing/passing-time.js";
import { RawPeer } from "../support/raw-peer.js";
import { TcpLab } from "../support/tcp-lab.js";

const FRAMES = {
  hello1:
    "858692723500000001444e5953040000112233445566ff0000010000000000000000000000000000000001010000000000000001000000000000000700",
  hello1to2:
    "007bf2b23500000001444e5953040000112233445566ff0200010000000000000000000000000000000001010000000000000001000000000000000700",
  hello2:
    "d1c0135e3500000001444e5953040000112233445566ff0000020000000000000000000000000000000002010000000000000002000000000000000700",
  hello2to1:
    "333d9bd33500000001444e5953040000112233445566ff0100020000000000000000000000000000000002010000000000000002000000000000000700",
  hello3to1:
    "c002cb7e3500000001444e5953040000112233445566ff0100030000000000000000000000000000000003010000000000000003000000000000000700",
  newerHello: "d9e508c70700000001444e5953e703",
  welcome1: "3170c67d09000000030100000000000000",
  welcome2: "d27749f309000000030200000000000000",
  welcome3: "4c77e33f09000000030300000000000000",
  question1: "f81da71909000000040100000000000000",
  take: "222a288b0100000005",
  ping: "09669e820100000009",
  pong: "b337971b010000000a",
  goodbye: "987b21120100000006",
  sighting2: "0b7f3846230000000702000000000000000000000000000000000201000000000000000200000000000000",
  message: "815cb8570400000008080500",
  refusal: "6d2b738903000000026e6f",
  inquiry: "5dec572f100000000b7b2261646472657373223a2264227d",
  answer: "32248cbb280000000c257b227265667573616c223a227468657265206973206e6f20706c61636520666f722064227d00",
};
const { hello1, hello1to2, hello2, hello2to1, message, goodbye } = FRAMES;

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const refusal = (text: string): string => hex(encodeRefusal(text));
const NEWER =
  "runs a newer release than replica 1, and the two cannot work together: stop all replicas, then start all of them with the newer release";

test("the handshake over TCP", async (t) => {
  const lab = await TcpLab.open({ silenceMs: 3_600_000, handshakeMs: 60_000 });
  t.after(() => lab.close());
  /** Returns a function that sends bytes and checks what comes back. */
  const connect = (to = 1) => {
    const { socket } = new RawPeer(lab.portOf(to));
    t.after(() => socket.destroy());
    let received = "";
    socket.on("data", (chunk: Buffer) => {
      received += hex(chunk);
    });
    return async (sent: string, expected: string) => {
      socket.write(sent, "hex");
      await lab.until("it answers", () => received.length >= expected.length);
      assert.equal(received.slice(0, expected.length), expected);
      received = received.slice(expected.length);
    };
  };
  const one = await lab.startOne();
  await connect()(hello2to1, hello1 + FRAMES.welcome1);
  const second = connect();
  await second(hello2to1, hello1 + FRAMES.question1);
  await second(FRAMES.take + message + FRAMES.ping, FRAMES.welcome2 + FRAMES.pong);
  assert.deepEqual(one.messages, ["2:5"]);
  const third = connect();
  await third(FRAMES.hello3to1, hello1 + FRAMES.welcome3 + FRAMES.sighting2);
  await connect()(FRAMES.inquiry, hello1 + FRAMES.answer);
  await connect()(FRAMES.newerHello, hello1 + refusal(`the replica at 127.0.0.1 ${NEWER}`));
  one.refusals.set(2, "no");
  await connect()(hello2to1, hello1 + refusal("replica 1 refuses replica 2 (127.0.0.1): no"));
  one.network.send([3], numbered(5));
  await one.network.close();
  await third("", message + goodbye);
  await startRecorder(lab, 2);
  await connect(2)(hello1to2 + FRAMES.question1, hello2 + FRAMES.take);
});

test("the handshake over the network of a program", async () => {
  const sent: string[] = [];
  const nothing = async () => {};
  const send = (_: number, bytes: Uint8Array) => void sent.push(hex(bytes));
  const clock = new PassingTime();
  const network = new GreetingNetwork({
    network: { open: nothing, connect: nothing, disconnect: nothing, send, close: nothing },
    members: new Map([[2, "b"]]),
    clock,
    counters: { badFrames: 0, refusedHellos: 0 },
  });
  const exchange = (received: string, ...expected: string[]) => {
    if (received !== "") network.received(2, Buffer.from(received, "hex"));
    assert.deepEqual(sent.splice(0), expected);
  };
  const one = await startRecorder({ network: () => network }, 1);
  network.connected(2);
  await clock.pass(1100);
  exchange("", hello1to2, hello1to2, hello1to2);
  exchange(hello2to1, hello1);
  exchange(hello2);
  network.send([2], numbered(5));
  exchange(message, message);
  assert.equal(hex(network.asked(Buffer.from(FRAMES.inquiry, "hex"))), FRAMES.answer);
  exchange(FRAMES.refusal);
  assert.deepEqual([one.messages, one.faults], [["2:5"], [{ peer: 2, text: "no" }]]);
  exchange(hello2to1, hello1to2, hello1);
  exchange(FRAMES.newerHello, refusal(`replica 2 ${NEWER}`));
  one.refusals.set(2, "no");
  exchange(hello2, refusal("replica 1 refuses replica 2 (b): no"));
  one.refusals.clear();
  one.refused.add(2);
  exchange(hello2, goodbye);
  one.refused.clear();
  exchange(hello2);
  await network.close();
  exchange("", goodbye);
  assert.equal(refusal("no"), FRAMES.refusal);
});
