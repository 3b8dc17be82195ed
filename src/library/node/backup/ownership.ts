// Which backups in a destination are this cluster's. A copy of its disks has the same ids and the same series, so names
// do not tell. Rule: each name goes into the cluster's log before it is written. A cluster that finds another name in
// its series, or finds itself at other addresses, begins a new series, and never touches the old one again.
import type { BackupClaim, BackupRecord, ClusterSite } from "../../../paxos/cluster/backup-record.js";
import { type NamedBackup, SKEW_MS } from "./names.js";
import type { Origin } from "./predecessors.js";

/** The record is saved with every commit of the state, so it stays small. */
const MAX_CLAIMS = 48;

/** The cluster's record, as this member sees it. */
export interface Ledger {
  /** False while a member has a release that knows no record. */
  isKept(): boolean;
  /** Whether the cluster has started from no backup or file, and its record may say so. */
  hasBegunEmpty?(): boolean;
  /** The file from which this member was restored, if any. */
  origin?(): Origin | undefined;
  /** Undefined until the first one is saved. */
  record(): BackupRecord | undefined;
  site(): ClusterSite;
  /** Resolves with false if another member has changed the record first. Either way, `record` is then up to date. */
  save(record: BackupRecord): Promise<boolean>;
}

export type Owned = Pick<BackupRecord, "series" | "claims" | "ownsUpTo">;

/** What a cluster without a record takes for its own, as 0.4.0 does: the whole series. */
export function wholeSeries(series: string): Owned {
  return { series, claims: [], ownsUpTo: Number.POSITIVE_INFINITY };
}

export function emptySeries(series: string): Owned {
  return { series, claims: [], ownsUpTo: 0 };
}

export function owns(owned: Owned, backup: NamedBackup): boolean {
  return isScheduledIn(owned, backup) && (backup.at <= owned.ownsUpTo || claimIndex(owned, backup) >= 0);
}

/** Whether another cluster has written into the series. */
export function isShared(owned: Owned, verified: readonly NamedBackup[]): boolean {
  return verified.some((backup) => isScheduledIn(owned, backup) && !owns(owned, backup));
}

/** A copy has the same members, most of them elsewhere. Members that are replaced get new ids, so they do not count. */
export function isElsewhere(before: ClusterSite, now: ClusterSite): boolean {
  // With discovery, the members' own addresses may change at every start.
  if (before.discover.length > 0 && now.discover.length > 0) {
    const same = now.discover.filter((host) => before.discover.includes(host));
    return 2 * same.length < Math.min(before.discover.length, now.discover.length);
  }
  const earlier = Object.entries(before.addresses);
  const moved = earlier.filter(([id, address]) => (now.addresses[Number(id)] ?? address) !== address);
  return 2 * moved.length > earlier.length;
}

/** In the order of the log, which no wrong clock can change. What is older than the claims goes by its name. */
export function oldestFirst<T extends NamedBackup>(owned: Owned, backups: readonly T[], now: number): T[] {
  // It was saved before now, whatever its name says.
  const isMisdated = ({ at }: T): number => Number(at > now + SKEW_MS);
  return backups.toSorted(
    (a, b) => claimIndex(owned, a) - claimIndex(owned, b) || isMisdated(b) - isMisdated(a) || a.at - b.at,
  );
}

/** `listed` is what the destination has now. */
export function withClaim(owned: Owned, claim: BackupClaim, listed: readonly NamedBackup[]): Owned {
  const all = [...owned.claims, claim];
  const dropped = all.slice(0, -MAX_CLAIMS);
  const after = { ...emptySeries(owned.series), claims: all.slice(-MAX_CLAIMS) };
  const older = listed.filter((backup) => owns(owned, backup) && !owns(after, backup));
  // Other members may have directories of their own, which are not listed. But a time from a wrong clock must not last.
  const ownedUpTo = Number.isFinite(owned.ownsUpTo) ? owned.ownsUpTo : claim.at - 1;
  const unlisted = [ownedUpTo, ...dropped.map(({ at }) => at)].filter((at) => at < claim.at);
  const times = [...unlisted, ...older.map(({ at }) => at)];
  return { ...after, ownsUpTo: times.reduce((latest, at) => Math.max(latest, at), 0) };
}

/** A backup by hand may have the series too, but retention is not for those. */
function isScheduledIn({ series }: Owned, backup: NamedBackup): boolean {
  return backup.series === series && backup.replica !== 0;
}

function claimIndex({ claims }: Owned, backup: NamedBackup): number {
  return claims.findLastIndex(({ at, replica }) => at === backup.at && replica === backup.replica);
}
