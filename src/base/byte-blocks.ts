// Allocates short byte arrays as parts of shared blocks, because a buffer of its own takes longer to allocate and to
// collect than most messages take to encode. Memory is never reused: a block is freed with the last of its parts, so
// arrays from the same blocks should live about equally long.

/** Each further block is twice as large, up to the limit, so that an idle owner uses little memory. */
const FIRST_BLOCK_BYTES = 1 << 12;

export class ByteBlocks {
  readonly #blockBytes: number;
  #block = new ArrayBuffer(0);
  #size = 0;
  private used = 0;

  /** Arrays longer than a quarter of `blockBytes` get a buffer of their own. */
  constructor(blockBytes = 1 << 16) {
    this.#blockBytes = blockBytes;
  }

  /** Returns `length` zeros. */
  allocate(length: number): Uint8Array {
    if (4 * length > this.#blockBytes) return new Uint8Array(length);
    if (this.used + length > this.#size) {
      this.#size = Math.min(this.#blockBytes, Math.max(FIRST_BLOCK_BYTES, 2 * this.#size, length));
      this.#block = new ArrayBuffer(this.#size);
      this.used = 0;
    }
    const bytes = new Uint8Array(this.#block, this.used, length);
    this.used += length;
    return bytes;
  }

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.allocate(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
