// Bulk bundles take a connection of their own when they can, and the main link never suffers from it.
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { mockTimers } from "../../../../test/support/mock-timers.js";
import type { RawPeer } from "../../../../test/support/raw-peer.js";
import { TcpLab } from "../../../../test/support/tcp-lab.js";
import { CertificateFolder } from "../../../transport/tls/certificates-for-tests.js";
import { identityOf, type NetworkRecorder, numbered, startRecorder } from "../../replica/network-contract.js";
import { FRAME_KINDS } from "../../wire/frame.js";
import { encodeSighting, type Sighting } from "../../wire/handshake.js";
import type { BundleMessage } from "../../wire/peer-message.js";

const PIECE: BundleMessage = { kind: "bundle", isBulk: true, bytes: new Uint8Array(300_000) };

let lab: TcpLab;

afterEach(() => lab.close());

/** Replica 2 makes the main link, so the relay from 1 to 2 carries only the bulk link. */
async function startPair(): Promise<[NetworkRecorder, NetworkRecorder]> {
  lab.relay(1, 2).isOpen = false;
  const one = await lab.startOne();
  const two = await startRecorder(lab, 2);
  await lab.until("they are linked", () => one.isUp(2) && two.isUp(1));
  lab.relay(1, 2).isOpen = true;
  return [one, two];
}

async function sendUntilSeparate(one: NetworkRecorder, two: NetworkRecorder): Promise<void> {
  const { pairs } = lab.relay(1, 2);
  for (let i = 0; ![...pairs.keys()].some(({ bytesRead }) => bytesRead > PIECE.bytes.length); i += 1) {
    assert.ok(i < 200, "the pieces stay on the main link");
    const before = two.messages.length;
    one.network.send([2], PIECE);
    await lab.until("the piece arrives", () => two.messages.length > before);
  }
}

function rawBulk(changed: Partial<Sighting> = {}): RawPeer {
  return lab.raw().write(encodeSighting(identityOf(2, changed), FRAME_KINDS.bulk));
}

for (const kind of ["plain", "TLS"]) {
  test(`a ${kind} bulk link opens on demand, is measured, delays nothing, and closes with the network`, async (t) => {
    lab = await TcpLab.open({}, [1, 2]);
    if (kind === "TLS") {
      const folder = await CertificateFolder.make(t);
      const tls = { ...(await folder.issueFiles("member")), ca: folder.caFile };
      lab.tls.set(1, tls).set(2, tls);
    }
    const [one, two] = await startPair();
    await lab.until("there is only the main link", () => lab.connections === 1);
    await sendUntilSeparate(one, two);
    const bytes = two.messages.length * PIECE.bytes.length;
    assert.ok(lab.measured(1, 2).sentBytes > bytes && lab.measured(2, 1).receivedBytes > bytes);
    const bulk = [...lab.relay(1, 2).pairs.keys()][0]!.pause();
    two.messages.length = 0;
    one.network.send([2], PIECE);
    one.network.send([2], numbered(1));
    await lab.until("a message arrives", () => two.messages.length > 0);
    assert.deepEqual(two.messages, ["1:1"]);
    bulk.resume();
    await one.network.close();
    await lab.until("nothing is open", () => lab.connections === 0);
  });
}

test("a bulk link that hangs is replaced, an idle one is closed, and neither is an outage", async (t) => {
  mockTimers(t, "setInterval");
  lab = await TcpLab.open({}, [1, 2]);
  const [one, two] = await startPair();
  const look = async (times: number): Promise<void> => {
    for (let i = 0; i < times; i += 1) {
      t.mock.timers.tick(500);
      const before = one.messages.length;
      two.network.send([1], numbered(i));
      one.network.send([2], numbered(i));
      await lab.until(
        "both have heard",
        () => one.messages.length > before && two.messages.at(-1) === `1:${i}`,
      );
    }
  };
  await sendUntilSeparate(one, two);
  const relay = lab.relay(1, 2);
  relay.hangs = true;
  await look(12);
  await lab.until("the sender gives up", () => relay.pairs.size === 0);
  relay.hangs = false;
  await sendUntilSeparate(one, two);
  // Otherwise the relay holds a pong back for longer than ten of these looks take.
  for (const socket of relay.sockets) socket.setNoDelay();
  await look(60);
  assert.equal(relay.pairs.size, 1);
  await look(62);
  await lab.until("the idle link is closed", () => relay.pairs.size === 0);
  assert.deepEqual([one.links, two.links, one.faults, two.faults], [["down 2", "up 2"], ["up 1"], [], []]);
});

test("a guest and a member that cannot be reached get bulk bundles on the main link", async () => {
  lab = await TcpLab.open();
  const one = await lab.startOne();
  one.guests.add(7);
  for (const id of [2, 7]) {
    const { payloads } = await lab.linked(id);
    for (const count of [1, 2, 3]) {
      one.network.send([id], PIECE);
      await lab.until(
        "it arrives",
        () => payloads.filter(([kind]) => kind === FRAME_KINDS.message).length === count,
      );
    }
    assert.ok(one.isUp(id));
  }
});

test("only the run that holds the main link gets a bulk link, and loses it with the main link", async () => {
  lab = await TcpLab.open();
  const one = await lab.startOne();
  const main = await lab.linked(2);
  for (const changed of [{ run: 99 }, { incarnation: 2 }, { diskId: "f".repeat(32) }, identityOf(3)]) {
    const other = rawBulk(changed);
    await lab.until("it is closed", () => other.isClosed);
    assert.ok(!other.has("pong"));
  }
  const bulk = rawBulk().message(PIECE);
  await lab.until("the piece arrives", () => one.messages.includes("2:bundle"));
  main.socket.destroy();
  await lab.until("it is closed", () => bulk.isClosed);
});

test("a bulk link carries nothing but bulk bundles", async () => {
  lab = await TcpLab.open();
  const one = await lab.startOne();
  await lab.linked(2);
  for (const message of [numbered(1), { ...PIECE, isBulk: false }]) {
    const bulk = rawBulk().message(message);
    await lab.until("it is closed", () => bulk.isClosed);
  }
  assert.deepEqual([one.messages, lab.counters.badFrames, one.isUp(2)], [[], 2, true]);
});
