// Records how long the log's writes take, so that the replica can tell a slow disk.

export interface TimedWrite {
  readonly beganAt: number;
  /** How many syncs it takes, one after the other. It grows as the write goes on. */
  syncs: number;
  /** The length of its batch; 0 if it has none. */
  bytes: number;
  /** Infinity while it is in progress. */
  endedAt: number;
}

export class WritePace {
  /** The write in progress; null if there is none. */
  current: TimedWrite | null = null;
  /** The last write that has ended; null if none has. */
  last: TimedWrite | null = null;

  begin(now: number): void {
    this.current = { beganAt: now, syncs: 0, bytes: 0, endedAt: Number.POSITIVE_INFINITY };
  }

  /** The write in progress goes on with so many syncs and bytes. */
  add(syncs: number, bytes: number): void {
    this.current!.syncs += syncs;
    this.current!.bytes += bytes;
  }

  end(now: number): void {
    this.current!.endedAt = now;
    this.last = this.current;
    this.current = null;
  }
}
