// The checksum of every saved block, in memory as in its file. The table changes in whole *sheets* of one block each,
// which go through the journal: a torn sector would otherwise lose the checksums of blocks that have not changed.
import { assert } from "../../../../base/assert.js";
import { setU32, u32At } from "../../../../base/bytes.js";
import { BLOCK_BYTES, ZERO_BLOCK } from "../../../blocks/blocks.js";
import { termOf } from "./summary.js";

const SUM_BYTES = 4;
const SUMS_IN_SHEET = BLOCK_BYTES / SUM_BYTES;

export function sheetOf(block: number): number {
  return Math.floor(block / SUMS_IN_SHEET);
}

export function sheetCount(blocks: number): number {
  return Math.ceil(blocks / SUMS_IN_SHEET);
}

export class SumTable {
  readonly sheets = new Map<number, Uint8Array>();

  sheet(number: number): Uint8Array {
    const sheet = this.sheets.get(number);
    assert(sheet !== undefined, "the table has the sheet");
    return sheet;
  }

  get(block: number): number {
    return u32At(this.sheet(sheetOf(block)), (block % SUMS_IN_SHEET) * SUM_BYTES);
  }

  /** A sheet that this table lacks begins as a copy of the one in `base`. */
  set(block: number, sum: number, base?: SumTable): void {
    const number = sheetOf(block);
    if (!this.sheets.has(number)) this.sheets.set(number, (base?.sheets.get(number) ?? ZERO_BLOCK).slice());
    setU32(this.sheet(number), (block % SUMS_IN_SHEET) * SUM_BYTES, sum);
  }

  /** The combined checksum of the first `blocks` blocks; see `Tally.total`. */
  total(blocks: number): number {
    let total = 0;
    for (let block = 0; block < blocks; block += 1) total = (total + termOf(block, this.get(block))) >>> 0;
    return total;
  }
}
