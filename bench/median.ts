// The median, which is how most results here are reported.

export function median(sample: readonly number[]): number {
  const sorted = [...sample].sort((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

/**
 * The round with the median ratio, or the lower of two. Whatever slows the machine down for a while slows both systems
 * of a round down, and a table that shows one round has ratios that agree with its figures.
 */
export function medianRound<Round>(rounds: readonly Round[], ratioOf: (round: Round) => number): Round {
  const sorted = [...rounds].sort((a, b) => ratioOf(a) - ratioOf(b));
  return sorted[Math.floor((sorted.length - 1) / 2)]!;
}
