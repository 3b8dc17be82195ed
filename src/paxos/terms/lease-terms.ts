// The settings of a leader lease, and how long each side counts by its own clock (R2).

export interface LeaseTerms {
  /** The length of a lease, in true milliseconds. */
  readonly ms: number;
  /** By how much any clock may run too fast or too slowly: 0.1 is 10 %. */
  readonly drift: number;
}

/** How long the leader relies on a grant. Even on the slowest clock, that is at most `ms`. */
export function reliedMs({ ms, drift }: LeaseTerms): number {
  return ms * (1 - drift);
}

/** How long an acceptor keeps to its grant. Even on the fastest clock, that is at least `ms`. */
export function keptMs({ ms, drift }: LeaseTerms): number {
  return Math.ceil(ms * (1 + drift));
}

/** The earliest `leaseUntil` that can be encoded. It is long past on any leader's clock, so it grants nothing (R6). */
export const EXPIRED = 1;

export function grantsLease({ leaseUntil = EXPIRED }: { readonly leaseUntil?: number }): boolean {
  return leaseUntil > EXPIRED;
}
