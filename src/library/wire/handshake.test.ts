// The frames of the handshake survive encoding and decoding, and malformed ones are rejected.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import { PROTOCOL_VERSION } from "../../base/protocol-versions.js";
import { FRAME_HEADER_BYTES, FRAME_KINDS, sealFrame, startFrame } from "./frame.js";
import {
  decodeHello,
  decodeNumber,
  decodeRefusal,
  decodeSighting,
  encodeHello,
  encodeNumber,
  encodeRefusal,
  encodeSighting,
  otherReleaseText,
  tooOldText,
} from "./handshake.js";

const payloadOf = (frame: Uint8Array) => frame.subarray(FRAME_HEADER_BYTES);

const sightings = fc.record(
  {
    replica: fc.integer({ min: 1, max: 65535 }),
    diskId: fc
      .uint8Array({ minLength: 16, maxLength: 16 })
      .map((bytes) => Buffer.from(bytes).toString("hex")),
    incarnation: fc.maxSafeNat(),
    run: fc.maxSafeNat(),
  },
  { noNullPrototype: true },
);
const hellos = fc
  .tuple(
    sightings,
    fc.record({
      clusterId: fc
        .uint8Array({ minLength: 8, maxLength: 8 })
        .map((bytes) => Buffer.from(bytes).toString("hex")),
      to: fc.nat(65535),
      knownVersion: fc.integer({ min: PROTOCOL_VERSION, max: 65535 }),
    }),
  )
  .map(([sighting, rest]) => ({ ...sighting, ...rest }));

describe("handshake", () => {
  test("a hello can say who calls, which cannot add lines to the log", async () => {
    await fc.assert(
      fc.property(hellos, fc.nat(2 ** 32 - 1), (hello, seeks) => {
        const sent = encodeHello({ ...hello, caller: { address: "a\n:1", seeks } });
        const expected = { ...hello, caller: { address: "a?:1", seeks } };
        assert.deepEqual(decodeHello(payloadOf(sent)), { kind: "hello", hello: expected });
      }),
    );
  });

  test("a hello can list earlier runs, with and without a caller", async () => {
    const runs = fc.array(fc.record({ incarnation: fc.maxSafeNat(), run: fc.maxSafeNat() }), {
      minLength: 1,
    });
    await fc.assert(
      fc.property(hellos, runs, fc.boolean(), (bare, listed, isCalling) => {
        const earlierRuns = listed.map((run) => ({ ...run }));
        const hello = { ...bare, earlierRuns, ...(isCalling && { caller: { address: "a:1", seeks: 5 } }) };
        assert.deepEqual(decodeHello(payloadOf(encodeHello(hello))), { kind: "hello", hello });
      }),
    );
  });

  test("hello, sighting and number survive encoding and decoding", async () => {
    await fc.assert(
      fc.property(hellos, sightings, fc.maxSafeNat(), (hello, sighting, number) => {
        assert.deepEqual(decodeHello(payloadOf(encodeHello(hello))), { kind: "hello", hello });
        assert.deepEqual(decodeSighting(payloadOf(encodeSighting(sighting))), sighting);
        assert.equal(decodeNumber(payloadOf(encodeNumber(FRAME_KINDS.welcome, number))), number);
      }),
    );
  });

  test("a hello that is too short comes from a stranger, and what follows a whole one is skipped", async () => {
    await fc.assert(
      fc.property(hellos, fc.nat(200), (hello, length) => {
        const payload = payloadOf(encodeHello(hello));
        const other = new Uint8Array(length);
        other.set(payload.subarray(0, length));
        if (length >= payload.length) assert.deepEqual(decodeHello(other), { kind: "hello", hello });
        else if (length < payload.length - 2) assert.notEqual(decodeHello(other).kind, "hello");
      }),
    );
  });

  test("arbitrary payloads never cause an exception", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 200 }), (payload) => {
        assert.equal(decodeHello(payload).kind, "stranger");
        decodeSighting(payload);
        decodeNumber(payload);
        assert.match(decodeRefusal(payload), /^[ -~]*$/);
      }),
    );
  });

  test("another version is recognized whatever follows it, and its replica if that is in the usual place", async () => {
    const version = PROTOCOL_VERSION + 1;
    const writer = startFrame(FRAME_KINDS.hello);
    writer.u32(0x53594e44);
    writer.u16(version);
    const unknown = { kind: "otherVersion", version, replica: 0 };
    assert.deepEqual(decodeHello(payloadOf(sealFrame(writer))), unknown);
    await fc.assert(
      fc.property(hellos, (hello) => {
        const payload = payloadOf(encodeHello(hello)).slice();
        new DataView(payload.buffer).setUint16(5, version, true);
        assert.deepEqual(decodeHello(payload), { ...unknown, replica: hello.replica });
      }),
    );
  });

  test("the error for another version names the replica, its release and what to do", () => {
    const end =
      ", and the two cannot work together: stop all replicas, then start all of them with the newer release";
    assert.equal(
      String(otherReleaseText(1, "replica 2 (b:1)", 3)),
      `replica 2 (b:1) runs Synod 0.1.0 and replica 1 a newer one${end}`,
    );
    assert.equal(
      String(otherReleaseText(1, "replica 2 (b:1)", 2)),
      `replica 2 (b:1) runs an old release and replica 1 a newer one${end}`,
    );
    assert.equal(
      String(otherReleaseText(1, "replica 2 (b:1)", 99)),
      `replica 2 (b:1) runs a newer release than replica 1${end}`,
    );
  });

  test("the error for a release that is too old names the one to install", () => {
    assert.match(tooOldText(PROTOCOL_VERSION), /: install Synod \d+\.\d+\.\d+ or a later one there$/);
  });

  test("a refusal is cut to size, and cannot add lines to the log", () => {
    assert.equal(decodeRefusal(payloadOf(encodeRefusal("no\n\x1b[31mé: go"))), "no??[31m?: go");
    assert.equal(decodeRefusal(payloadOf(encodeRefusal("x".repeat(5000)))).length, 2000);
  });
});
