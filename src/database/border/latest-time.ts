// The latest time of day that a commit or a statement has had here. SQL's 'now' is never earlier, although the clocks
// of the replicas may differ by seconds. It is not a part of the replicated state, and both threads move it on.

/** No skew explains a longer step back, so the clocks have been corrected, and waiting for them could take years. */
const LONGEST_STANDSTILL_MS = 60_000;

export class LatestTime {
  /** One number in shared memory. */
  readonly shared: BigInt64Array;

  constructor(shared: BigInt64Array = new BigInt64Array(new SharedArrayBuffer(8))) {
    this.shared = shared;
  }

  /** In milliseconds since 1970. */
  get value(): number {
    return Number(Atomics.load(this.shared, 0));
  }

  /** For the time of another replica. */
  note(time: number): void {
    for (let seen = this.value; seen < time; seen = this.value) this.#replace(seen, time);
  }

  /** The time for a statement that begins when the cluster's clock shows `now`. */
  at(now: number): number {
    const seen = this.value;
    if (seen > now + LONGEST_STANDSTILL_MS) this.#replace(seen, Math.max(0, Math.floor(now)));
    this.note(Math.floor(now));
    return this.value;
  }

  /** It has no effect if the other thread has come first. */
  #replace(seen: number, time: number): void {
    Atomics.compareExchange(this.shared, 0, BigInt(seen), BigInt(Math.ceil(time)));
  }
}
