// Sizes with which a file of a few blocks already spills, travels in pieces and pauses execution.
import { BLOCK_BYTES } from "../../src/database/blocks/blocks.js";
import type { PageSizes } from "../../src/database/blocks/sizes.js";
import type { Dice } from "../dice.js";

export function tinySizes(dice: Dice): PageSizes {
  const saveBytes = dice.pick([2, 8, 32]) * BLOCK_BYTES;
  return {
    memoryBytes: dice.pick([0, 2, 8]) * BLOCK_BYTES,
    pieceBytes: dice.pick([1000, 6000, 20_000]),
    pieceBlocks: dice.pick([2, 4, 8]),
    saveBytes,
    saveMs: dice.pick([2, 30, 300]),
    mostUnsavedBytes: dice.pick([1, 2, 8]) * saveBytes,
    stepBlocks: dice.pick([1, 3, 16]),
    syncBytes: dice.pick([4, 64]) * BLOCK_BYTES,
    sharedBlocks: dice.pick([1, 4, 64]),
    spareBytes: 8 * BLOCK_BYTES,
    abandonedMs: 2000,
  };
}
