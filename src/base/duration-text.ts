// Formats a duration for people.

const UNITS = [
  { name: "days", ms: 86_400_000 },
  { name: "h", ms: 3_600_000 },
  { name: "min", ms: 60_000 },
  { name: "s", ms: 1000 },
];

/** In the largest unit of which it has at least two, such as `90 s` or `3 min`. */
export function durationText(ms: number): string {
  const unit = UNITS.find((each) => ms >= 2 * each.ms) ?? { name: "ms", ms: 1 };
  return `${Math.round(ms / unit.ms)} ${unit.name}`;
}
