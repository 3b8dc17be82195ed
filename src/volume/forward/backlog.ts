// Bounds the memory that all forwarded connections together take for data on its way (M16).

export interface BacklogLimits {
  /** A stream stops reading when it holds more. */
  readonly streamBytes: number;
  /** While all together hold more, each stream reads on only when it holds nothing. */
  readonly sharedBytes: number;
  /** Above this, those that have been stuck for longest are reset, so that they cannot stop all the others. */
  readonly maxBytes: number;
}

/** A read takes up to 64 KiB, so about 2,000 streams can be stuck at once, each behind full buffers of the kernel. */
export const BACKLOG_LIMITS: BacklogLimits = {
  streamBytes: 256 << 10,
  sharedBytes: 16 << 20,
  maxBytes: 128 << 20,
};

/** One direction of a connection. */
export interface Holder {
  reset(): void;
}

export class Backlog {
  readonly #limits: BacklogLimits;
  readonly #onReset: () => void;
  /** The bytes of each. The one that has gone longest without passing any on comes first. */
  readonly #held = new Map<Holder, number>();
  totalBytes = 0;

  constructor(limits: BacklogLimits, onReset: () => void) {
    this.#limits = limits;
    this.#onReset = onReset;
  }

  bytesOf(holder: Holder): number {
    return this.#held.get(holder) ?? 0;
  }

  mayRead(holder: Holder): boolean {
    const { streamBytes, sharedBytes } = this.#limits;
    return this.bytesOf(holder) <= (this.totalBytes > sharedBytes ? 0 : streamBytes);
  }

  add(holder: Holder, bytes: number): void {
    this.#held.set(holder, this.bytesOf(holder) + bytes);
    this.totalBytes += bytes;
    for (const oldest of this.#held.keys()) {
      if (this.totalBytes <= this.#limits.maxBytes) return;
      this.remove(oldest);
      oldest.reset();
      this.#onReset();
    }
  }

  /** Removes at most what it holds, and by default all of that. */
  remove(holder: Holder, bytes = Number.POSITIVE_INFINITY): void {
    const before = this.bytesOf(holder);
    const after = Math.max(0, before - bytes);
    this.totalBytes -= before - after;
    this.#held.delete(holder);
    if (after > 0) this.#held.set(holder, after);
  }
}
