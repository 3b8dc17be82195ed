// What every running replica does about the roster, whether it leads or not: it connects to the members in it, tells
// the leader what is to be in it about itself, and stops once it has been removed.

import { allKnow } from "../../../base/protocol-versions.js";
import type { ClusterMember } from "../../../paxos/cluster/genesis.js";
import { type Roster, wasRemoved, withMixedEngines } from "../../../paxos/cluster/roster.js";
import { fault, listed, replicaOf, say } from "../../faults/sentence.js";
import { isBusy } from "../calls/errors.js";
import { Topic } from "../calls/questions.js";
import { KnownPeers } from "../members/known-peers.js";
import { hasOptions } from "../members/leader-settings.js";
import { MemberError, MemberRemoved } from "../members/member-error.js";
import { completed } from "../members/member-status.js";
import { decodeAnswer, encodeRequest } from "../members/requests.js";
import type { Joining } from "./joining.js";
import { askOnceKnown, type Caller } from "./member-path.js";
import { PreferredLeader } from "./preferred-leader.js";
import type { Running } from "./running.js";

/** How long to wait before this replica introduces itself again, if the others do not know it yet. */
const INTRODUCE_MS = 1000;
/** How long a removed replica goes on, so that whoever asked it for the removal still gets an answer. */
const DEPART_MS = 500;

export class RosterWatch<C, R, Q, A> {
  readonly #replica: Caller;
  readonly #joined: Joining<C, R, Q, A>;
  readonly #running: Running<C, R, Q, A>;
  readonly #peers: KnownPeers;
  readonly preferred: PreferredLeader<C, R, Q, A>;
  /** What was seen last: nothing is to be done until one of them changes. */
  #seen: readonly unknown[] = [];
  /**
   * Whether the leader knows what this replica says about itself. Once that is in the roster, this replica does not
   * repeat it in this run, so that `updateMember` has the last word.
   */
  #isIntroduced = false;
  #introducing: unknown = null;
  /** Whether it was reported that the leader refuses the name of this replica. */
  #isRefusalTold = false;
  /** The last difference between engines that was reported. */
  #engines = "";
  /** Not null while this replica tells the leader its options. */
  #entering: unknown = null;
  /** Not null once this replica was removed. */
  #departing: unknown = null;

  constructor(replica: Caller, joined: Joining<C, R, Q, A>, running: Running<C, R, Q, A>) {
    this.#replica = replica;
    this.#joined = joined;
    this.#running = running;
    this.#peers = new KnownPeers(joined.surroundings.options);
    this.preferred = new PreferredLeader(joined, running);
  }

  /** Call this when the leader or the state may have changed. It is often called in vain. */
  changed(): void {
    const { roster, leader, voters, isLeading, reconciler } = this.#running;
    const now = [roster, leader, voters, isLeading, reconciler.isSettled];
    const before = this.#seen;
    if (now.every((value, i) => value === before[i])) return;
    this.#seen = now;
    const isSaved = this.#joined.opened.executor.roster !== null;
    if (isSaved && roster !== before[0]) this.#follow(roster);
    // The next leader may have been started with other settings.
    if (!isSaved && leader !== before[1]) this.#isIntroduced = false;
    reconciler.reconcile();
    this.preferred.changed();
    this.#enterOptions();
    void this.#introduce();
  }

  #follow(roster: Roster): void {
    const { peers, opened, surroundings } = this.#joined;
    const { options, events } = surroundings;
    const { clock, cluster } = options;
    peers.knowMembers(roster.members);
    // The next start recognizes its directory by this name, and the roster may still have that of a predecessor.
    const ownName = options.about?.name ?? cluster.members.find(({ id }) => id === options.id)?.name;
    const known = roster.members.flatMap((member): ClusterMember[] => {
      const { id, address, name: listed } = completed(member, cluster.members);
      const name = id === options.id ? (ownName ?? listed) : listed;
      if (address === undefined) return [];
      return [name === undefined ? { id, address } : { id, address, name }];
    });
    const own = roster.members.find(({ id }) => id === options.id);
    const isAnnounced = String(own?.peerUrls) === String(options.about?.peerUrls);
    opened
      .saveMembers(known, isAnnounced ? options.given : undefined)
      .catch((error: Error) => events.onBroken(error));
    this.#peers.know(roster);
    this.#compareEngines(roster);
    if (!wasRemoved(roster, options.id)) return;
    this.#departing ??= clock.at(clock.now() + DEPART_MS, () =>
      events.onBroken(new MemberRemoved(options.id)),
    );
  }

  #compareEngines(roster: Roster): void {
    const engines = listed(
      withMixedEngines(roster).map(({ id, engine }) => say`${replicaOf(id)} has ${engine!}`),
    );
    const isNews = String(engines) !== this.#engines;
    this.#engines = String(engines);
    if (!isNews || this.#engines === "") return;
    const advice = "a command may give different results, so run the same on all of them";
    this.#joined.surroundings.events.onFault(fault("ENGINES_DIFFER", engines, `: ${advice}`));
  }

  async #introduce(): Promise<void> {
    const replica = this.#replica;
    if (this.#isIntroduced || this.#introducing !== null || replica.leader === 0 || !replica.isOpen) return;
    const { id, cluster, about, keepsUrl, clock } = this.#joined.surroundings.options;
    this.#introducing = clock.at(clock.now() + INTRODUCE_MS, () => {
      this.#introducing = null;
      void this.#introduce();
    });
    const own = cluster.members.find((member) => member.id === id);
    const clients = this.#running.isWitness ? { clientUrls: [] } : {};
    const { identity, held } = this.#joined.opened;
    const { engine } = held.machine;
    const all = { ...own, ...about, ...clients, ...(engine && { engine }), id, diskId: identity.diskId };
    const { address: _, peerUrls: __, ...withoutUrl } = all;
    const member = keepsUrl === true ? withoutUrl : all;
    try {
      const question = encodeRequest({ kind: "introduce", member });
      this.#isIntroduced = decodeAnswer(await replica.askLeader(question, { topic: Topic.members })) === id;
    } catch (error) {
      // It introduces itself again soon.
      if (!(error instanceof MemberError) || this.#isRefusalTold) return;
      this.#isRefusalTold = true;
      this.#joined.surroundings.events.onFault(`the cluster refuses this member's name: ${error.message}`);
    }
  }

  /** Tells the leader its priority and lease, if this replica was started with other ones than last time. */
  #enterOptions(): void {
    const { options, events } = this.#joined.surroundings;
    const { id, clock, leaderOptions = {} } = options;
    const { roster } = this.#running;
    const own = roster.members.find((member) => member.id === id && member.goal !== "gone");
    if (own === undefined || hasOptions(own, leaderOptions) || !allKnow(roster, "leaderLeasesAndPriorities"))
      return;
    if (this.#entering !== null || !this.#replica.isOpen) return;
    this.#entering = clock.at(clock.now() + INTRODUCE_MS, () => {
      this.#entering = null;
      this.#enterOptions();
    });
    askOnceKnown(this.#replica, { kind: "options", id, options: leaderOptions }).catch((error) => {
      // It asks again soon.
      if (!isBusy(error) && !(error instanceof MemberError)) events.onBroken(error);
    });
  }

  stop(): void {
    this.#peers.stop();
    this.preferred.stop();
    for (const timer of [this.#introducing, this.#entering, this.#departing]) {
      if (timer !== null) this.#replica.options.clock.cancel(timer);
    }
  }
}
