// What a load generator reports about its calls.

export interface Load {
  readonly calls: number;
  readonly perSecond: number;
  /** Latency in milliseconds. */
  readonly p50: number;
  readonly p99: number;
}

/** `times` has the duration of each call in milliseconds. */
export function loadOf(times: Float64Array, seconds: number): Load {
  times.sort();
  const at = (share: number): number => times[Math.floor(times.length * share)] ?? Number.NaN;
  return { calls: times.length, perSecond: times.length / seconds, p50: at(0.5), p99: at(0.99) };
}
