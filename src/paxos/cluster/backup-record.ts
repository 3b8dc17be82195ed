// What a cluster's roster says about its scheduled backups. The rules are in `library/node/backup/ownership.ts`.
import type { ReplicaId } from "../terms/ballot.js";

/** The name of a backup that a member was about to write. */
export interface BackupClaim {
  /** In milliseconds since 1970, by that member's clock. */
  readonly at: number;
  readonly replica: ReplicaId;
}

/** Where a cluster runs. */
export interface ClusterSite {
  /** The hosts at which its members find each other; empty without discovery. */
  readonly discover: readonly string[];
  readonly addresses: Readonly<Record<ReplicaId, string>>;
}

export interface BackupRecord {
  /** Counts from 1. A record replaces only the one before it. */
  readonly number: number;
  /** Is in the names of the backups. */
  readonly series: string;
  readonly site: ClusterSite;
  /** The latest ones, oldest first. */
  readonly claims: readonly BackupClaim[];
  /** The backups of the series up to this time are the cluster's too. */
  readonly ownsUpTo: number;
  /** If the cluster began empty: the time of its first backup. Earlier ones in the same place are a predecessor's. */
  readonly firstAt?: number;
}
