// The health in heartbeats and their acknowledgements, with and without a lease.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "../../base/bytes.js";
import { AILMENTS } from "../../paxos/terms/health.js";
import type { HeartbeatAckMessage, HeartbeatMessage, Message } from "../../paxos/terms/message.js";
import { decodeMessage, encodeMessage } from "./message-codec.js";

const HEARTBEAT: HeartbeatMessage = {
  kind: "heartbeat",
  ballot: 65537,
  chosenUpTo: 3,
  round: 9,
  quorumConnected: true,
  emptyAbove: 3,
  full: false,
  digests: [],
};
const ACK: HeartbeatAckMessage = {
  kind: "heartbeatAck",
  ballot: 65537,
  round: 9,
  syncedUpTo: 3,
  digestSlot: 0,
  digest: 0,
  damaged: false,
  full: false,
};

function encode(message: Message): Uint8Array {
  const writer = new ByteWriter();
  encodeMessage(message, writer);
  return writer.take();
}

test("every ailment and position arrives as it was sent", () => {
  const survey = { toleratedFailures: 0, ailing: AILMENTS.map((ailment, i) => ({ id: i + 1, ailment })) };
  const messages: Message[] = [
    { ...HEARTBEAT, survey },
    { ...HEARTBEAT, survey: { ...survey, positions: [{ id: 2, neededAfter: 2 ** 40, isCopying: true }] } },
    { ...HEARTBEAT, survey: { toleratedFailures: 2, ailing: [] }, lease: { ms: 550, until: 2 ** 40 } },
    ...[null, ...AILMENTS].flatMap((ailment) => [
      { ...ACK, health: { ailment, hasBacklog: true, spareLinks: 0, copiedSlot: 2 ** 40 } },
      { ...ACK, health: { ailment, hasBacklog: false, spareLinks: 1 }, leaseUntil: 1 },
    ]),
  ];
  for (const message of messages) {
    assert.deepEqual(decodeMessage(encode(message)), message);
    assert.equal(decodeMessage(Uint8Array.of(...encode(message), 0)), null);
  }
});

test("the numbers of the ailments stay, and an unknown one makes a message malformed", () => {
  const withNumber = (number: number) => decodeMessage(Uint8Array.of(...encode(ACK), 0, number, 0, 1, 0));
  assert.deepEqual(withNumber(4), {
    ...ACK,
    health: { ailment: "slowDisk", hasBacklog: false, spareLinks: 1 },
  });
  assert.equal(withNumber(AILMENTS.length + 1), null);
});
