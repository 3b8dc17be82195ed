// The mean, for times whose rare long waits must count.

export function mean(sample: readonly number[]): number {
  return sample.reduce((sum, each) => sum + each) / sample.length;
}
