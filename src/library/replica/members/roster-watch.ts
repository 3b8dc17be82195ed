// What every running replica does about the roster, whether it leads or not: it connects to the members in it, tells
// the leader what is to be in it about itself, and stops once it has been removed.

import type { ClusterMember } from "../../../paxos/cluster/genesis.js";
import {
  type LeaderOptions,
  type Roster,
  wasRemoved,
  withMixedEngines,
} from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { fault, listed, REPLICA, replicaOf, say } from "../../faults/sentence.js";
import type { GivenSettings } from "../../wal/identity.js";
import { isBusy } from "../calls/errors.js";
import { Topic } from "../calls/questions.js";
import type { EngineEvents } from "../ports.js";
import { KnownPeers, type KnownPeersOptions } from "./known-peers.js";
import { hasOptions } from "./leader-settings.js";
import { MemberError, MemberRemoved } from "./member-error.js";
import { askOnceKnown, type LocalReplica } from "./member-path.js";
import { completed } from "./member-status.js";
import { type About, decodeAnswer, encodeRequest } from "./requests.js";

/** How long to wait before this replica introduces itself again, if the others do not know it yet. */
const INTRODUCE_MS = 1000;
/** How long a removed replica goes on, so that whoever asked it for the removal still gets an answer. */
const DEPART_MS = 500;

export interface RosterWatchPorts {
  /** As in `EngineOptions`. */
  readonly options: KnownPeersOptions & {
    readonly about?: About | undefined;
    readonly given?: GivenSettings | undefined;
    readonly keepsUrl?: boolean | undefined;
    readonly leaderOptions?: LeaderOptions | undefined;
  };
  readonly events: Pick<EngineEvents, "onFault" | "onBroken">;
  readonly diskId: string;
  readonly engine: string | undefined;
  /** Whether the start has found slots in the log whose results it cannot compare with those from before. */
  readonly hasUncheckedReplay: boolean;
  readonly state: {
    readonly roster: Roster;
    readonly leader: ReplicaId;
    readonly voters: readonly ReplicaId[];
    readonly isLeading: boolean;
    readonly isWitness: boolean;
    readonly reconciler: { readonly isSettled: boolean };
  };
  /** Whether the roster comes from the log, and not from the genesis. */
  isSaved(): boolean;
  knowMembers(members: Roster["members"]): void;
  saveMembers(members: readonly ClusterMember[], given?: GivenSettings): void;
  /** Something in `state` has changed. */
  onChanged(): void;
}

export class RosterWatch {
  readonly #replica: LocalReplica;
  readonly #ports: RosterWatchPorts;
  readonly #peers: KnownPeers;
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
  #isNewEngineTold = false;
  /** Not null while this replica tells the leader its options. */
  #entering: unknown = null;
  /** Not null once this replica was removed. */
  #departing: unknown = null;

  constructor(replica: LocalReplica, ports: RosterWatchPorts) {
    this.#replica = replica;
    this.#ports = ports;
    this.#peers = new KnownPeers(ports.options);
  }

  /** Call this when the leader or the state may have changed. It is often called in vain. */
  changed(): void {
    const { roster, leader, voters, isLeading, reconciler } = this.#ports.state;
    const now = [roster, leader, voters, isLeading, reconciler.isSettled];
    const before = this.#seen;
    if (now.every((value, i) => value === before[i])) return;
    this.#seen = now;
    const isSaved = this.#ports.isSaved();
    if (isSaved && roster !== before[0]) this.#follow(roster);
    // The next leader may have been started with other settings.
    if (!isSaved && leader !== before[1]) this.#isIntroduced = false;
    this.#ports.onChanged();
    this.#enterOptions();
    void this.#introduce();
  }

  #follow(roster: Roster): void {
    const { options, events } = this.#ports;
    const { clock, cluster } = options;
    this.#ports.knowMembers(roster.members);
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
    this.#ports.saveMembers(known, isAnnounced ? options.given : undefined);
    this.#peers.know(roster);
    this.#compareEngines(roster);
    this.#compareWithLastStart(own?.engine);
    if (!wasRemoved(roster, options.id)) return;
    this.#departing ??= clock.at(clock.now() + DEPART_MS, () =>
      events.onBroken(new MemberRemoved(options.id)),
    );
  }

  /** If all replicas have changed together, no digest shows that a command has got another result. */
  #compareWithLastStart(earlier: string | undefined): void {
    const { engine, hasUncheckedReplay, options, events } = this.#ports;
    if (!hasUncheckedReplay || this.#isNewEngineTold || !earlier || !engine || earlier === engine) return;
    this.#isNewEngineTold = true;
    events.onFault(
      fault(
        "ENGINES_DIFFER",
        say`${replicaOf(options.id)} had ${earlier}, and repeats its last commands with ${engine}: they may give other results `,
        "than before, so check what was written just before it stopped",
      ),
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
    this.#ports.events.onFault(fault("ENGINES_DIFFER", engines, `: ${advice}`));
  }

  async #introduce(): Promise<void> {
    const replica = this.#replica;
    if (this.#isIntroduced || this.#introducing !== null || replica.leader === 0 || !replica.isOpen) return;
    const { id, cluster, about, keepsUrl, clock } = this.#ports.options;
    this.#introducing = clock.at(clock.now() + INTRODUCE_MS, () => {
      this.#introducing = null;
      void this.#introduce();
    });
    const own = cluster.members.find((member) => member.id === id);
    const clients = this.#ports.state.isWitness ? { clientUrls: [] } : {};
    const { diskId, engine } = this.#ports;
    const all = { ...own, ...about, ...clients, ...(engine && { engine }), id, diskId };
    const { address: _, peerUrls: __, ...withoutUrl } = all;
    const member = keepsUrl === true ? withoutUrl : all;
    try {
      const question = encodeRequest({ kind: "introduce", member });
      this.#isIntroduced = decodeAnswer(await replica.askLeader(question, { topic: Topic.members })) === id;
    } catch (error) {
      // It introduces itself again soon.
      if (!(error instanceof MemberError) || this.#isRefusalTold) return;
      this.#isRefusalTold = true;
      this.#ports.events.onFault(say`the cluster refuses this ${REPLICA}'s name: ${error.message}`);
    }
  }

  /** Tells the leader its priority and lease, if this replica was started with other ones than last time. */
  #enterOptions(): void {
    const { options, events } = this.#ports;
    const { id, clock, leaderOptions = {} } = options;
    const { roster } = this.#ports.state;
    const own = roster.members.find((member) => member.id === id && member.goal !== "gone");
    if (own === undefined || hasOptions(own, leaderOptions) || !this.#replica.takesCommands) return;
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
    for (const timer of [this.#introducing, this.#entering, this.#departing]) {
      if (timer !== null) this.#replica.options.clock.cancel(timer);
    }
  }
}
