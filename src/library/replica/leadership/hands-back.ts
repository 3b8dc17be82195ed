// For products that choose the next leader themselves.
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { ReplicaStatus } from "../status.js";

/** Whether the replica `id` cannot write while the leader can. As the leader, it would soon transfer back (E10). */
export function wouldHandBack(
  { leader, ailingVoters = [] }: Pick<ReplicaStatus, "leader" | "ailingVoters">,
  id: ReplicaId,
): boolean {
  const cannotWrite = ailingVoters
    .filter(({ ailment }) => ailment === "slowDisk" || ailment === "noDescriptors")
    .map((voter) => voter.id);
  return cannotWrite.includes(id) && !cannotWrite.includes(leader);
}
