// A frame with many long values takes little more memory than its bytes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { frameOf, memoryOf } from "./message-frame.js";
import type { PeerMessage } from "./peer-message.js";

const values = Array.from({ length: 17 }, () => new Uint8Array(30_000));
const commands = values.map((payload, i) => ({
  origin: 1,
  incarnation: 1,
  number: i + 1,
  settled: 0,
  payload,
}));
const MESSAGES: readonly PeerMessage[] = [
  { kind: "accept", ballot: 65537, firstSlot: 1, values, chosenUpTo: 0 },
  { kind: "learned", entries: values.map((value, i) => ({ slot: i + 1, value })) },
  { kind: "forward", commands, hops: 0 },
];

for (const message of MESSAGES) {
  test(`the buffer for a long \`${message.kind}\` is not much longer than the message`, () => {
    const frame = frameOf(message);
    assert.ok(memoryOf(frame) < 1.01 * frame.length, `${memoryOf(frame)} bytes for ${frame.length}`);
  });
}
