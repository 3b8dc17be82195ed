// When leases end, by the clock of one leader. Leases are looked at in intervals, so renewing one is a single write.
import type { Lease } from "../state/lease.js";

/** A lease may end this much later than it should, but never earlier. */
export const INTERVAL_MS = 250;
/** Leases that have ended some other way are forgotten once there are this many of them, and most are of that kind. */
const LEAST_GONE = 1_000;

export class LeaseDeadlines {
  #endsAt = new Map<Lease, number>();
  /** The leases to look at after an interval, by its number. Each lease is in one of them. */
  #intervals = new Map<number, Lease[]>();
  /** The interval that `takeEnded` looks at, and how many of its leases have been looked at. */
  #next: number;
  #seen = 0;

  constructor(now: number) {
    this.#next = Math.floor(now / INTERVAL_MS);
  }

  /** Undefined: not known yet. */
  get(lease: Lease): number | undefined {
    return this.#endsAt.get(lease);
  }

  /** A deadline never moves closer. */
  extend(lease: Lease, endsAt: number): void {
    const before = this.#endsAt.get(lease);
    if (before === undefined) this.#file(lease, endsAt);
    if (before === undefined || before < endsAt) this.#endsAt.set(lease, endsAt);
  }

  #file(lease: Lease, endsAt: number): void {
    const interval = Math.max(this.#next, Math.ceil(endsAt / INTERVAL_MS));
    const leases = this.#intervals.get(interval);
    if (leases === undefined) this.#intervals.set(interval, [lease]);
    else leases.push(lease);
  }

  /** Returns a lease that has ended, and forgets it; null: there is none left. */
  takeEnded(now: number): Lease | null {
    for (; this.#next * INTERVAL_MS <= now; this.#next += 1) {
      const leases = this.#intervals.get(this.#next) ?? [];
      while (this.#seen < leases.length) {
        const lease = leases[this.#seen]!;
        this.#seen += 1;
        const endsAt = this.#endsAt.get(lease)!;
        if (endsAt <= now) {
          this.#endsAt.delete(lease);
          return lease;
        }
        this.#file(lease, endsAt);
      }
      this.#intervals.delete(this.#next);
      this.#seen = 0;
    }
    return null;
  }

  /** Forgets leases that no longer exist, when they are many; `size` is the number of those that do. */
  tidy(size: number, exists: (lease: Lease) => boolean): void {
    if (this.#endsAt.size < 2 * size + LEAST_GONE) return;
    const all = this.#endsAt;
    this.#endsAt = new Map();
    this.#intervals = new Map();
    this.#seen = 0;
    for (const [lease, endsAt] of all) if (exists(lease)) this.extend(lease, endsAt);
  }
}
