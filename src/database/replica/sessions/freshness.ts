// For the option `maxAgeMs`: whether this replica's state is known to be so fresh that it may be read without asking.

import { isBusy } from "../../../library/for-products/errors.js";
import { pause, waitUntil } from "../../../library/for-products/replicas.js";
import type { SomeReplica } from "../../../sql/writers/some-replica.js";
import type { Pages } from "../pages/pages.js";

/** However short the age is, an idle replica asks no more often. */
const LEAST_PAUSE_MS = 10;

export class Freshness {
  readonly #replica: SomeReplica;
  readonly #pages: Pages;
  readonly #maxAgeMs: number;
  /** The state has all that was committed before this time, unless it has been replaced since `#version`. */
  #asOf = Number.NEGATIVE_INFINITY;
  /** The state had this version when this replica last caught up. */
  #version = 0;

  /** With an age of 0, it is never fresh. With an infinite one, it catches up only once. */
  constructor(replica: SomeReplica, pages: Pages, maxAgeMs: number) {
    this.#replica = replica;
    this.#pages = pages;
    this.#maxAgeMs = maxAgeMs;
  }

  /** The time until which the state is fresh. */
  get until(): number {
    return this.hasReached(this.#version) ? this.#asOf + this.#maxAgeMs : Number.NEGATIVE_INFINITY;
  }

  /** For a version that this replica has had. The copy of another replica's state may be older than that. */
  hasReached(version: number): boolean {
    return version > 0 && this.#replica.isReadable && this.#pages.firstVersion <= version;
  }

  /** Lets the replica catch up, and notes how fresh that makes its state. Do not call this on a witness. */
  catchUp(): Promise<void> {
    if (this.#maxAgeMs === 0) return this.#replica.catchUp();
    const begunAt = this.#replica.clock.now();
    return this.#replica.catchUp().then(() => {
      this.#version = this.#pages.current.version;
      this.#asOf = Math.max(this.#asOf, begunAt);
    });
  }

  /** Runs until the replica stops. */
  async keepUp(isWitness: () => boolean): Promise<void> {
    const replica = this.#replica;
    const untilDue = (): number => this.#asOf + this.#maxAgeMs / 2 - replica.clock.now();
    while (this.#maxAgeMs > 0 && Number.isFinite(this.#maxAgeMs)) {
      await waitUntil(replica, () => replica.isReadable);
      if (!replica.isOpen || isWitness()) return;
      try {
        if (untilDue() <= 0) await this.catchUp();
        replica.waiters.wake();
      } catch (error) {
        // The state gets too old, and the next reader is told why.
        if (replica.isOpen && !isBusy(error)) throw error;
      }
      await pause(replica, Math.max(LEAST_PAUSE_MS, untilDue()));
    }
  }
}
