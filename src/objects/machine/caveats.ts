// The label of a backup of shards that is not of one instant. It is stored in the head of the backup's database, so the
// names of its fields are a released format. A backup of one instant has none, and neither has one of 0.4.0.

/** Why a backup of shards may be worse than others. In any such backup, each shard is from a moment of its own. */
export interface BackupCaveats {
  /** The shards that may lack their last commands, because no majority has confirmed the copy that was saved. */
  readonly stale: readonly number[];
  /** The shards of which no copy was found. The backup has none of their objects. */
  readonly missing: readonly number[];
}

/** Says it for people, the worst first. It continues a sentence that begins with "the backup" or with its path. */
export function describeCaveats({ stale, missing }: BackupCaveats): string {
  const clauses: string[] = [];
  if (missing.length > 0)
    clauses.push(`lacks all objects of ${shardsIn(missing)}, of which no copy was found`);
  if (stale.length > 0) clauses.push(`may lack the last commands of ${shardsIn(stale)}`);
  clauses.push(
    "is not consistent across shards, so interactions between objects in different shards may be lost or repeated",
  );
  return clauses.join("; it ");
}

/** The fault of a node that starts from such a backup. */
export function restoredWith(caveats: BackupCaveats): string {
  return `the backup that was restored ${describeCaveats(caveats)}`;
}

function shardsIn(shards: readonly number[]): string {
  return `${shards.length === 1 ? "shard" : "shards"} ${shards.join(", ")}`;
}
