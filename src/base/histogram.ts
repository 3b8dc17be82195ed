// Counts measured values by size. This costs as little as an addition, so everything can be measured.

/**
 * `counts[i]` is the number of values up to `bounds[i]` and above the previous bound. The last count has no upper
 * bound.
 */
export interface Distribution {
  readonly bounds: readonly number[];
  readonly counts: readonly number[];
  readonly sum: number;
}

export class Histogram implements Distribution {
  readonly bounds: readonly number[];
  readonly counts: number[];
  sum = 0;

  /** `bounds` must be ascending. */
  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = new Array<number>(bounds.length + 1).fill(0);
  }

  observe(value: number): void {
    let at = 0;
    while (at < this.bounds.length && value > this.bounds[at]!) at += 1;
    this.counts[at]! += 1;
    this.sum += value;
  }

  /** A snapshot of the counts, which does not change later. */
  copy(): Distribution {
    return { bounds: [...this.bounds], counts: [...this.counts], sum: this.sum };
  }
}

/** `count` bounds, starting with `first`, each twice the previous one. */
export function doublingBounds(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => first * 2 ** i);
}
