// What is known about the health of each replica, and what follows from it for the cluster.
import type { PaxosState } from "../../state.js";
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import {
  type AilingVoter,
  type Ailment,
  canVoteWith,
  type HealthReport,
  type HealthSurvey,
  type LogPosition,
} from "../../terms/health.js";
import { holdersOf, isPhase1Quorum, type Membership, spareVoters } from "../../terms/membership.js";
import { declinesVotes } from "../flow-control/hooks.js";
import { isWitness } from "../witness/hooks.js";

/** In units of T. A shorter silence may be a pause for garbage collection, which must not change the status. */
const MAX_SILENCE = 4;

/** The worst ailment of this replica. The core knows of some, and the program has told it of the others. */
export function ownAilment(p: PaxosState): Ailment | null {
  const { diskSpace, health, acceptor, digests } = p;
  // No other ailment may hide this one, since the leader would take its open proposals for stuck (P9).
  if (declinesVotes(p)) return "tooManyVotes";
  if (diskSpace.isFull) return "fullDisk";
  if (!canVoteWith(health.own.ailment)) return health.own.ailment;
  if (acceptor.isFreeFaulty) return "damagedLog";
  return digests.isFenced ? "badState" : health.own.ailment;
}

/** What a follower tells the leader. */
export function ownReport(p: PaxosState): HealthReport {
  return { ...p.health.own, ailment: ownAilment(p), spareLinks: spareLinks(p) };
}

function spareLinks({ memberships, self, election }: PaxosState): number {
  return Math.max(0, spareVoters(memberships.newest.membership, [self, ...election.linked]));
}

/** At the leader: the worst ailment of `replica`; null if none is known. */
export function ailmentOf(p: PaxosState, replica: ReplicaId, now: number): Ailment | null {
  if (replica === p.self) return ownAilment(p);
  if (!p.election.linked.has(replica)) return "unreachable";
  if (isSilent(p, replica, now)) return "silent";
  // A follower of an older release sends no report, but it does say whether its disk is full.
  return p.heartbeats.full.has(replica) ? "fullDisk" : (p.health.reports.get(replica)?.ailment ?? null);
}

/** A new leader gives a voter time for its first answer, unless the last leader has already found it silent. */
function isSilent(p: PaxosState, replica: ReplicaId, now: number): boolean {
  const heardAt = p.heartbeats.ackedSentAt.get(replica);
  if (now - (heardAt ?? p.proposer.startedAt) > MAX_SILENCE * p.electionMs) return true;
  const lastAiling = heardAt === undefined ? (p.health.survey?.ailing ?? []) : [];
  return lastAiling.some(({ id, ailment }) => id === replica && ailment === "silent");
}

/** At the leader: whether `replica` could begin the work of a leader at once (E11). */
export function isReady(p: PaxosState, replica: ReplicaId, now: number): boolean {
  const ailment = ailmentOf(p, replica, now);
  const health = replica === p.self ? p.health.own : p.health.reports.get(replica);
  // A replica that is unfit for a product's own role, such as owning a volume, can still lead.
  return (ailment === null || ailment === "unfit") && health?.hasBacklog !== true;
}

/** Higher is better (E11). A full disk still takes deletions (F29), but a hung disk cannot even prepare. */
export function healthRank(p: PaxosState, voter: ReplicaId, now: number): number {
  if (isReady(p, voter, now)) return 3;
  const ailment = ailmentOf(p, voter, now);
  if (canVoteWith(ailment)) return 2;
  return ailment === "fullDisk" ? 1 : 0;
}

/**
 * At the leader: the other voters that can vote, and whose disks show `slot` as chosen. There are none unless they are
 * a phase-1 quorum, which can elect a leader without this replica's disk (E10).
 */
export function quorumWithSlot(p: PaxosState, slot: Slot, now: number): ReplicaId[] {
  return votingQuorum(p, (peer) => (p.heartbeats.synced.get(peer) ?? 0) >= slot, now);
}

