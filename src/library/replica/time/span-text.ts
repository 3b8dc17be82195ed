// Says how far two clocks are apart, in the unit that a person would choose.

const UNITS = [
  { name: "days", ms: 86_400_000 },
  { name: "hours", ms: 3_600_000 },
  { name: "minutes", ms: 60_000 },
];
const SECONDS = { name: "seconds", ms: 1000 };

/** For spans of at least two seconds, in either direction. */
export function spanText(ms: number): string {
  const length = Math.abs(ms);
  const unit = UNITS.find((each) => length >= 2 * each.ms) ?? SECONDS;
  return `${Math.round(length / unit.ms)} ${unit.name}`;
}
