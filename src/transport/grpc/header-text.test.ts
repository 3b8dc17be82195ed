// gRPC's text formats in header fields, encoded and decoded.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import {
  decodeBinary,
  decodeStatusText,
  encodeBinary,
  encodeStatusText,
  formatTimeout,
  parseTimeout,
} from "./header-text.js";

test("status messages are sent as ASCII, and decoded to the original text", async () => {
  assert.equal(encodeStatusText("100 % of “it”\n"), "100 %25 of %E2%80%9Cit%E2%80%9D%0A");
  await fc.assert(
    fc.property(fc.string({ unit: "binary" }), (text) => {
      assert.match(encodeStatusText(text), /^[ -~]*$/);
      assert.equal(decodeStatusText(encodeStatusText(text)), text);
    }),
  );
  for (const broken of ["%", "%4", "%zz", "50%", "%ff"]) assert.equal(decodeStatusText(broken), broken);
});

test("all valid timeouts are read, and others are rejected", () => {
  const cases: [string, number | null][] = [
    ["", Number.POSITIVE_INFINITY],
    ["720H", 2_592_000_000],
    ["99999999H", 99_999_999 * 3_600_000],
    ["5M", 300_000],
    ["10S", 10_000],
    ["250m", 250],
    ["1500u", 1.5],
    ["2000000n", 2],
    ["0m", 0],
  ];
  for (const [text, ms] of cases) assert.equal(parseTimeout(text), ms, text);
  for (const text of ["m", "10", "-1m", "1.5S", "123456789m", "1s", "1h", " 1S", "1S "]) {
    assert.equal(parseTimeout(text), null, text);
  }
});

test("a timeout is never sent shorter than it is, and at most slightly longer", async () => {
  await fc.assert(
    fc.property(fc.double({ min: 0.01, max: 1e14, noNaN: true }), (ms) => {
      const text = formatTimeout(ms);
      const read = parseTimeout(text)!;
      assert.ok(read >= ms && read <= ms * 1.01 + 1, `${ms} became ${text}`);
    }),
  );
});

test("binary values are decoded to the original bytes, with and without padding", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), (bytes) => {
      const padded = Buffer.from(bytes).toString("base64");
      assert.equal(encodeBinary(bytes), padded.replace(/=+$/, ""));
      assert.deepEqual(decodeBinary(encodeBinary(bytes)), bytes);
      assert.deepEqual(decodeBinary(padded), bytes);
    }),
  );
  for (const text of ["a", "ab!c", "?"]) assert.equal(decodeBinary(text), null, text);
});
