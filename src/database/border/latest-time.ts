// The latest time of day that a commit or a statement has had here. SQL's 'now' is never earlier, although the clocks
// of the replicas may differ by seconds. It is not a part of the replicated state.

/** No skew explains a longer step back, so the clocks have been corrected, and waiting for them could take years. */
const LONGEST_STANDSTILL_MS = 60_000;

export class LatestTime {
  /** In milliseconds since 1970. */
  value = 0;

  /** For the time of another replica. */
  note(time: number): void {
    this.value = Math.max(this.value, time);
  }

  /** The time for a statement that begins when the cluster's clock shows `now`. */
  at(now: number): number {
    if (this.value > now + LONGEST_STANDSTILL_MS) this.value = 0;
    this.note(Math.floor(now));
    return this.value;
  }
}
