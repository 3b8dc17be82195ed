// Encodes a range while it is being read, so that a long answer is never encoded all at once. Only the encoded bytes
// are kept, which take a fraction of the memory that the records would.
import { encodeMessage } from "../../../transport/proto/encode.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import { RangeResponse } from "../../../transport/proto/gen/rpc.js";
import { type RangeRead, RECORD_COST } from "./range.js";
import type { Budget } from "./read-scheduler.js";

/** Cost of encoding a record, in the unit of `Budget`. */
const ENCODING_COST = 10;
const UNFINISHED = { more: false, count: 0 };

export class EncodedRange {
  readonly #read: RangeRead;
  #isRead = false;
  /** Records still to be encoded, from `#next` on. There are many only if they had to be sorted first. */
  #kvs: readonly KeyValue[] = [];
  #next = 0;
  /** An encoded `RangeResponse` without its header, which must be sent first. */
  readonly parts: Uint8Array[] = [];

  constructor(read: RangeRead) {
    this.#read = read;
  }

  get revision(): number {
    return this.#read.revision;
  }

  /** Like `RangeRead.step`. */
  step(budget: Budget): boolean {
    const most = Math.ceil(budget.left / RECORD_COST);
    if (!this.#isRead) {
      this.#isRead = this.#read.step(budget);
      this.#kvs = this.#read.takeKvs();
      this.#next = 0;
    }
    const kvs = this.#kvs.slice(this.#next, this.#next + most);
    this.#next += kvs.length;
    budget.left -= kvs.length * ENCODING_COST;
    const isDone = this.#isRead && this.#next === this.#kvs.length;
    const { more, count } = isDone ? this.#read.finish() : UNFINISHED;
    this.parts.push(encodeMessage(RangeResponse, { header: undefined, kvs, more, count }));
    return isDone;
  }
}
