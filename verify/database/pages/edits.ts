// Random use of a file, beside a plain array that says what it must contain.
import assert from "node:assert/strict";
import { BLOCK_BYTES } from "../../../src/database/blocks/blocks.js";
import type { ByteFile } from "../../../src/database/blocks/files/scratch-file.js";
import type { Dice } from "../../dice.js";

const MOST_BYTES = 30 * BLOCK_BYTES;

export function assertSame(actual: Uint8Array, expected: Uint8Array, message: string): void {
  assert.ok(Buffer.compare(actual, expected) === 0, message);
}

function resized(bytes: Uint8Array, size: number): Uint8Array {
  const result = new Uint8Array(size);
  result.set(bytes.subarray(0, size));
  return result;
}

/** Changes `file`, which contains `before`, and returns what it contains then. */
export function editAtRandom(dice: Dice, file: ByteFile, before: Uint8Array): Uint8Array {
  let model = before;
  const somewhere = (): number => {
    const at = dice.below(Math.min(model.length + 3 * BLOCK_BYTES, MOST_BYTES));
    return at - (at % dice.pick([1, 512, BLOCK_BYTES]));
  };
  for (let left = dice.pick([1, 1, 2, 4, 10]); left > 0; left -= 1) {
    const at = somewhere();
    if (dice.chance(0.08)) {
      file.truncate(at);
      model = resized(model, at);
    } else {
      const bytes = new Uint8Array(dice.pick([1, 9, 100, 512, BLOCK_BYTES, 3 * BLOCK_BYTES]));
      const stride = dice.pick([3, 17, 21, 500]);
      for (let i = 0; i < bytes.length; i += stride) bytes[i] = dice.below(256);
      file.write(at, bytes);
      model = resized(model, Math.max(model.length, at + bytes.length));
      model.set(bytes, at);
    }
    const from = somewhere();
    const read = new Uint8Array(dice.below(2 * BLOCK_BYTES)).fill(1);
    const expected = model.subarray(from, from + read.length);
    assert.deepEqual(
      [file.size, file.read(from, read)],
      [model.length, expected.length],
      "readsOwnWrites: a length",
    );
    assertSame(read, resized(expected, read.length), "readsOwnWrites: the bytes");
  }
  return model;
}
