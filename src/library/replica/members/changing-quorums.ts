// Changes how many voters are needed, at the leader. Nothing is saved as a goal: the change is one value in the log.
import { type QuorumSizes, sizesRefusal } from "../../../paxos/terms/quorum-sizes.js";
import { type GoalsView, isConnected } from "./goals.js";
import { MemberError } from "./member-error.js";
import type { LeaderOperations } from "./ports.js";
import type { MemberRequest } from "./requests.js";

export type QuorumsRequest = Extract<MemberRequest, { readonly kind: "quorums" }>;

/** Throws a `MemberError` if the cluster cannot have such quorums, or could not work with them now. */
export async function changeQuorums(
  view: GoalsView,
  tools: LeaderOperations,
  sizes: QuorumSizes,
): Promise<void> {
  const { voters, membership } = view;
  const { accept, prepare } = sizes;
  if (membership.phase2 === accept && membership.phase1 === prepare) return;
  const refusal = sizesRefusal(voters.length, sizes);
  if (refusal !== null) throw new MemberError("BAD_QUORUMS", refusal);
  const needed = Math.max(accept, prepare);
  const missing = voters.filter((voter) => !isConnected(view, voter));
  if (voters.length - missing.length < needed) {
    throw new MemberError(
      "BAD_QUORUMS",
      `quorums of ${needed} need more members than are running: start member ${missing.join(" and ")} first`,
    );
  }
  await tools.changeMembers(voters, sizes);
}
