// The quorum sizes that users choose, checked before anything starts.
import { type GivenQuorums, type QuorumRule, ruleOf, sizesRefusal } from "../../paxos/terms/quorum-sizes.js";

export type { GivenQuorums } from "../../paxos/terms/quorum-sizes.js";

/** Throws a `TypeError` if `members` members cannot have these quorums. */
export function quorumRuleOf(given: GivenQuorums, members: number): QuorumRule {
  const refusal = quorumsRefusal(given, members);
  if (refusal !== null) throw new TypeError(`quorums: ${refusal}`);
  return ruleOf(members, given);
}

/** What is wrong with the sizes, as a sentence without its full stop; null if nothing is. */
export function quorumsRefusal(given: GivenQuorums, members: number): string | null {
  const rule = ruleOf(members, given);
  return rule === "majority" ? null : sizesRefusal(members, rule);
}
