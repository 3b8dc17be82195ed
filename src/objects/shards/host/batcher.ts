// Lets the calls of a busy shard wait for its last batch. Each shard has its own log, so without this, many shards
// would spend their time on syncs for a few commands each.

/** A batch of this size is worth a sync of its own. */
const FULL_BATCH = 64;

export class Batcher {
  #inFlight = 0;
  readonly #waiting: (() => void)[] = [];

  /** `isBusy`: saving work matters more than a round trip. */
  async run<T>(propose: () => Promise<T>, isBusy: boolean): Promise<T> {
    // Calls keep their order.
    if (this.#waiting.length > 0 || (isBusy && this.#inFlight > 0)) {
      await new Promise<void>((resume) => this.#waiting.push(resume) < FULL_BATCH || this.#release());
    } else {
      // The others of this turn join the same batch.
      await undefined;
      this.#inFlight += 1;
    }
    try {
      return await propose();
    } finally {
      if (--this.#inFlight === 0) this.#release();
    }
  }

  #release(): void {
    this.#inFlight += this.#waiting.length;
    for (const resume of this.#waiting.splice(0)) resume();
  }
}
