// Logs what happens to the cluster, one line for each change: of the leader and its lease, of the members, and of the
// connections to them. Lines about another replica have its id in the field `peer` or `leader`.

import { type Roster, wasRemoved } from "../../../paxos/cluster/roster.js";
import type { Ballot, ReplicaId } from "../../../paxos/terms/ballot.js";
import { type LeaseTerms, reliedMs } from "../../../paxos/terms/lease-terms.js";
import type { Membership, Memberships } from "../../../paxos/terms/membership.js";
import { listed, REPLICA, replicaOf, type Sentence, say, type Words, worded } from "../../faults/sentence.js";
import type { Wording } from "../../faults/wording.js";
import type { Clock } from "../ports.js";
import type { ReplicaConfig } from "../replica-config.js";
import type { Logger } from "../status.js";
import { isSameLease } from "./leader-settings.js";
import type { LocalReplica } from "./member-path.js";
import { listMembers, type MemberStatus } from "./member-status.js";
import { quorumsOf } from "./quorum-status.js";

/**
 * Two replicas connect to each other at once, and a busy machine may be without a link for a moment while they choose
 * one. So a link younger than this counts as lost only if there is none after this time.
 */
const SETTLE_MS = 1000;

/** A cluster that grows, or replaces a member, has two voters for a while. */
const TWO_VOTERS_MS = 10 * 60_000;

interface LoggedLink {
  isUp: boolean;
  readonly settledAt: number;
  timer: unknown;
}

export interface ClusterLogPorts {
  readonly options: ReplicaConfig & {
    readonly clock: Clock;
    readonly heartbeatMs: number;
    readonly electionMs: number;
    readonly wording?: Wording | undefined;
    readonly policy?: { readonly size: number } | undefined;
  };
  readonly peers: { readonly linked: readonly ReplicaId[] };
  readonly executor: { readonly memberships: Memberships | null };
  roster(): Roster | null;
  isOpen(): boolean;
}

interface LoggedState {
  readonly roster: Roster;
  readonly unsoundReason: string | null;
}

export class ClusterLog {
  readonly #logger: Logger;
  readonly #ports: ClusterLogPorts;
  /** The leader that was logged last. */
  #leader: ReplicaId = 0;
  /** Runs from the loss of the leader until that is logged. */
  #leaderless: unknown = null;
  /** Of each replica that has ever been connected. */
  readonly #links = new Map<ReplicaId, LoggedLink>();
  /** Null until they were logged for the first time. */
  #members: readonly MemberStatus[] | null = null;
  #roster: Roster | null = null;
  #membership: Membership | null = null;
  /** Runs while there are two voters, until that is logged. */
  #twoVoters: unknown = null;
  #hasWarnedOfTwo = false;

  constructor(logger: Logger, ports: ClusterLogPorts) {
    this.#logger = logger;
    this.#ports = ports;
  }

  /** A handover or a quick election is one change, so the moment between two leaders is not logged. */
  onLeader(leader: ReplicaId, ballot: Ballot): void {
    const { clock, electionMs } = this.#ports.options;
    this.#endLeaderless();
    if (leader === this.#leader) return;
    if (leader !== 0) {
      this.#leader = leader;
      this.#log("info", { leader, ballot }, say`${replicaOf(leader)} leads`);
      return;
    }
    this.#leaderless = clock.at(clock.now() + 2 * electionMs, () => {
      this.#leaderless = null;
      this.#leader = 0;
      if (this.#ports.isOpen()) this.#log("warn", { leader, ballot }, "no leader");
    });
  }

