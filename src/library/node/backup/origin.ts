// Tells whether a backup is of a running cluster. Cluster ids cannot: they follow from the settings, which staging and
// production may share. But each data directory has a random id, which the roster lists. A *mark* is a hash of one.
import { createHash } from "node:crypto";
import type { Roster } from "../../../paxos/cluster/roster.js";
import { decodeMeta } from "../../replica/state/meta.js";

interface Marked {
  readonly roster: Roster | null;
  readonly firstDiskIds: readonly string[] | null;
}

/** Those of the present members, and of the first ones. */
export function marksOfCluster({ roster, firstDiskIds }: Marked): string[] {
  const present = roster?.members.flatMap(({ diskId }) => diskId ?? []) ?? [];
  return [...new Set([...(firstDiskIds ?? []), ...present])].map((diskId) =>
    createHash("sha256").update(diskId).digest("hex").slice(0, 16),
  );
}

/** Empty if the backup's metadata has no roster. */
export function marksOfBackup(meta: Uint8Array): string[] {
  return marksOfCluster({ roster: decodeMeta(meta)?.roster?.roster ?? null, firstDiskIds: null });
}
