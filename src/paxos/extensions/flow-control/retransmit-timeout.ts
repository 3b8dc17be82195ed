// How long to wait for an answer before the message counts as lost: longer for long messages, and twice as long as the
// last answer took. On slow links or disks, sending again too early only adds to the load (P7). Source: Karn and
// Partridge, "Improving Round-Trip Time Estimates in Reliable Transport Protocols" (1987).

/** Even a slow link or disk should manage this pace. If something takes longer, its length is not the reason. */
export const SLOWEST_BYTES_PER_MS = 1000;
/**
 * Limits the effect of one very slow answer to this many times the shortest wait, so that a loss after it is still
 * noticed.
 */
const MAX_FACTOR = 8;

/** In milliseconds, at least `least`. `lately` is how long the last answer took, counting only messages sent once. */
export function retransmitTimeout(least: number, length: number, lately: number): number {
  return Math.max(least, Math.min(2 * lately, MAX_FACTOR * least)) + length / SLOWEST_BYTES_PER_MS;
}
