// How long the log's writes take, for whoever has to judge its disk.

export class WritePace {
  /** When the write in progress has begun; Infinity if there is none. */
  busySince = Number.POSITIVE_INFINITY;
  /** How long the last write took for each of its syncs, in milliseconds. */
  lastSyncMs = 0;
  /** The length of its batch. */
  lastBytes = 0;
  /** The number of syncs in the write in progress. */
  #syncs = 0;

  begin(now: number): void {
    this.busySince = now;
    this.#syncs = 0;
  }

  /** The write in progress includes so many further syncs, one after the other. */
  countSyncs(syncs: number): void {
    this.#syncs += syncs;
  }

  end(bytes: number, now: number): void {
    this.lastSyncMs = (now - this.busySince) / Math.max(1, this.#syncs);
    this.lastBytes = bytes;
    this.busySince = Number.POSITIVE_INFINITY;
  }
}
