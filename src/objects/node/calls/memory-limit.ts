// Limits the memory for the calls that wait on a node. With shards, the tables of all of them share one limit.
import { assert } from "../../../base/assert.js";
import { Overloaded } from "../../../library/for-products/errors.js";

export class MemoryLimit {
  readonly #mostBytes: number;
  readonly #onIdle: () => void;
  /** The open calls take this much. It exceeds the limit only for a single large call. */
  #bytes = 0;

  constructor(mostBytes: number, onIdle: () => void = () => {}) {
    this.#mostBytes = mostBytes;
    this.#onIdle = onIdle;
  }

  get isIdle(): boolean {
    return this.#bytes === 0;
  }

  /** Throws `Overloaded`, but never for 0 bytes. */
  take(bytes: number): void {
    if (bytes > 0 && this.#bytes > 0 && this.#bytes + bytes > this.#mostBytes)
      throw new Overloaded("too many commands and queries are waiting on this node: try again later");
    this.#bytes += bytes;
  }

  release(bytes: number): void {
    assert(bytes <= this.#bytes, "only memory that was taken is released");
    this.#bytes -= bytes;
    if (this.#bytes === 0) this.#onIdle();
  }
}
