// Chooses which digests to compare while there is one after every slot. They travel with heartbeats, so under load the
// replicas must choose the same slots: multiples of a power of two. The last one before a pause is always compared.
import type { NotedDigest } from "./meta.js";

/** About the time between two heartbeats. */
const PAUSE_MS = 100;

export class DigestPace {
  #stride = 1;
  #chosenAt = Number.NEGATIVE_INFINITY;
  /** The newest digest, unless it was chosen. */
  #held: { readonly digest: NotedDigest; readonly at: number } | null = null;

  /** Whether to compare it now. */
  chooses(digest: NotedDigest, now: number): boolean {
    this.#held = digest.slot % this.#stride === 0 ? null : { digest, at: now };
    if (this.#held !== null) return false;
    if (now - this.#chosenAt < PAUSE_MS / 2) this.#stride *= 2;
    else if (now - this.#chosenAt > 2 * PAUSE_MS && this.#stride > 1) this.#stride /= 2;
    this.#chosenAt = now;
    return true;
  }

  /** The digest that was held back, once no other has followed it for a while. */
  takeLast(now: () => number): NotedDigest | null {
    const held = this.#held;
    if (held === null || now() - held.at < PAUSE_MS) return null;
    [this.#held, this.#stride] = [null, 1];
    return held.digest;
  }
}
