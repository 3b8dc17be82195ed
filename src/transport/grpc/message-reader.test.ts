// Messages are read as they were sent, however their bytes are split, and a large one takes no memory before it
// arrives.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import { GrpcError } from "./codes.js";
import { MessageReader } from "./message-reader.js";

const rules = { maxMessageBytes: 1000, unpack: (_: string, bytes: Uint8Array) => bytes.toReversed() };

const framed = (message: Uint8Array, flag = 0): Buffer => {
  const prefix = Buffer.alloc(5);
  prefix[0] = flag;
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
};

test("messages are the same however their bytes are split, and do not change when more bytes arrive", async () => {
  const messages = fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 20 });
  await fc.assert(
    fc.property(messages, fc.array(fc.integer({ min: 1, max: 400 }), { minLength: 1 }), (sent, cuts) => {
      const bytes = Buffer.concat(sent.map((message) => framed(message)));
      const reader = new MessageReader(rules);
      const read: Uint8Array[] = [];
      for (let at = 0, i = 0; at < bytes.length; i += 1) {
        const next = Math.min(bytes.length, at + cuts[i % cuts.length]!);
        reader.push(bytes, at, next);
        at = next;
        if (i % 3 === 0) continue;
        for (let message = reader.next("identity"); message !== null; message = reader.next("identity"))
          read.push(message);
      }
      for (let message = reader.next("identity"); message !== null; message = reader.next("identity"))
        read.push(message);
      assert.deepEqual(
        read.map((message) => [...message]),
        sent.map((message) => [...message]),
      );
      assert.equal(reader.length, 0);
    }),
  );
});

test("a compressed message is unpacked", () => {
  const reader = new MessageReader(rules);
  const bytes = framed(Uint8Array.of(1, 2, 3), 1);
  reader.push(bytes, 0, bytes.length);
  assert.deepEqual(reader.next("any"), Uint8Array.of(3, 2, 1));
});

test("a message over the limit is rejected as soon as its length is known", () => {
  const reader = new MessageReader(rules);
  reader.push(Uint8Array.of(0, 0xff, 0xff, 0xff), 0, 4);
  reader.checkNext();
  reader.push(Uint8Array.of(0xff), 0, 1);
  assert.throws(
    () => reader.checkNext(),
    (error) => error instanceof GrpcError && error.code === 8,
  );
  assert.throws(() => reader.next("identity"), GrpcError);
});
