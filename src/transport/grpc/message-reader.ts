// Splits the bytes of a stream into gRPC messages. A message consists of a flag that says whether it is compressed, its
// length in four bytes, and its content. Several messages may arrive at once, or one in pieces.
import { GrpcCode, GrpcError } from "./codes.js";

export const PREFIX_BYTES = 5;
const NO_BYTES = new Uint8Array(0);
const MIN_BYTES = 256;

/** How large messages may be, and how to unpack them. */
export interface MessageRules {
  readonly maxMessageBytes: number;
  /** Decompresses a message. Throws `GrpcError` if it is damaged, or would be larger than `maxBytes`. */
  unpack(encoding: string, bytes: Uint8Array, maxBytes: number): Uint8Array;
}

/** The length of the message whose prefix is at `at`. */
export function messageLength(bytes: Uint8Array, at: number): number {
  return bytes[at + 1]! * 2 ** 24 + ((bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!);
}

export class MessageReader {
  readonly #rules: MessageRules;
  #buffer: Uint8Array;
  #from = 0;
  #to = 0;

  constructor(rules: MessageRules) {
    this.#rules = rules;
    this.#buffer = NO_BYTES;
  }

  /** Number of bytes that have not been read as messages yet. */
  get length(): number {
    return this.#to - this.#from;
  }

  push(bytes: Uint8Array, from: number, to: number): void {
    const more = to - from;
    if (this.#to + more > this.#buffer.length) this.#grow(more);
    this.#buffer.set(bytes.subarray(from, to), this.#to);
    this.#to += more;
  }

  /**
   * Allocates memory as bytes arrive, not as soon as their number is announced. Messages that have been returned are
   * views of the old buffer, which is therefore never written to again.
   */
  #grow(more: number): void {
    const { length } = this;
    const buffer = new Uint8Array(Math.max(MIN_BYTES, length + more, 2 * length));
    buffer.set(this.#buffer.subarray(this.#from, this.#to));
    this.#buffer = buffer;
    this.#from = 0;
    this.#to = length;
  }

  /** Throws `GrpcError` as soon as the next message is known to be too large. */
  checkNext(): void {
    if (this.length < PREFIX_BYTES) return;
    const length = messageLength(this.#buffer, this.#from);
    const { maxMessageBytes } = this.#rules;
    if (length <= maxMessageBytes) return;
    const text = `Received message larger than max (${length} vs ${maxMessageBytes})`;
    throw new GrpcError(GrpcCode.resourceExhausted, text);
  }

  /** Whether there are bytes after the first message. */
  get hasMore(): boolean {
    return this.length > PREFIX_BYTES && this.length > PREFIX_BYTES + messageLength(this.#buffer, this.#from);
  }

  /** Returns null if no message is complete. Throws `GrpcError` for a message that cannot be accepted. */
  next(encoding: string): Uint8Array | null {
    this.checkNext();
    const { length } = this;
    if (length < PREFIX_BYTES) return null;
    const end = PREFIX_BYTES + messageLength(this.#buffer, this.#from);
    if (length < end) return null;
    const isCompressed = this.#buffer[this.#from] !== 0;
    const message = this.#buffer.subarray(this.#from + PREFIX_BYTES, this.#from + end);
    this.#from += end;
    if (this.#from === this.#to) {
      this.#buffer = NO_BYTES;
      this.#from = this.#to = 0;
    }
    return isCompressed ? this.#rules.unpack(encoding, message, this.#rules.maxMessageBytes) : message;
  }
}
