// The invariant of A8: votes that a replica declares void do not count, and never will.
import { describeBallot, LAST_SLOT, type ReplicaId, replicaOf } from "../../../src/paxos/terms/ballot.js";
import type { VoidRecord } from "../../../src/paxos/terms/outbox.js";
import { type Ghost, type GhostReplica, InvariantBroken } from "./ghost.js";
import { reportsOf } from "./invariants.js";

/**
 * Voids only what is void (A8): the hidden votes are of ballots below `ballot`. Below that, nothing is or ever will be
 * chosen from slot `from` on, because a phase-1 quorum has promised `ballot` and reported nothing there.
 */
export function voidsOnlyVoid(
  ghost: Ghost,
  id: ReplicaId,
  replica: GhostReplica,
  { from, ballot }: VoidRecord,
): void {
  const broken = (why: string) =>
    new InvariantBroken(`voidsOnlyVoid: ${id} from slot ${from} on, at ${describeBallot(ballot)}: ${why}`);
  if (ballot < replica.promised) throw broken(`it has promised ${describeBallot(replica.promised)}`);
  if (ballot <= replica.foundPromise) throw broken("it may have voted at it before the damage");
  for (const [slot, votes] of replica.hidden) {
    if (slot >= from && votes.highest() >= ballot) throw broken(`a vote in slot ${slot} is not below it`);
  }
  const promises = ghost.promises.get(ballot);
  let last = from;
  // The leader may be behind, and not even know who votes on later slots. But no hidden vote is as late as that.
  const upTo = ghost.memberships.changes === 0 ? LAST_SLOT : ([...replica.hidden].at(-1)?.[0] ?? 0);
  for (const [slot, ballots] of ghost.voters) {
    if (slot < from || slot > upTo) continue;
    last = Math.max(last, slot);
    const { voters: members, phase2 } = ghost.memberships.of(slot);
    for (const [below, voters] of ballots) {
      if (below < ballot && voters.filter((voter) => members.includes(voter)).length >= phase2)
        throw broken(`a value is chosen below it in slot ${slot}`);
    }
  }
  // Tests of a single replica know nothing about the promises of others.
  if (promises === undefined) return;
  // A leader speaks only for slots whose voters it knows. Checking this finds a replica that believes it about later
  // slots, even if the voters happen not to have changed.
  const knownUpTo = (ghost.toldUpTo.get(ballot) ?? 0) + ghost.memberships.alpha;
  for (const [slot, votes] of replicaOf(ballot) === id ? [] : replica.hidden) {
    if (slot >= from && slot > knownUpTo && votes.size > 0)
      throw broken(`it has a vote in slot ${slot}, and the leader knows the voters only up to ${knownUpTo}`);
  }
  for (let slot = from; slot <= Math.min(last + 1, upTo); slot += 1) {
    const { voters, phase1 } = ghost.memberships.of(slot);
    const { none } = reportsOf(promises, slot, voters);
    if (none < phase1) throw broken(`of slot ${slot} ${none} have promised that it is empty`);
  }
}