  onLinks(): void {
    const { clock } = this.#ports.options;
    const { linked } = this.#ports.peers;
    for (const peer of linked.filter((one) => this.#isNeeded(one))) {
      const link = this.#links.get(peer);
      if (link?.isUp === true) continue;
      this.#links.set(peer, { isUp: true, settledAt: clock.now() + SETTLE_MS, timer: null });
      this.#log(
        "info",
        { peer },
        link ? say`${replicaOf(peer)} is back` : say`connected to ${replicaOf(peer)}`,
      );
    }
    for (const [peer, link] of this.#links) {
      if (!link.isUp || linked.includes(peer)) continue;
      if (clock.now() >= link.settledAt) this.#checkLost(peer, link);
      else link.timer ??= clock.at(clock.now() + SETTLE_MS, () => this.#checkLost(peer, link));
    }
  }

  #checkLost(peer: ReplicaId, link: LoggedLink): void {
    if (link.timer !== null) this.#ports.options.clock.cancel(link.timer);
    link.timer = null;
    if (this.#ports.peers.linked.includes(peer)) return;
    link.isUp = false;
    if (this.#isNeeded(peer)) this.#log("warn", { peer }, say`lost the connection to ${replicaOf(peer)}`);
  }

  /** A connection does not matter if the member on either side is being removed, or has been. */
  #isNeeded(peer: ReplicaId): boolean {
    const roster = this.#ports.roster();
    if (roster === null) return true;
    const isGoing = (one: ReplicaId) =>
      wasRemoved(roster, one) || roster.members.some(({ id, goal }) => id === one && goal === "gone");
    return !isGoing(peer) && !isGoing(this.#ports.options.id);
  }

  /** Logs the members, and from now on their changes. */
  follow(running: LoggedState, waiters: LocalReplica["waiters"]): void {
    this.#onState(running);
    waiters.observe(() => this.#onState(running));
  }

  /** It is called after every slot, mostly in vain, so it reads no more of `state` than it needs. */
  #onState(state: LoggedState): void {
    const { roster } = state;
    // These voters belong to the roster. After a snapshot, the core has outdated ones for a moment.
    const { membership } = this.#ports.executor.memberships!.newest;
    if (roster === this.#roster && membership === this.#membership) return;
    const { id: self, cluster } = this.#ports.options;
    // A new member, or one that rebuilds its state, first goes through changes that are long past.
    if (state.unsoundReason !== null || self >= roster.nextId) return;
    const before = this.#members;
    const earlier = this.#membership;
    this.#onLease(roster.lease);
    this.#onVoters(membership.voters.length);
    const members = listMembers(roster, membership.voters, cluster.members);
    this.#members = members;
    this.#roster = roster;
    this.#membership = membership;
    if (before === null || earlier === null) {
      this.#log("info", {}, say`the cluster has ${listed(members.map(described), "; ")}`);
      return;
    }
    for (const member of members) {
      const old = before.find(({ id }) => id === member.id);
      const isAway = member.goal === "voter" && !members.some(({ replaces }) => replaces === member.id);
      if (old?.isVoter && !member.isVoter && isAway)
        this.#log("info", { peer: member.id }, say`${replicaOf(member.id)} has no vote while it is away`);
      for (const text of changesOf(old, member)) this.#log("info", { peer: member.id }, text);
    }
    // This replica reports its own removal when it stops.
    for (const { id } of before.filter(({ id }) => id !== self && !members.some((one) => one.id === id))) {
      this.#log("info", { peer: id }, say`${replicaOf(id)} was removed from the cluster`);
    }
    const then = quorumsOf(earlier);
    const now = quorumsOf(membership);
    const isResized = now.accept.size !== then.accept.size || now.prepare.size !== then.prepare.size;
    if (isResized && String(earlier.voters) === String(membership.voters)) {
      const sizes = `${now.accept.size} to accept, ${now.prepare.size} to prepare`;
      this.#log("info", {}, `the quorum sizes were changed: ${sizes}`);
    }
  }

  /** Two voters are less available than one. It is no alarm, because an operator may want the second copy. */
  #onVoters(count: number): void {
    const { clock, cluster, policy } = this.#ports.options;
    if (count !== 2 || this.#hasWarnedOfTwo) {
      this.#endTwoVoters();
      return;
    }
    const isIntended = (policy?.size ?? cluster.members.length) === 2;
    this.#twoVoters ??= clock.at(clock.now() + (isIntended ? 0 : TWO_VOTERS_MS), () => {
      this.#hasWarnedOfTwo = true;
      const text = say`the cluster has only two voters, so it stops when either one fails: add a third ${REPLICA}, which may be small and far away`;
      this.#log("warn", {}, text);
    });
  }

