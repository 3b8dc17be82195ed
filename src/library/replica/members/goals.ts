// What a request changes in the roster: only goals and data. The steps towards them are in `steps.ts`. A request that
// cannot work, or would harm the cluster, is refused with its reason.

import { unreachable } from "../../../base/assert.js";
import { type Member, type MemberGoal, type Roster, witnessAmong } from "../../../paxos/cluster/roster.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import {
  canSettle,
  type Membership,
  membershipAfter,
  spareVoters,
  withWitness,
} from "../../../paxos/terms/membership.js";
import { type QuorumSizes, sizesRefusal } from "../../../paxos/terms/quorum-sizes.js";
import { listed, nameOf, say, type Words } from "../../faults/sentence.js";
import { withChangedLease, withOptions, withPriority } from "./leader-settings.js";
import { type MemberError, refusedChange } from "./member-error.js";
import { nameHolder, nameTakenText } from "./names.js";
import type { ChangeRequest, Entrant, NewMember } from "./requests.js";

export interface Outcome {
  /** The same object if nothing changes. */
  readonly roster: Roster;
  readonly id: ReplicaId;
}

export interface SizeRule {
  /** How many voters the cluster is meant to have. */
  readonly size: number;
  /** The members that have been away for longer than the operator allows. */
  readonly overdue: readonly Pick<Member, "id">[];
}

/** What a cluster adds to these rules if its members have more than its state, as the nodes with shards do. */
export interface OwnerRules {
  /** Members that come when there are this many voters become learners. */
  readonly maxVoters: number;
  /** Why a member that has started must not be removed or replaced now, as a sentence; null if it may. */
  whyNeeded(member: ReplicaId): string | null;
}

/** What the leader knows about its cluster. */
export interface GoalsView {
  readonly ownerRules?: OwnerRules | undefined;
  readonly self: ReplicaId;
  /** Only with discovery. */
  readonly policy?: SizeRule | undefined;
  /** Only in a shard: the protocol version that all nodes know, including those without a copy. */
  readonly versionLimit?: number | undefined;
  /** As in `UpgradeGate`. */
  readonly skipsAbsent?: boolean;
  readonly roster: Roster;
  /** The newest one, and its voters. */
  readonly membership: Membership;
  readonly voters: readonly ReplicaId[];
  /** Whether the voters before them are not needed any more. */
  readonly isSettled: boolean;
  /** The first slot on which they vote. */
  readonly from: Slot;
  readonly chosenUpTo: Slot;
  /** The other replicas that are connected to the leader. */
  readonly linked: readonly ReplicaId[];
  /** The slot up to which `replica` has said that it has everything. */
  syncedUpTo(replica: ReplicaId): Slot;
  /** The newest protocol version that `replica` knows; 0 if that is unknown. */
  knownVersion(replica: ReplicaId): number;
  hasCaughtUp(replica: ReplicaId): boolean;
}

export type GoalRequest = Exclude<ChangeRequest, { readonly kind: "quorums" }>;

/** The roster with what `request` asks for. Throws a `MemberError` if it is refused. */
export function afterRequest(given: GoalsView, request: GoalRequest): Outcome {
  // A member that was replaced stays so, whatever this request does to its successor.
  const replaced = given.roster.members.filter(
    (member) => member.goal !== "gone" && isLeaving(given, member),
  );
  const roster = replaced.reduce((all, member) => withMember(all, { ...member, goal: "gone" }), given.roster);
  const outcome = outcomeOf({ ...given, roster }, request);
  for (const member of givenUp(roster, outcome.roster)) {
    const reason = whyNeeded(given, member);
    if (reason !== null) throw refusedChange("MEMBER_NEEDED", reason);
  }
  return outcome;
}

/** The members of `before` that `after` drops, marks as gone, or gives a successor. No kind of request is exempt. */
function givenUp(before: Roster, after: Roster): Member[] {
  const newcomers = after.members.filter(({ id }) => id >= before.nextId);
  return before.members.filter(({ id, goal }) => {
    const now = after.members.find((member) => member.id === id);
    const isMarked = now?.goal === "gone" && goal !== "gone";
    return now === undefined || isMarked || newcomers.some(({ replaces }) => replaces === id);
  });
}

/** A member that has never started has nothing that could be needed. */
export function whyNeeded({ ownerRules }: GoalsView, { id, diskId }: Member): string | null {
  return diskId === undefined ? null : (ownerRules?.whyNeeded(id) ?? null);
}

