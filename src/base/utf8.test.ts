// UTF-8: what stays the same, what is replaced, and what is rejected.
import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { test } from "node:test";
import { fc } from "../../test/support/seeded.js";
import { decodeUtf8, encodeUtf8 } from "./utf8.js";

test("lone surrogates are encoded as U+FFFD, and everything else unchanged", () => {
  const cases: [string, number[]][] = [
    ["", []],
    ["a\u0000", [0x61, 0]],
    ["ü€😀", [0xc3, 0xbc, 0xe2, 0x82, 0xac, 0xf0, 0x9f, 0x98, 0x80]],
    ["\ud800x", [0xef, 0xbf, 0xbd, 0x78]],
    ["\udc00\ud800", [0xef, 0xbf, 0xbd, 0xef, 0xbf, 0xbd]],
  ];
  for (const [text, bytes] of cases) assert.deepEqual([...encodeUtf8(text)], bytes);
});

test("text survives encoding and decoding, including a byte order mark", async () => {
  for (const text of ["\ufeff", "\ufeff{}", "a\ufeff", "x".repeat(100_000), "€".repeat(100_000)]) {
    assert.equal(decodeUtf8(encodeUtf8(text)), text);
  }
  await fc.assert(
    fc.property(fc.string({ unit: "binary" }), (text) => {
      assert.equal(decodeUtf8(encodeUtf8(text)), text);
    }),
  );
});

test("bytes that are not valid UTF-8 give null", () => {
  const invalid = {
    "a byte that never occurs": [0x61, 0xff],
    "a continuation without a beginning": [0x80],
    "an overlong form": [0xc0, 0x80],
    "a surrogate": [0xed, 0xa0, 0x80],
    "a code point above U+10FFFF": [0xf4, 0x90, 0x80, 0x80],
    "a character cut off": [0x61, 0xe2, 0x82],
  };
  for (const [what, bytes] of Object.entries(invalid)) {
    assert.equal(decodeUtf8(Uint8Array.from(bytes)), null, what);
    // A rejected text must leave nothing in the decoder for the next one.
    assert.equal(decodeUtf8(Uint8Array.of(0x61)), "a");
  }
});

test("short and long bytes, from any place on, give what the platform's decoder gives", async () => {
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  const text = fc.string({ unit: "binary", maxLength: 30, size: "max" }).map(encodeUtf8);
  await fc.assert(
    fc.property(fc.oneof(text, fc.uint8Array()), fc.nat(20), (bytes, from) => {
      const rest = bytes.subarray(from);
      assert.equal(decodeUtf8(bytes, from), isUtf8(rest) ? decoder.decode(rest) : null);
    }),
    { numRuns: 1000 },
  );
});
