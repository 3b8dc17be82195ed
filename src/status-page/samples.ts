// Turns two overviews in a row into one point of each plot.
import type { Overview } from "../library/admin/facts.js";

export interface Reading {
  readonly at: number;
  readonly overview: Overview;
}

/** A value is null where the plot has a gap. */
export interface Sample {
  readonly at: number;
  readonly writesPerSecond: number | null;
  readonly latencyMs: number | null;
  readonly lagMs: number | null;
}

export function gapAt(at: number): Sample {
  return { at, writesPerSecond: null, latencyMs: null, lagMs: null };
}

export function sampleBetween(before: Reading, { at, overview }: Reading): Sample {
  let count = 0;
  let totalMs = 0;
  for (const { id, report } of overview.members) {
    const earlier = before.overview.members.find((member) => member.id === id)?.report?.writes;
    // A member that has restarted counts from zero again.
    if (report === null || earlier === undefined || report.writes.count < earlier.count) continue;
    count += report.writes.count - earlier.count;
    totalMs += Math.max(0, report.writes.totalMs - earlier.totalMs);
  }
  const lags = overview.members.flatMap(({ report }) => report?.lagMs ?? []);
  return {
    at,
    writesPerSecond: (1000 * count) / (at - before.at),
    latencyMs: count === 0 ? null : totalMs / count,
    lagMs: lags.length === 0 ? null : Math.max(...lags),
  };
}
