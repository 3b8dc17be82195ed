// How large a batch may grow (M10). The checks of the lease wait behind a commit on the same link, so the limit follows
// the rate that recent commits have shown. On a fast link, near or far, a few commits lift it to the maximum.
import type { Batch } from "../store/batch.js";

/** A full batch is to take about this long. It is a tenth of the usual lease, and longer than most round trips. */
const COMMIT_MS = 500;
/** The share of the maximum with which batches begin, and below which they do not shrink. */
const MIN_SHARE = 1 / 32;
/** A traffic shaper lets a short burst through at full speed, so a small commit says little about a large one. */
const MAX_GROWTH = 2;
/** A measurement holds for so long. Afterwards a server may be gone, and commits may need a thinner link. */
export const FORGET_MS = 10_000;

export class BatchLimit {
  readonly #maxBytes: number;
  readonly #stepBytes: number;
  #measuredBytes = 0;
  #measuredAt = Number.NEGATIVE_INFINITY;

  /** `stepBytes` is the size of the steps in which a large write is made. */
  constructor(maxBytes: number, stepBytes: number) {
    this.#maxBytes = maxBytes;
    this.#stepBytes = stepBytes;
  }

  bytesAt(now: number): number {
    const bytes = now < this.#measuredAt + FORGET_MS ? this.#measuredBytes : 0;
    return Math.max(MIN_SHARE * this.#maxBytes, bytes);
  }

  noteCommit({ bytes, cutBytes }: Pick<Batch, "bytes" | "cutBytes">, sentAt: number, now: number): void {
    const ms = Math.max(1, now - sentAt);
    // Deleted chunks do not travel, so they say nothing about the link.
    const sentBytes = bytes - cutBytes;
    const grownBytes = this.#inWholeSteps(MAX_GROWTH * sentBytes);
    const measuredBytes = Math.min(this.#maxBytes, grownBytes, (sentBytes * COMMIT_MS) / ms);
    // A small commit is mostly a round trip, so only a slow one shows that the limit is too high.
    if (ms <= COMMIT_MS && measuredBytes < this.bytesAt(now)) return;
    this.#measuredBytes = measuredBytes;
    this.#measuredAt = now;
  }

  /** A batch with any room left takes a whole further step, so a limit just above two steps would admit three. */
  #inWholeSteps(bytes: number): number {
    return bytes < this.#stepBytes ? bytes : Math.round(bytes / this.#stepBytes) * this.#stepBytes;
  }
}
