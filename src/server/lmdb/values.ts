// Copies values out of lmdb's only buffer, many into one block, because a separate buffer for each would take longer
// than reading it, and ten times longer to collect. Callers that look at each value only once get lmdb's buffer itself.
import { assert } from "../../base/assert.js";
import { ByteBlocks } from "../../base/byte-blocks.js";

/** For lmdb's option `encoder`. Decoded values stay valid. */
export class ValueCopies {
  /** lmdb may pass its own buffer, because it is copied. */
  readonly needsStableBuffer = false;
  readonly #blocks: ByteBlocks;
  #isLending = false;

  constructor() {
    this.#blocks = new ByteBlocks();
    // lmdb calls this as a function.
    this.decode = this.decode.bind(this);
  }

  encode(value: Uint8Array): Uint8Array {
    return value;
  }

  copy(bytes: Uint8Array): Uint8Array {
    return this.#blocks.copy(bytes);
  }

  /** During `read`, each value is valid only until the next one. */
  lend<T>(read: () => T): T {
    assert(!this.#isLending, "lent values are gone when lmdb reads something else");
    this.#isLending = true;
    try {
      return read();
    } finally {
      this.#isLending = false;
    }
  }

  /**
   * Copies the first `length` bytes. lmdb may have changed the length of `bytes`, so methods that use it would copy too
   * much.
   */
  decode(bytes: Uint8Array, length = bytes.length): Uint8Array {
    const value = new Uint8Array(bytes.buffer, bytes.byteOffset, length);
    return this.#isLending ? value : this.copy(value);
  }
}
