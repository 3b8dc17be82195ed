// The versions of the protocol between replicas. The version increases with every change that an older release would
// misread: of messages, values, files, or the digest of a state. Whatever is new waits until the roster's version says
// that all members know it (V7).

/** The newest version that this program knows. */
export const PROTOCOL_VERSION = 8;

/** The version that brought each feature. */
export const SINCE = {
  /** Also the oldest version that this program can connect to. */
  rosters: 4,
  leaderLeasesAndPriorities: 5,
  /** A state machine's first state is in the log. */
  firstState: 5,
  /** Also `Buffer` in a state. */
  hashState: 5,
  accounts: 5,
  deepTransactions: 5,
  /** Also a revision for each expired lease. */
  leaseCheckpoints: 5,
  limits: 5,
  migrations: 5,
  packs: 5,
  /** With it, every member serves the API of etcd 3.7. */
  rangeStream: 5,
  snapshotIndex: 5,
  /** `synod/sqlite` gives SQLite's own results where 0.3.0 gave others, and its digests cover virtual tables. */
  plainSqlite: 6,
  /** A step of a migration that only compacts, and is taken by a full store too. */
  compactionSteps: 6,
  /** With discovery: the leader says when a member is ready or may stop (G9), and strangers get no link (G10). */
  voteHandover: 6,
  recognition: 6,
  /** The first release with `synod/objects`, which logs the calls of their commands. */
  objects: 6,
  /** The roster has a record of the scheduled backups. */
  backupRecord: 7,
  /** Replicas compare their clocks, and the time of a state can be reset (T1, T2). */
  clusterTime: 7,
  /** A replay is compared with a digest, and replicas vouch for the past (C2). */
  checkedReplays: 7,
  /** The seed of a command has 128 bits. */
  extendedSeeds: 7,
  /** The log records which migrations have run, with their SQL, and which commands all members know. */
  manifest: 7,
  /** `synod/sqlite` plans queries as after a restart, and takes and gives values as better-sqlite3 does. */
  steadySqlite: 7,
  /** A copy of a shard answers the requests for a backup of one instant, and for one without a majority (H10). */
  backupInstant: 7,
  /** The leader of the placement group applies the rules of the shards to every change of its roster (H11). */
  nodeRules: 7,
  /** A command of an object runs on the leader, and the log has its outcome. Objects send messages (O1 to O8). */
  outcomes: 7,
  /** The record of the backups says when a cluster that began empty saved its first one. */
  emptyStart: 8,
  /** Before a migration, a replica of `createDatabase` reserves the write lock, and asks the others for their room. */
  guardedMigrations: 8,
  /** `synod/drizzle` reads a default that is written like a name as text, as SQLite does. */
  namesAsDefaults: 8,
  /** `synod/sqlite` undoes a statement with which SQLite has corrupted an index. */
  guardedIndexes: 8,
  /** Replicas keep a summary of the chosen values, and compare it (G12). */
  histories: 8,
  /** Objects: migrations in force before all nodes have them, dead letters, and work that is set aside (O10 to O13). */
  safeDeploys: 8,
  /** A request for a read carries the promise of its origin (R8). */
  readsWithPromise: 8,
} as const;

/** The first release with each version. */
export const RELEASES: ReadonlyMap<number, string> = new Map([
  [3, "Synod 0.1.0"],
  [4, "Synod 0.2.0"],
  [5, "Synod 0.3.0"],
  [6, "Synod 0.4.0"],
  [7, "Synod 0.5.0"],
  [8, "Synod 0.6.0"],
]);

/** Whether all members know `feature`. A replica that has no roster yet cannot tell. */
export function allKnow(
  roster: { readonly version: number } | null | undefined,
  feature: keyof typeof SINCE,
): boolean {
  return (roster?.version ?? 0) >= SINCE[feature];
}
