// Counts calls and adds up their durations. Two readings give the rate and the mean latency between them.

export interface CallTotals {
  readonly count: number;
  readonly totalMs: number;
}

export class CallTimes implements CallTotals {
  count = 0;
  totalMs = 0;

  add(ms: number): void {
    this.count += 1;
    this.totalMs += ms;
  }
}
