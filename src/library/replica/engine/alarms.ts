// Alarms of a replica that cannot take part in its cluster.

import { synodCommand } from "../../../base/shell-words.js";
import type { ClusterMember } from "../../../paxos/cluster/genesis.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { REPLACE_LOST } from "../../wal/data-directory-error.js";

/** What to do about a replica without its data directory. */
export const ORIGINAL = `start it with the original one; if that is lost, ${REPLACE_LOST}`;

/** The cluster knows replica `id` by another data directory (G2). */
export function newDiskText(id: ReplicaId, members: readonly ClusterMember[]): string {
  const name = members.find((member) => member.id === id)?.name;
  // The members of a server have names.
  const way =
    name === undefined
      ? `call addMember with replaces: ${id}`
      : `run "${synodCommand("member replace", name)}" with the --endpoints of the other members`;
  return (
    "this member has another data directory than before, so it neither votes nor serves requests: if the old one is " +
    `lost, ${way}`
  );
}