  #endTwoVoters(): void {
    if (this.#twoVoters !== null) this.#ports.options.clock.cancel(this.#twoVoters);
    this.#twoVoters = null;
  }

  /** Any member's options can change it, so an operator must be able to see when that was. */
  #onLease(terms: LeaseTerms | undefined): void {
    if (isSameLease(terms, this.#roster?.lease)) return;
    if (terms === undefined) {
      this.#log("info", {}, "the leader lease was turned off");
      return;
    }
    this.#log(
      "info",
      {},
      `the leader lease is ${terms.ms} ms, for clocks that drift up to ${Number((100 * terms.drift).toPrecision(6))}%`,
    );
    const { heartbeatMs } = this.#ports.options;
    if (reliedMs(terms) > heartbeatMs) return;
    this.#log(
      "warn",
      {},
      `the leader lease ends between heartbeats, which come every ${heartbeatMs} ms: make it longer`,
    );
  }

  #log(level: "info" | "warn", fields: object, words: Words): void {
    const { id, wording } = this.#ports.options;
    this.#logger[level]({ replica: id, ...fields }, worded(words, wording));
  }

  stop(): void {
    this.#endTwoVoters();
    this.#endLeaderless();
    for (const { timer } of this.#links.values()) {
      if (timer !== null) this.#ports.options.clock.cancel(timer);
    }
  }

  #endLeaderless(): void {
    if (this.#leaderless !== null) this.#ports.options.clock.cancel(this.#leaderless);
    this.#leaderless = null;
  }
}

function described({ id, address, isVoter, isWitness, priority }: MemberStatus): Sentence {
  const notes = [
    address,
    isWitness && "witness",
    !isVoter && "learner",
    priority && `priority ${priority}`,
  ].filter(Boolean);
  return notes.length === 0 ? replicaOf(id) : say`${replicaOf(id)} (${notes.join(", ")})`;
}

/** `old` is undefined if the member is new. Several changes can become known at once. */
function changesOf(old: MemberStatus | undefined, now: MemberStatus): Sentence[] {
  const { address, replaces } = now;
  const who = replicaOf(now.id);
  const instead = replaces === undefined ? "" : say` in place of ${replicaOf(replaces)}`;
  const changes: Sentence[] = [];
  if (old === undefined) {
    changes.push(
      say`${who} was added at ${address}${now.goal === "learner" ? " as a learner" : ""}${instead}`,
    );
  }
  if (now.hasStarted && old?.hasStarted !== true) changes.push(say`${who} has joined the cluster`);
  if (now.isVoter && old?.isVoter !== true) changes.push(say`${who} was promoted: it now votes${instead}`);
  if (old?.priority !== now.priority) changes.push(say`${who} now has priority ${now.priority ?? 0}`);
  if (old === undefined) return changes;
  // What was unknown before is no change.
  const differs = (then: string, since: string) => then !== "" && then !== since;
  if (differs(old.name, now.name)) changes.push(say`${who} was renamed: its name was "${old.name}"`);
  if (differs(old.address, address)) changes.push(say`${who} has moved from ${old.address} to ${address}`);
  else if (differs(old.peerUrls.join(), now.peerUrls.join()))
    changes.push(say`${who} has a new peer URL: ${now.peerUrls.join(", ")}`);
  if (differs(old.clientUrls.join(), now.clientUrls.join()))
    changes.push(say`${who} has new client URLs: ${now.clientUrls.join(", ")}`);
  return changes;
}
