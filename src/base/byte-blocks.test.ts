// Byte arrays that share blocks of memory.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../test/support/seeded.js";
import { ByteBlocks } from "./byte-blocks.js";

test("arrays of any length start as zeros and never overlap", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(20_000), { maxLength: 40, size: "max" }), (lengths) => {
      const blocks = new ByteBlocks();
      const all = lengths.map((length, i) => {
        const bytes = blocks.allocate(length);
        assert.deepEqual(bytes, new Uint8Array(length));
        return bytes.fill(i + 1);
      });
      assert.deepEqual(
        all,
        lengths.map((length, i) => new Uint8Array(length).fill(i + 1)),
      );
    }),
  );
});

test("short arrays share a block, and a long one has its own buffer", () => {
  const blocks = new ByteBlocks(4096);
  const first = blocks.allocate(1024);
  assert.equal(blocks.allocate(1025).buffer.byteLength, 1025);
  assert.equal(blocks.copy(Uint8Array.of(1)).buffer, first.buffer);
});
