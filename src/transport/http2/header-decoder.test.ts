// Header compression: the examples of RFC 7541, invalid blocks, and arbitrary bytes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/seeded.js";
import { ConnectionFault } from "./codes.js";
import { HeaderDecoder } from "./header-decoder.js";
import { encodeHeaders } from "./header-encoder.js";

const LIST_BYTES = 16_384;
const bytesOf = (hex: string): Uint8Array => Uint8Array.from(Buffer.from(hex.replaceAll(" ", ""), "hex"));

function decode(decoder: HeaderDecoder, block: Uint8Array): string[] {
  decoder.decode(block, 0, block.length);
  return [...decoder.fields];
}

test("requests with Huffman code (RFC 7541, C.4)", () => {
  const decoder = new HeaderDecoder(LIST_BYTES);
  const request = (path: string, scheme: string) => [":method", "GET", ":scheme", scheme, ":path", path];
  const authority = [":authority", "www.example.com"];
  assert.deepEqual(decode(decoder, bytesOf("8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff")), [
    ...request("/", "http"),
    ...authority,
  ]);
  assert.deepEqual(decode(decoder, bytesOf("8286 84be 5886 a8eb 1064 9cbf")), [
    ...request("/", "http"),
    ...authority,
    "cache-control",
    "no-cache",
  ]);
  assert.deepEqual(decode(decoder, bytesOf("8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf")), [
    ...request("/index.html", "https"),
    ...authority,
    "custom-key",
    "custom-value",
  ]);
});

test("responses that evict older fields from the table (RFC 7541, C.6)", () => {
  const decoder = new HeaderDecoder(LIST_BYTES);
  const location = ["location", "https://www.example.com"];
  const date = (second: number) => ["date", `Mon, 21 Oct 2013 20:13:${second} GMT`];
  const first = bytesOf(
    "3fe1 01 4882 6402 5885 aec3 771a 4b61 96d0 7abe 9410 54d4 44a8 2005 9504 0b81 66e0 82a6 2d1b ff6e 919d 29ad" +
      "1718 63c7 8f0b 97c8 e9ae 82ae 43d3",
  );
  const kept = ["cache-control", "private", ...date(21), ...location];
  assert.deepEqual(decode(decoder, first), [":status", "302", ...kept]);
  assert.deepEqual(decode(decoder, bytesOf("4883 640e ffc1 c0bf")), [":status", "307", ...kept]);
  const third = bytesOf(
    "88c1 6196 d07a be94 1054 d444 a820 0595 040b 8166 e084 a62d 1bff c05a 839b d9ab 77ad 94e7 821d d7f2 e6c7" +
      "b335 dfdf cd5b 3960 d5af 2708 7f36 72c1 ab27 0fb5 291f 9587 3160 65c0 03ed 4ee5 b106 3d50 07",
  );
  assert.deepEqual(decode(decoder, third), [
    ":status",
    "200",
    "cache-control",
    "private",
    ...date(22),
    ...location,
    "content-encoding",
    "gzip",
    "set-cookie",
    "foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1",
  ]);
  assert.throws(() => decode(decoder, bytesOf("c1")), ConnectionFault, "the fourth entry is gone");
});

test("encoded fields are decoded to the same fields, whatever was decoded before", async () => {
  const text = fc.string({ unit: fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code)) });
  const decoder = new HeaderDecoder(2 ** 20);
  await fc.assert(
    fc.property(fc.array(fc.tuple(text, text), { maxLength: 20 }), (pairs) => {
      assert.deepEqual(decode(decoder, encodeHeaders(pairs.flat())), pairs.flat());
    }),
  );
});

test("invalid header blocks are rejected", () => {
  const cases: Record<string, string> = {
    "entry 0": "80",
    "an entry that does not exist": "be",
    "a text that is cut off": "4003 6162",
    "a number that is cut off": "ff",
    "a number without end": "ffff ffff ffff ff",
    "a table larger than allowed": "3fe2 1f",
    "a table that changes between fields": "8220",
    "padding of zeros": "4081 0000",
    "padding of more than seven bits": "4082 1fff 00",
    "the code for the end": "4084 ffff ffff 00",
  };
  for (const [name, hex] of Object.entries(cases)) {
    assert.throws(() => decode(new HeaderDecoder(LIST_BYTES), bytesOf(hex)), ConnectionFault, name);
  }
});

test("any bytes are either decoded or rejected with a ConnectionFault", async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 200 }), { maxLength: 10 }), (blocks) => {
      const decoder = new HeaderDecoder(LIST_BYTES);
      for (const block of blocks) {
        try {
          decoder.decode(block, 0, block.length);
        } catch (error) {
          assert.ok(error instanceof ConnectionFault, String(error));
          return;
        }
      }
    }),
    { numRuns: 2000 },
  );
});

test("a list over the limit is truncated, and later blocks are decoded correctly (CVE-2016-6581)", () => {
  const decoder = new HeaderDecoder(LIST_BYTES);
  const value = "a".repeat(3000);
  const kept = Uint8Array.of(0x40, 1, 0x78, 0x7f, 0xb9, 0x16, ...Buffer.from(value));
  assert.deepEqual(decode(decoder, kept), ["x", value]);
  // 10,000 bytes that expand to 30 million.
  decoder.decode(new Uint8Array(10_000).fill(0xbe), 0, 10_000);
  assert.equal(decoder.isTooLarge, true);
  assert.ok(decoder.fields.length <= 2 * 6, `${decoder.fields.length} texts`);
  assert.deepEqual(decode(decoder, Uint8Array.of(0xbe)), ["x", value]);
  assert.equal(decoder.isTooLarge, false);
});

test("a long value is not taken for the one before, wherever they differ", () => {
  const decoder = new HeaderDecoder(LIST_BYTES);
  const same = "t".repeat(60);
  for (const token of [
    same,
    same,
    `u${same.slice(1)}`,
    same,
    `${same.slice(1)}u`,
    same,
    `${same}t`,
    same.slice(1),
  ])
    assert.deepEqual(decode(decoder, encodeHeaders(["token", token])), ["token", token]);
});
