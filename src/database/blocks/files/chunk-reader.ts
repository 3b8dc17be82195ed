// Reads a stream in portions of the reader's choice. The stream may reuse the memory of a chunk for the next one.
import { concatBytes } from "../../../base/bytes.js";

export class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array(0);

  private constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Ends the stream after `use`. */
  static async over<T>(
    chunks: AsyncIterable<Uint8Array>,
    use: (reader: ChunkReader) => Promise<T>,
  ): Promise<T> {
    const reader = new ChunkReader(chunks);
    try {
      return await use(reader);
    } finally {
      await reader.#chunks.return?.();
    }
  }

  /** The next `length` bytes, or fewer at the end. */
  async *stream(length = Number.POSITIVE_INFINITY): AsyncGenerator<Uint8Array> {
    for (let left = length; left > 0;) {
      if (this.#rest.length === 0) {
        const next = await this.#chunks.next();
        if (next.done === true) return;
        this.#rest = next.value;
      }
      const part = this.#rest.subarray(0, left);
      this.#rest = this.#rest.subarray(part.length);
      left -= part.length;
      yield part;
    }
  }

  /** Like `stream`, in one array of their own. */
  async take(length: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    for await (const part of this.stream(length)) parts.push(new Uint8Array(part));
    return concatBytes(parts);
  }

  /** Whether the next bytes are the ASCII `text`. They are not consumed. */
  async startsWith(text: string): Promise<boolean> {
    const bytes = await this.take(text.length);
    this.#rest = concatBytes([bytes, this.#rest]);
    return String.fromCharCode(...bytes) === text;
  }
}
