// Generated connections: the answers do not depend on how the bytes are split, and no frames make the server throw,
// hang or fill its memory.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import { ErrorCode, FrameKind, PREFACE } from "./codes.js";
import { FrameWriter } from "./frame-writer.js";
import { encodeHeaders } from "./header-encoder.js";
import { OK, RawPeer, REQUEST, type Served } from "./peer-for-tests.js";

/** Answers each request with its own body, once it is complete. */
function echo(served: Served): void {
  const end = served.onEnd.bind(served);
  served.onEnd = () => {
    end();
    served.stream.respond(OK, Buffer.from(">"), served.body, OK);
  };
}

const bodies = fc.array(fc.uint8Array({ maxLength: 40_000 }), { minLength: 1, maxLength: 5 });

test("the answers are the same however the bytes are split", async () => {
  await fc.assert(
    fc.property(bodies, fc.array(fc.integer({ min: 1, max: 5000 }), { minLength: 1 }), (sent, cuts) => {
      const writer = new FrameWriter();
      for (const [i, body] of sent.entries()) {
        writer.headers(2 * i + 1, REQUEST, false);
        for (let at = 0; at < body.length; at += 16_384) {
          writer.data(2 * i + 1, body.subarray(at, at + 10), body.subarray(at + 10, at + 16_384), false);
        }
        writer.data(2 * i + 1, new Uint8Array(0), new Uint8Array(0), true);
      }
      const bytes = writer.take()!;
      const whole = new RawPeer({}, echo);
      whole.server.receive(bytes, whole.now);
      const cut = new RawPeer({}, echo);
      for (let at = 0, i = 0; at < bytes.length; i += 1) {
        const next = at + cuts[i % cuts.length]!;
        cut.server.receive(bytes.subarray(at, next), cut.now);
        at = next;
      }
      assert.deepEqual(
        cut.served.map(({ body }) => Buffer.from(body).toString("hex")),
        sent.map((body) => Buffer.from(body).toString("hex")),
      );
      assert.deepEqual(
        cut.read().filter(({ kind }) => kind !== FrameKind.windowUpdate),
        whole.read().filter(({ kind }) => kind !== FrameKind.windowUpdate),
      );
    }),
    { numRuns: 50 },
  );
});

const block = fc.oneof(
  fc.constant(REQUEST),
  fc.constant(encodeHeaders(["grpc-status", "0"])),
  fc.constant(encodeHeaders([":method", "GET", ":path", "/", "Bad", "\n"])),
  fc.uint8Array({ maxLength: 20 }),
);
const frame = fc.record({
  kind: fc.oneof(fc.integer({ min: 0, max: 9 }), fc.integer({ min: 0, max: 255 })),
  flags: fc.oneof(fc.constantFrom(0, 1, 4, 5), fc.integer({ min: 0, max: 255 })),
  id: fc.constantFrom(0, 1, 1, 3, 3, 5, 7, 9, 2, 2 ** 31 - 1),
  payload: fc.oneof(block, fc.constantFrom(new Uint8Array(4), new Uint8Array(8), Uint8Array.of(0, 1, 0, 0))),
});

test("any sequence of frames is answered or ends the connection, and leaves nothing behind", async () => {
  await fc.assert(
    fc.property(
      fc.array(frame, { maxLength: 60 }),
      fc.array(fc.nat(3000), { minLength: 1 }),
      (frames, rooms) => {
        const peer = new RawPeer({ maxStreams: 3, maxWaitingBytes: 10_000 }, echo);
        for (const [i, { kind, flags, id, payload }] of frames.entries()) {
          peer.frame(kind, flags, id, payload);
          peer.read(rooms[i % rooms.length]);
          assert.ok(peer.server.size <= 3);
          assert.ok(peer.server.waitingBytes <= 200_000);
        }
        peer.server.disconnected();
        assert.equal(peer.server.size, 0);
        for (const { closed } of peer.served) assert.equal(closed.length, 1);
      },
    ),
    { numRuns: 3000 },
  );
});

test("a connection without a valid HTTP/2 preface ends with a protocol error", () => {
  const ping = `${PREFACE}\0\0\u0008\u0006\0\0\0\0\0\0\0\0\0\0\0\0\0`;
  for (const preface of [PREFACE.replace("2.0", "2.1"), PREFACE.toLowerCase(), ping]) {
    assert.equal(new RawPeer({}, () => {}, preface).faultCode, ErrorCode.protocolError);
  }
});
