// The leader's lease and the members' priorities: what callers may ask for, and what that changes in the roster. Rule:
// the last change counts, whether it was a call or a start with other options. A restart with the same ones is none.
import { checkKnown } from "../../../base/known-options.js";
import type { LeaderOptions, Member, Roster } from "../../../paxos/cluster/roster.js";
import type { LeaseTerms } from "../../../paxos/terms/lease-terms.js";

/** A shorter lease would often end between two heartbeats, and a longer one would be an outage after every crash. */
export const LEASE_MS = { least: 100, most: 10_000 } as const;
/** Programs that correct a clock, such as chrony, change its speed by up to 8.3 %. */
export const DEFAULT_DRIFT = 0.1;
export const MAX_DRIFT = 0.5;
export const MAX_PRIORITY = 1000;

/** The lease with which a leader answers linearizable reads without asking the others. */
export interface LeaderLease {
  /** Its length in milliseconds, from 100 to 10,000. 0: there is none. */
  readonly ms: number;
  /** By how much any replica's monotonic clock may run too fast or too slowly, up to 0.5. Default: 0.1, or 10 %. */
  readonly drift?: number | undefined;
}

export function isLeaseLength(ms: number): boolean {
  return ms === 0 || (Number.isInteger(ms) && ms >= LEASE_MS.least && ms <= LEASE_MS.most);
}

export function isDrift(drift: number): boolean {
  return typeof drift === "number" && drift > 0 && drift <= MAX_DRIFT;
}

export function isPriority(priority: number): boolean {
  return Number.isInteger(priority) && priority >= 0 && priority <= MAX_PRIORITY;
}

/** Throws a `TypeError` if `lease` is not valid. `what`: the option or the method. */
export function leaseTermsOf(lease: LeaderLease, what: string): LeaseTerms {
  if (typeof lease !== "object" || lease === null) {
    throw new TypeError(`${what} needs an object such as { ms: 500 }, not ${JSON.stringify(lease)}`);
  }
  checkKnown(what, lease, ["ms", "drift"]);
  const { ms, drift = DEFAULT_DRIFT } = lease;
  if (!isLeaseLength(ms)) {
    const range = `from ${LEASE_MS.least} to ${LEASE_MS.most}, or 0 for no lease`;
    throw new TypeError(`ms of ${what} must be an integer ${range}, not ${JSON.stringify(ms)}`);
  }
  if (isDrift(drift)) return { ms, drift };
  throw new TypeError(
    `drift of ${what} must be above 0 and at most ${MAX_DRIFT}, such as 0.1 for 10 %, not ${JSON.stringify(drift)}`,
  );
}

export function checkPriority(priority: number): void {
  if (isPriority(priority)) return;
  throw new TypeError(
    `priority must be an integer from 0 to ${MAX_PRIORITY}, not ${JSON.stringify(priority)}`,
  );
}

/** Throws a `TypeError` if one of the two options is not valid. */
export function leaderOptionsOf(given: {
  readonly leaderLease?: LeaderLease | undefined;
  readonly priority?: number | undefined;
}): LeaderOptions {
  const { leaderLease = null, priority = null } = given;
  if (priority !== null) checkPriority(priority);
  return {
    ...(leaderLease !== null && { lease: leaseTermsOf(leaderLease, "leaderLease") }),
    ...(priority !== null && { priority }),
  };
}

export function priorityOf({ members }: Roster, id: number): number {
  return members.find((member) => member.id === id)?.priority ?? 0;
}

/** Whether the roster has taken note of the options with which `member` was started. */
export function hasOptions({ startedWith = {} }: Member, options: LeaderOptions): boolean {
  return startedWith.priority === options.priority && isSameLease(startedWith.lease, options.lease);
}

function withLease(roster: Roster, terms: LeaseTerms | undefined): Roster {
  const { lease: before, ...rest } = roster;
  const lease = terms?.ms === 0 ? undefined : terms;
  if (isSameLease(before, lease)) return roster;
  return lease === undefined ? rest : { ...rest, lease };
}

/** Without a drift, that of the present lease stays: a default could be less than the clocks need. */
export function withChangedLease(roster: Roster, { ms, drift }: LeaderLease): Roster {
  return withLease(roster, { ms, drift: drift ?? roster.lease?.drift ?? DEFAULT_DRIFT });
}

export function withPriority(member: Member, priority: number): Member {
  const { priority: _, ...rest } = member;
  return priority === 0 ? rest : { ...rest, priority };
}

/** `member` was started with `options`. Only those count that differ from its last start; a missing one means off. */
export function withOptions(roster: Roster, member: Member, options: LeaderOptions): Roster {
  if (hasOptions(member, options)) return roster;
  const { lease, priority } = member.startedWith ?? {};
  const ranked = priority === options.priority ? member : withPriority(member, options.priority ?? 0);
  const members = roster.members.map((one) => (one === member ? { ...ranked, startedWith: options } : one));
  return { ...(isSameLease(lease, options.lease) ? roster : withLease(roster, options.lease)), members };
}

export function isSameLease(a: LeaseTerms | undefined, b: LeaseTerms | undefined): boolean {
  return a?.ms === b?.ms && a?.drift === b?.drift;
}