/** The same for the voters that have reported their health. A replica of an older release does not. */
export function quorumWithReports(p: PaxosState, now: number): ReplicaId[] {
  return votingQuorum(p, (peer) => p.health.reports.has(peer), now);
}

function votingQuorum(p: PaxosState, counts: (peer: ReplicaId) => boolean, now: number): ReplicaId[] {
  const voters = p.others.filter((peer) => counts(peer) && canVoteWith(ailmentOf(p, peer, now)));
  return isPhase1Quorum(p.membership, voters) ? voters : [];
}

/** At the leader: the health of the cluster (E9). */
export function takeSurvey(p: PaxosState, now: number): HealthSurvey {
  const ailing: AilingVoter[] = [];
  let toleratedFailures = Number.POSITIVE_INFINITY;
  for (const id of [p.self, ...p.others]) {
    const ailment = ailmentOf(p, id, now);
    if (ailment !== null && (id !== p.self || p.isVoter)) ailing.push({ id, ailment });
    // The leader may be the next to fail, and then it matters whom the followers can reach.
    const spare = canVoteWith(ailment) ? p.health.reports.get(id)?.spareLinks : undefined;
    toleratedFailures = Math.min(toleratedFailures, spare ?? toleratedFailures);
  }
  // During a change of the voters, the cluster needs both memberships.
  for (const membership of [p.membership, p.memberships.newest.membership]) {
    toleratedFailures = Math.min(toleratedFailures, toleratedBy(membership, ailing));
  }
  return { toleratedFailures: Math.max(0, toleratedFailures), ailing: ailing.sort((a, b) => a.id - b.id) };
}

/** What the other followers with a state need of the log. A follower has that from the leader's last heartbeat (L6). */
export function knownPositions(p: PaxosState, now: number): LogPosition[] {
  if (!p.isLeading) return (p.health.survey?.positions ?? []).filter(({ id }) => id !== p.self);
  return [...p.heartbeats.synced]
    .filter(([id]) => p.election.linked.has(id) && !isWitness(p, id))
    .map(([id, syncedUpTo]) => {
      const report = p.health.reports.get(id);
      // The copy of a replica that is frozen, or whose disk hangs, makes no progress.
      const isStuck = isSilent(p, id, now) || report?.ailment === "slowDisk";
      const copiedSlot = isStuck ? 0 : (report?.copiedSlot ?? 0);
      return { id, neededAfter: Math.max(syncedUpTo, copiedSlot), isCopying: copiedSlot > syncedUpTo };
    });
}

/** After the failures, a quorum must be left that can vote, and one voter with a state that has no ailment at all. */
function toleratedBy(membership: Membership, ailing: readonly AilingVoter[]): number {
  const ailmentOfVoter = (voter: ReplicaId): Ailment | null =>
    ailing.find(({ id }) => id === voter)?.ailment ?? null;
  // A replica that is far behind may be so busy with slow commands that its votes come too late for an election.
  const voting = membership.voters.filter((voter) => {
    const ailment = ailmentOfVoter(voter);
    return canVoteWith(ailment) && ailment !== "farBehind";
  });
  const sound = holdersOf(membership).filter((voter) => ailmentOfVoter(voter) === null);
  return Math.min(spareVoters(membership, voting), sound.length - 1);
}

/**
 * The health of the cluster as any replica reports it. A follower takes it from the leader, but lowers the figure at
 * once if it loses a connection. A survey holds for T, so a leadership transfer does not make the figure flap. After
 * that, a replica without a leader promises nothing.
 */
export function knownSurvey(p: PaxosState, now: number): HealthSurvey {
  if (p.isLeading) return takeSurvey(p, now);
  const { survey, surveyAt } = p.health;
  if (survey !== null && now - surveyAt < p.electionMs) {
    return { toleratedFailures: Math.min(survey.toleratedFailures, spareLinks(p)), ailing: survey.ailing };
  }
  // While a cluster is being upgraded, its leader sends no survey.
  return { toleratedFailures: p.election.hearsLeader(now) ? spareLinks(p) : 0, ailing: [] };
}
