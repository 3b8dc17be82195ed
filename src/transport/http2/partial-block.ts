// A header block that arrives in several frames. No other frame may come between them (RFC 9113, section 6.10).
import { concatBytes } from "../../base/bytes.js";
import { ConnectionFault, ErrorCode } from "./codes.js";

const NO_BYTES = new Uint8Array(0);

export class PartialBlock {
  readonly #maxBytes: number;
  #bytes: Uint8Array;
  /** The stream that the block belongs to; 0 if no block has begun. */
  id = 0;
  /** Nothing follows the block on its stream. */
  isLast = false;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.#bytes = NO_BYTES;
  }

  begin(id: number, isLast: boolean, bytes: Uint8Array): void {
    this.id = id;
    this.isLast = isLast;
    this.#bytes = bytes;
  }

  add(bytes: Uint8Array): void {
    if (this.id === 0)
      throw new ConnectionFault(ErrorCode.protocolError, "there is no header block to continue");
    if (this.#bytes.length + bytes.length > this.#maxBytes) {
      throw new ConnectionFault(ErrorCode.enhanceYourCalm, "a header block is too large");
    }
    this.#bytes = concatBytes([this.#bytes, bytes]);
  }

  /** Returns the complete block. */
  end(): Uint8Array {
    const bytes = this.#bytes;
    this.#bytes = NO_BYTES;
    this.id = 0;
    return bytes;
  }
}
