// Limits how many bytes may be in flight to something that takes time to process them: a disk, a connection, or a whole
// cluster. If something takes noticeably longer than it would alone, it is waiting behind the rest, and heartbeats wait
// there too. Then the limit is lowered. Source: Brakmo and Peterson, "TCP Vegas" (1995), which detects congestion from
// delays, before anything is lost.

/**
 * The limit at the start, and the lowest there is, however slow the receiver. A few small values keep it busy, and a
 * larger one may go alone. On a fast connection, the limit is many times higher after a few round trips.
 */
const LEAST_BYTES = 256 << 10;
const CAUTIOUS = 1.125;

export class Allowance {
  readonly mostBytes: number;
  /** How many milliseconds something may wait behind the rest. */
  readonly targetDelayMs: number;
  bytes: number;
  /** How long something takes when it does not have to wait. */
  quickestMs = Number.POSITIVE_INFINITY;
  /** When `bytes` last changed. Data sent before that says nothing about whether the limit can be raised further. */
  changedAt = Number.NEGATIVE_INFINITY;
  /** Whether something had to wait since then, which means that a higher limit might help. */
  isShort = false;
  /** Whether the limit was ever lowered. From then on it grows slowly. */
  hasShrunk = false;

  constructor(mostBytes: number, targetDelayMs: number) {
    this.mostBytes = mostBytes;
    this.targetDelayMs = targetDelayMs;
    this.bytes = Math.min(LEAST_BYTES, mostBytes);
  }

  /**
   * Whether `next` more bytes may be sent while `inFlight` are in flight. Anything may be sent alone, however long it
   * is.
   */
  admits(inFlight: number, next: number): boolean {
    if (inFlight === 0 || inFlight + next <= this.bytes) return true;
    this.isShort = true;
    return false;
  }

  /** Something has arrived. It was sent at `sentAt`, when `ahead` bytes were already in flight. */
  arrived(sentAt: number, ahead: number, now: number): void {
    const ms = now - sentAt;
    if (ahead === 0 || ms < this.quickestMs) this.quickestMs = ms;
    const most = this.quickestMs + this.targetDelayMs;
    if (ms > most) {
      this.hasShrunk = true;
      this.#change(Math.min(this.bytes, (ahead * most) / ms), now);
    } else if (this.isShort && sentAt >= this.changedAt && ms < this.quickestMs + this.targetDelayMs / 2) {
      this.#change((this.hasShrunk ? CAUTIOUS : 2) * this.bytes, now);
    }
  }

  /** Lowers the limit to at most `bytes`, although nothing may have had to wait. */
  limitTo(bytes: number, now: number): void {
    this.#change(Math.min(this.bytes, bytes), now);
  }

  #change(bytes: number, now: number): void {
    this.bytes = Math.max(LEAST_BYTES, Math.min(this.mostBytes, Math.round(bytes)));
    this.changedAt = now;
    this.isShort = false;
  }

  copy(): Allowance {
    return Object.assign(new Allowance(this.mostBytes, this.targetDelayMs), this);
  }
}
