// The versions of the protocol between replicas. The version increases with every change that an older release would
// misread: of messages, values, files, or the digest of a state. Whatever is new waits until the roster's version says
// that all members know it (V7).

/** The newest version that this program knows. */
export const PROTOCOL_VERSION = 12;

/**
 * The version of the release before this one. A member that knows only an older one gets no connection, and a cluster
 * whose roster has an older one takes no commands (V8).
 */
export const PREVIOUS_VERSION = 11;

/**
 * The version that brought each feature. Those up to `PREVIOUS_VERSION` are listed only if they decide how an old log
 * is executed, or keep a member able to go back to its old release.
 */
export const SINCE = {
  /** Also the version with which every cluster begins. */
  rosters: 4,
  /** A state machine's first state is in the log. */
  firstState: 5,
  /** Also `Buffer` in a state. */
  hashState: 5,
  packs: 5,
  snapshotIndex: 5,
  /** `synod/sqlite` gives SQLite's own results where 0.3.0 gave others, and its digests cover virtual tables. */
  plainSqlite: 6,
  /** With discovery, strangers get no link (G10). */
  recognition: 6,
  /** The roster has a record of the scheduled backups. */
  backupRecord: 7,
  /** The log records which migrations have run, with their SQL, and which commands all members know. */
  manifest: 7,
  /** `synod/sqlite` plans queries as after a restart, and takes and gives values as better-sqlite3 does. */
  steadySqlite: 7,
  /** The record of the backups says when a cluster that began empty saved its first one. */
  emptyStart: 8,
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
  /** The snapshots of a database leave out its free pages, since no writer builds on what those hold. */
  omittedPages: 11,
  /** The tables of a volume have format 3. */
  volumeFormat3: 12,
  /** Heartbeats and their acknowledgements carry the health of the replicas (E9). */
  health: 12,
  /** The leader sends its own votes to a follower that has a caller (L7). */
  earlyLearning: 12,
} as const;

/** The first release with each version. */
export const RELEASES: ReadonlyMap<number, string> = new Map([
  [3, "0.1.0"],
  [4, "0.2.0"],
  [5, "0.3.0"],
  [6, "0.4.0"],
  [7, "0.5.0"],
  [8, "0.6.0"],
  [9, "0.7.0"],
  [10, "0.8.0"],
  [11, "0.9.0"],
  [12, "0.10.0"],
]);

/** Whether all members know `feature`. A replica that has no roster yet cannot tell. */
export function allKnow(
  roster: { readonly version: number } | null | undefined,
  feature: keyof typeof SINCE,
): boolean {
  return (roster?.version ?? 0) >= SINCE[feature];
}

/** The oldest version that a program works with. Tests make old data with programs that claim to know less. */
export function oldestVersionFor(knownVersion: number): number {
  return Math.min(knownVersion, PREVIOUS_VERSION);
}