/** What a new member is to become, unless it asks to be a learner. `others` are the members that stay beside it. */
function goalOfNewcomer(
  { ownerRules }: GoalsView,
  others: readonly Member[],
  replaces: ReplicaId | undefined,
): MemberGoal {
  const isFull = others.filter(({ goal }) => goal === "voter").length >= (ownerRules?.maxVoters ?? NEVER);
  return isFull && replaces === undefined ? "learner" : "voter";
}

function outcomeOf(view: GoalsView, request: GoalRequest): Outcome {
  const { roster } = view;
  switch (request.kind) {
    case "add":
      return added(view, request.member, request.again);
    case "enter":
      return entered(view, request.entrant);
    case "promote":
      return promoted(view, request.id, request.again !== undefined);
    case "remove":
      return removed(view, request.id, request.again !== undefined, request.leastVoters);
    case "update": {
      const { id, to } = request;
      const member = memberOf(roster, id);
      checkAddress(roster, to.address, [id]);
      const { peerUrls: _, ...rest } = member;
      const urls = to.peerUrls === undefined ? {} : { peerUrls: to.peerUrls };
      return { roster: withMember(roster, { ...rest, address: to.address, ...urls }), id };
    }
    case "announce": {
      const { id, isStopping } = request;
      const { isStopping: was = false, ...member } = memberOf(roster, id);
      return {
        roster:
          was === isStopping ? roster : withMember(roster, { ...member, ...(isStopping && { isStopping }) }),
        id,
      };
    }
    case "lease":
      return { roster: withChangedLease(roster, request.terms), id: view.self };
    case "priority": {
      const { id, priority } = request;
      return { roster: withMember(roster, withPriority(memberOf(roster, id), priority)), id };
    }
    case "options":
      return { roster: withOptions(roster, memberOf(roster, request.id), request.options), id: request.id };
    case "backups": {
      const isNext = request.record.number === (roster.backups?.number ?? 0) + 1;
      return { roster: isNext ? { ...roster, backups: request.record } : roster, id: view.self };
    }
    default:
      return unreachable(request);
  }
}

function added(view: GoalsView, asked: NewMember, again: ReplicaId | undefined): Outcome {
  const { address, name, learner = false, peerUrls } = asked;
  const earlier = view.roster.members.find(
    (member) => member.address === address && member.id >= (again ?? NEVER),
  );
  if (earlier !== undefined) return { roster: view.roster, id: earlier.id };
  const old = asked.replaces === undefined ? undefined : replaceable(view.roster, asked.replaces);
  // A replacement that has no vote yet makes way at once, and the new member takes over its task.
  const inherited = old === undefined || view.voters.includes(old.id) ? undefined : predecessorOf(view, old);
  const replaces = (inherited ?? old)?.id;
  const roster = inherited === undefined ? view.roster : without(view.roster, old!);
  checkAddress(roster, address, replaces === undefined ? [] : [replaces]);
  const holder = nameHolder(roster.members, name, { replaces });
  if (holder !== undefined) throw refusedChange("MEMBER_EXISTS", nameTakenText(holder));
  const id = roster.nextId;
  const member: Member = {
    id,
    address,
    goal: learner ? "learner" : goalOfNewcomer(view, roster.members, replaces),
    ...(name === undefined ? {} : { name }),
    ...(replaces === undefined ? {} : { replaces }),
    ...(old?.isWitness === true ? { isWitness: true } : {}),
    ...(peerUrls === undefined ? {} : { peerUrls }),
  };
  const after = { ...roster, nextId: id + 1, members: [...roster.members, member] };
  if (member.goal === "voter") checkVote({ ...view, roster: after }, member);
  return { roster: after, id };
}

/**
 * It takes the place of the member with its name, which must have lost its disk (G7). An address says nothing about
 * that: a member that is down may come back at another one.
 */
function entered(view: GoalsView, entrant: Entrant): Outcome {
  const { address, name, diskId, peerUrls } = entrant;
  const { roster, voters } = view;
  const known = roster.members.find((member) => member.diskId === diskId);
  if (known !== undefined) return { roster, id: known.id };
  const staying = roster.members.filter(({ goal }) => goal !== "gone");
  const namesakes = staying.filter((member) => member.name === name);
  const holders = staying.filter((one) => namesakes.some(({ id }) => id === one.id || id === one.replaces));
  const running = [...holders, ...staying.filter((member) => member.address === address)].find(({ id }) =>
    isConnected(view, id),
  );
  if (running !== undefined) {
    const what = holders.includes(running) ? `the name ${JSON.stringify(name)}` : `the address ${address}`;
    throw refusedChange("MEMBER_EXISTS", `a running member has ${what} already: give each member its own`);
  }
  // Those without a vote make way at once, and the new member takes over their task.
  const dropped = holders.filter(({ id }) => !voters.includes(id));
  const inherited = dropped.map((member) => predecessorOf(view, member));
  const old = [...holders, ...inherited].find((member) => member !== undefined && voters.includes(member.id));
  const kept = roster.members.filter((one) => !dropped.includes(one));
  const isWitness =
    old === undefined ? entrant.isWitness && !kept.some((one) => one.isWitness) : old.isWitness;
  if (isWitness && voters.length < 2)
    throw refusedChange("MEMBER_NEEDED", "a witness can join only when two other members have a vote");
  const member: Member = {
    id: roster.nextId,
    diskId,
    name,
    address,
    goal: dropped.at(-1)?.goal ?? goalOfNewcomer(view, kept, old?.id),
    ...(old === undefined ? {} : { replaces: old.id }),
    ...(isWitness ? { isWitness } : {}),
    ...(peerUrls === undefined ? {} : { peerUrls }),
  };
  const members = [...kept, member];
  return { roster: { ...roster, nextId: member.id + 1, members }, id: member.id };
}

const NEVER = Number.POSITIVE_INFINITY;

/** The member with this id. Throws if it cannot be replaced now. */
function replaceable(roster: Roster, id: ReplicaId): Member {
  const member = memberOf(roster, id);
  const successor = roster.members.find(({ replaces, goal }) => replaces === id && goal !== "gone");
  if (successor !== undefined) {
    throw refusedChange(
      "MEMBER_EXISTS",
      say`member ${nameOf(id)} is already being replaced, by member ${nameOf(successor.id)}: replace or remove that one if it is not to come`,
    );
  }
  return member;
}

function predecessorOf({ roster }: GoalsView, { replaces }: Member): Member | undefined {
  return roster.members.find(({ id }) => id === replaces);
}

/**
 * Throws if `member` could not get its vote even if it were running. A member that is down can always be replaced,
 * because several such replacements may work together where none works alone.
 */
function checkVote(view: GoalsView, { id, replaces }: Member): void {
  if (replaces !== undefined && !isConnected(view, replaces)) return;
  const voters = [...view.voters.filter((voter) => voter !== replaces), id];
  if (canWork({ ...view, linked: [...view.linked, id] }, voters)) return;
  throw needed(view, view.voters, "no other member can get a vote now");
}

/** `voters`: those among which some are missing. */
function needed(view: GoalsView, voters: readonly ReplicaId[], what: Words): MemberError {
  const missing = voters.filter((voter) => !isConnected(view, voter));
  return refusedChange(
    "MEMBER_NEEDED",
    say`${what}, because the leader has no connection to member ${listed(missing.map(nameOf), " and ")}; start those first, or replace or remove them`,
  );
}

function promoted(view: GoalsView, id: ReplicaId, again: boolean): Outcome {
  const { roster, voters, linked } = view;
  const member = memberOf(roster, id);
  if (voters.includes(id)) {
    if (again) return { roster, id };
    throw refusedChange("MEMBER_NOT_LEARNER", say`member ${nameOf(id)} votes already`);
  }
  const version = view.knownVersion(id);
  if (version > 0 && version < roster.version) {
    throw refusedChange(
      "MEMBER_TOO_OLD",
      say`member ${nameOf(id)} cannot vote: its release of Synod is too old for this cluster; install the release of the others`,
    );
  }
  if (!linked.includes(id) || member.diskId === undefined) {
    throw refusedChange(
      "MEMBER_BEHIND",
      say`member ${nameOf(id)} cannot vote yet: it is not connected to the leader`,
    );
  }
  if (!isReady(view, member)) {
    const left = view.chosenUpTo - view.syncedUpTo(id);
    throw refusedChange(
      "MEMBER_BEHIND",
      say`member ${nameOf(id)} cannot vote yet: it is ${left} log entries behind; try again later`,
    );
  }
  checkVote(view, member);
  return { roster: withMember(roster, { ...member, goal: "voter" }), id };
}

function removed(view: GoalsView, id: ReplicaId, again: boolean, leastVoters = 0): Outcome {
  const { roster, voters } = view;
  const member = roster.members.find((other) => other.id === id);
  if (again && member === undefined) return { roster, id };
  if (member?.goal === "gone") return { roster, id };
  const found = memberOf(roster, id);
  if (!voters.includes(id)) {
    // One that has voted is needed until the change is settled (V3).
    return {
      roster: found.wasVoter ? withMember(roster, { ...found, goal: "gone" }) : without(roster, found),
      id,
    };
  }
  const goneOnes = roster.members.filter(({ goal }) => goal === "gone").map((other) => other.id);
  const left = voters.filter((voter) => voter !== id && !goneOnes.includes(voter));
  if (left.every((voter) => voter === view.membership.witness)) {
    throw refusedChange(
      "MEMBER_NEEDED",
      say`member ${nameOf(id)} cannot be removed: no other member has a vote`,
    );
  }
  if (left.length < leastVoters)
    throw refusedChange("MEMBER_NEEDED", say`without member ${nameOf(id)}, too few would have a vote`);
  if (!canWork(view, left))
    throw needed(view, left, say`member ${nameOf(id)} cannot be removed now: it is needed`);
  return { roster: withMember(roster, { ...found, goal: "gone" }), id };
}

/** Throws a `MemberError` if the cluster cannot have such quorums, or could not work with them now. */
export function checkQuorums(view: GoalsView, sizes: QuorumSizes): void {
  const { voters } = view;
  const refusal = sizesRefusal(voters.length, sizes);
  if (refusal !== null) throw refusedChange("BAD_QUORUMS", refusal);
  const needed = Math.max(sizes.accept, sizes.prepare);
  const missing = voters.filter((voter) => !isConnected(view, voter));
  if (voters.length - missing.length >= needed) return;
  throw refusedChange(
    "BAD_QUORUMS",
    say`quorums of ${needed} need more members than are running: start member ${listed(missing.map(nameOf), " and ")} first`,
  );
}

/** Whether the members that are connected now are enough to work with `voters`, and to settle that change (V3). */
export function canWork(view: GoalsView, voters: readonly ReplicaId[]): boolean {
  const after = withWitness(membershipAfter(view.membership, voters), witnessAmong(view.roster, voters));
  const connected = [view.self, ...view.linked];
  return spareVoters(after, connected) >= 0 && canSettle(after, connected);
}

/** Whether `member` was removed, or another one has taken over its vote. */
export function isLeaving({ roster, voters }: GoalsView, { id, goal }: Member): boolean {
  if (goal === "gone") return true;
  return roster.members.some(({ id: other, replaces }) => replaces === id && voters.includes(other));
}

/**
 * Whether a connected member has what it needs to vote. A witness needs nothing: the replicas with a state have
 * everything from before its time (V3).
 */
export function isReady(view: GoalsView, { id, isWitness }: Member): boolean {
  return isWitness === true || view.hasCaughtUp(id);
}

export function isConnected({ self, linked }: Pick<GoalsView, "self" | "linked">, id: ReplicaId): boolean {
  return id === self || linked.includes(id);
}

function memberOf(roster: Roster, id: ReplicaId): Member {
  const member = roster.members.find((other) => other.id === id);
  if (member !== undefined && member.goal !== "gone") return member;
  const ids = roster.members.filter(({ goal }) => goal !== "gone").map((other) => other.id);
  throw refusedChange(
    "MEMBER_NOT_FOUND",
    say`the cluster has no member ${nameOf(id)}: its members are ${listed(ids.map(nameOf))}`,
  );
}

/** `except`: members that may have it. */
function checkAddress(roster: Roster, address: string, except: readonly ReplicaId[]): void {
  const other = roster.members.find((member) => member.address === address && !except.includes(member.id));
  if (other === undefined) return;
  throw refusedChange("MEMBER_EXISTS", say`member ${nameOf(other.id)} has the address ${address} already`);
}

function withMember(roster: Roster, member: Member): Roster {
  return { ...roster, members: roster.members.map((other) => (other.id === member.id ? member : other)) };
}

function without(roster: Roster, { id }: Member): Roster {
  return { ...roster, members: roster.members.filter((other) => other.id !== id) };
}
