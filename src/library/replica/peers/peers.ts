// Keeps track of the connections to the other replicas, forms the cluster, and then passes on their messages. Rule: a
// replica with another disk than in the genesis is sent the genesis, but its messages are ignored (G2). So are those
// of a replica with another history (G12).

import { SINCE } from "../../../base/protocol-versions.js";
import type { ClusterConfig } from "../../../paxos/cluster/genesis.js";
import { type Roster, wasRemoved } from "../../../paxos/cluster/roster.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import {
  holdersOf,
  type Membership,
  type Memberships,
  majorityOf,
  quorumName,
  spareVoters,
} from "../../../paxos/terms/membership.js";
import { errorOf, REPLICA, say, type Words, worded } from "../../faults/sentence.js";
import type { Wording } from "../../faults/wording.js";
import { type Caller, type Hello, skippedReleaseText, tooOldText } from "../../wire/handshake.js";
import type { Answer, Inquiry } from "../../wire/newcomer.js";
import type { BundleMessage, PeerMessage } from "../../wire/peer-message.js";
import { isProgramMessage, type ProgramMessage } from "../../wire/question-messages.js";
import { isSnapshotMessage, type SnapshotMessage } from "../../wire/snapshot-messages.js";
import { MemberRemoved } from "../members/member-error.js";
import { listMembers } from "../members/member-status.js";
import { MissingMembers, named } from "../members/missing-members.js";
import type {
  Clock,
  EngineEvents,
  Identity,
  LinkFault,
  LinkProgress,
  Network,
  NetworkHandlers,
} from "../ports.js";
import { type Bootstrap, type BootstrapStep, newDiskFault } from "./bootstrap.js";
import { Forks, type ForksPorts } from "./forks.js";
import type { KnownRuns } from "./known-runs.js";
import { answerTo } from "./newcomers.js";
import { Rivals, type RivalsOptions } from "./rivals.js";

/** Longer than the restart of a replica with little data. */
const RESTART_MS = 3000;
/** The cluster still works, so this can wait for a replica with much data, or for a reboot. */
const LONG_RESTART_MS = 30_000;
/** The members of a new cluster that are started together connect within this time. */
const FIRST_START_MS = 3000;

export interface PeersOptions
  extends Pick<RivalsOptions, "isRestored" | "onOusted">,
    Pick<ForksPorts, "history" | "onOutvoted"> {
  readonly self: ReplicaId;
  readonly members: ClusterConfig["members"];
  readonly clusterId: string;
  /** A replica that does not know this protocol version is refused (V8). */
  readonly oldestVersion: number;
  readonly shards?: number | undefined;
  readonly bootstrap: Bootstrap;
  readonly runs: KnownRuns;
  /** Who belongs to the cluster; null if it is not formed yet. */
  readonly roster: () => Roster | null;
  readonly network: Network;
  readonly clock: Clock;
  readonly saveGenesis: (bytes: Uint8Array) => Promise<void>;
  /**
   * All members have saved the genesis, so this replica may vote. Called again with every connection until `attach` is
   * called.
   */
  onComplete(): void;
  readonly events: EngineEvents;
  readonly wording?: Wording | undefined;
}

/** Gets the messages once the cluster is formed. */
export interface Participant {
  post(event: Event): void;
  onCarrying(peer: ReplicaId, progress: LinkProgress | undefined): void;
  onSnapshot(from: ReplicaId, message: SnapshotMessage): void;
  onProgram(from: ReplicaId, message: ProgramMessage): void;
  onBundle(from: ReplicaId, message: BundleMessage): void;
  /** The history of a peer has been compared with the own. */
  onCompared(): void;
}

export class Peers implements NetworkHandlers {
  readonly wording: Wording | undefined;
  readonly forks: Forks;
  readonly #options: PeersOptions;
  readonly #forming: MissingMembers;
  readonly #rivals: Rivals;
  readonly #majority: MissingMembers;
  readonly #reserve: MissingMembers;
  readonly #linked = new Set<ReplicaId>();
  /** The newest protocol version that each replica knows which has ever been connected, or tried to. */
  readonly #versions = new Map<ReplicaId, number>();
  /** Those that have sent nothing over their link yet, so they may still refuse this replica. */
  readonly #unconfirmed = new Map<ReplicaId, Identity>();
  /** Replicas whose connection was lost. */
  readonly #down = new Set<ReplicaId>();
  /** Null until the cluster is formed. */
  #participant: Participant | null = null;
  #membership: Membership;
  /** Settles when the genesis has been saved. */
  #saving: Promise<unknown> = Promise.resolve();
  #isStopped = false;
  /** Number of messages that were ignored. */
  ignored = 0;

  constructor(options: PeersOptions) {
    this.#options = options;
    this.wording = options.wording;
    const { members, clock, events, bootstrap } = options;
    this.#forming = new MissingMembers({
      members: () => members,
      clock,
      events,
      graceMs: FIRST_START_MS,
      reportsEachChange: true,
      missing: () => bootstrap.awaited,
      reason: (names) =>
        say`waiting for ${names}: all ${REPLICA}s must be running when a cluster starts for the first time`,
      relief: () =>
        bootstrap.isDiskUnknown ? null : say`all ${REPLICA}s are connected, and form the cluster`,
    });
    this.#rivals = new Rivals(options);
    this.forks = new Forks({
      ...options,
      voters: () => this.#membership.voters,
      send: (to, message) => {
        if (bootstrap.listensTo(to)) options.network.send([to], message);
      },
      deliver: (from, message) => this.onMessage(from, message),
      onCompared: (peer, hasChanged) => {
        if (hasChanged) this.#onForkChanged(peer);
        this.#participant?.onCompared();
      },
    });
    this.#majority = new MissingMembers({
      members: () => this.members,
      clock,
      events,
      graceMs: RESTART_MS,
      missing: () => (this.#isFormed && this.toleratedFailures < 0 ? this.#unlinked : []),
      reason: (names) =>
        say`this ${REPLICA} cannot reach a ${quorumName(this.#membership)} of its cluster: it has no connection to ${names}; start those that are down, or check the network`,
      relief: () => say`this ${REPLICA} can reach a ${quorumName(this.#membership)} of its cluster again`,
    });
    this.#reserve = new MissingMembers({
      members: () => this.members,
      clock,
      events,
      graceMs: LONG_RESTART_MS,
      missing: () => (this.#isFormed && this.toleratedFailures === 0 ? this.#unlinked : []),
      reason: (names) =>
        say`one more failure would stop the cluster: this ${REPLICA} has no connection to ${names}; start or replace those that are down, or check the network`,
      relief: () => (this.toleratedFailures > 0 ? "the cluster can survive a failure again" : null),
    });
    this.#membership = majorityOf(members.map(({ id }) => id));
  }

  /** Connected replicas whose messages are not ignored. */
  get linked(): ReplicaId[] {
    return [...this.#linked].filter((peer) => this.#listensTo(peer));
  }

  #listensTo(peer: ReplicaId): boolean {
    return this.#options.bootstrap.listensTo(peer) && !this.forks.has(peer);
  }

  #onForkChanged(peer: ReplicaId): void {
    const { events } = this.#options;
    if (this.forks.has(peer)) events.onFault(this.forks.alarm!);
    this.#participant?.post({ kind: this.#listensTo(peer) ? "linkUp" : "linkDown", peer });
    this.#linksChanged();
    events.onLinks();
  }

  get alarms(): readonly Words[] {
    return [...this.#forming.alarms, ...this.#majority.alarms, ...this.#reserve.alarms];
  }

  /** Why callers may have to wait, as the end of a sentence. `leader`: the known leader, or 0. */
  explain(leader: ReplicaId): string {
    if (this.#forming.reason !== null) return worded(say`: ${this.#forming.reason}`, this.wording);
    if (leader !== 0) return "";
    const members = this.members;
    const missing = this.#unlinked;
    const links =
      missing.length === 0 ? "" : say`, and this ${REPLICA} has no connection to ${named(members, missing)}`;
    return worded(say`: the cluster has no known leader${links}`, this.wording);
  }

  /** With their present addresses, which the settings may not have. */
  get members(): ClusterConfig["members"] {
    const { roster, members } = this.#options;
    return listMembers(roster(), [], members).filter(({ address }) => address !== "");
  }

  get #unlinked(): ReplicaId[] {
    const { self } = this.#options;
    return this.#membership.voters.filter((id) => id !== self && !this.#linked.has(id));
  }

  get #isFormed(): boolean {
    return this.#options.bootstrap.isComplete;
  }

  /**
   * How many more replicas the cluster can lose, as far as this one knows: those without a connection to it count as
   * lost. Negative if the others are no quorum.
   */
  get toleratedFailures(): number {
    return spareVoters(this.#membership, [this.#options.self, ...this.linked]);
  }

  /** Who votes has changed: a replica with another disk than its vote needs is no longer listened to (G2). */
  know(memberships: Memberships): void {
    this.#membership = memberships.newest.membership;
    this.#recheck(() => this.#options.bootstrap.know(memberships));
  }

  /** The same for members that do not vote. */
  knowMembers(members: Roster["members"]): void {
    this.#recheck(() => this.#options.bootstrap.knowMembers(members));
  }

  #recheck(know: () => readonly BootstrapStep[]): void {
    const before = this.linked;
    const { self, bootstrap, events } = this.#options;
    for (const step of know()) this.#do(step);
    // It joined as if it were new, and has now learned that there was another one with its id.
    if (bootstrap.isDiskUnknown) events.onBroken(errorOf(Error, newDiskFault(self)));
    const after = this.linked;
    for (const peer of before) {
      if (!after.includes(peer)) this.#participant?.post({ kind: "linkDown", peer });
    }
    this.#linksChanged();
  }

  #linksChanged(): void {
    this.#majority.changed();
    this.#reserve.changed();
  }

  /** Passes everything on to `participant`, beginning with the current connections. */
  attach(participant: Participant): void {
    this.#participant = participant;
    for (const peer of this.linked) participant.post({ kind: "linkUp", peer });
    for (const peer of this.#linked) {
      if (!this.linked.includes(peer)) participant.post({ kind: "linkDown", peer });
    }
    for (const peer of this.#down) participant.post({ kind: "linkDown", peer });
    this.#linksChanged();
  }

  begin(): void {
    this.#do(this.#options.bootstrap.form());
  }

  /** Whether another replica could lead: a connected voter has a state, and with this one they are a quorum. */
  get canLead(): boolean {
    return holdersOf(this.#membership).some((id) => this.#linked.has(id)) && this.toleratedFailures >= 0;
  }

  stop(): void {
    this.#isStopped = true;
    this.forks.stop();
    this.#forming.stop();
    this.#majority.stop();
    this.#reserve.stop();
  }

  /** Call `stop` first. Resolves when nothing is being written any more. */
  async close(): Promise<void> {
    await this.#saving;
  }

  /** 0 if that is unknown. */
  knownVersion(replica: ReplicaId): number {
    return this.#versions.get(replica) ?? 0;
  }

  caller(to: ReplicaId): Caller | undefined {
    return this.#rivals.caller(to);
  }

  get hasGrown(): boolean {
    return this.#rivals.hasGrown;
  }

  onHello(hello: Hello): void {
    if (!this.#isStopped) this.#rivals.onHello(hello);
  }

  refusal(peer: Identity): Words | null {
    const { roster, runs, oldestVersion } = this.#options;
    this.#versions.set(peer.replica, peer.knownVersion);
    const version = roster()?.version ?? 0;
    if (Math.max(peer.knownVersion, version) < oldestVersion) return skippedReleaseText(peer.knownVersion);
    if (peer.knownVersion < version) return tooOldText(version);
    return this.#isStopped ? null : runs.refusal(peer);
  }

  /**
   * Anyone, once the cluster is formed. This replica may have been away when new members came, and those that were
   * removed meanwhile are told so.
   */
  admits(): boolean {
    return this.#options.roster() !== null;
  }

  onLinkUp(peer: Identity): boolean {
    if (this.#isStopped) return false;
    const { bootstrap, clock, network } = this.#options;
    const { replica } = peer;
    const roster = this.#options.roster();
    if (roster !== null && wasRemoved(roster, replica)) {
      const bytes = bootstrap.dismiss(replica);
      if (bytes !== null) clock.soon(() => network.send([replica], { kind: "genesis", bytes }));
      return true;
    }
    this.#unconfirmed.set(replica, peer);
    if (peer.knownVersion >= SINCE.histories) this.forks.onLinkUp(replica);
    else this.forks.onLinkDown(replica);
    this.#linked.add(replica);
    this.#down.delete(replica);
    this.#do(bootstrap.linkUp(replica, peer.diskId));
    clock.soon(() => {
      this.#tell([replica]);
      this.forks.greet(replica);
    });
    if (bootstrap.listensTo(replica)) this.#participant?.post({ kind: "linkUp", peer: replica });
    else this.#participant?.post({ kind: "linkDown", peer: replica });
    this.#linksChanged();
    this.#options.events.onLinks();
    return true;
  }

  onLinkDown(peer: ReplicaId): void {
    if (this.#isStopped) return;
    this.#linked.delete(peer);
    this.#down.add(peer);
    this.#options.bootstrap.linkDown(peer);
    this.#rivals.onLinkDown(peer);
    this.forks.onLinkDown(peer);
    this.#unconfirmed.delete(peer);
    this.#participant?.post({ kind: "linkDown", peer });
    this.#forming.changed();
    this.#linksChanged();
    this.#options.events.onLinks();
  }

  onHangUp(peer: ReplicaId): void {
    if (!this.#isStopped) this.#options.events.onHangUp?.(peer);
  }

  onCarrying(peer: ReplicaId, progress?: LinkProgress): void {
    if (this.#isStopped || !this.#listensTo(peer)) return;
    this.#participant?.onCarrying(peer, progress);
  }

  onMessage(from: ReplicaId, message: PeerMessage): void {
    const { self, bootstrap, events } = this.#options;
    if (!this.#isStopped) this.#confirm(from);
    if (this.#isStopped || !bootstrap.listensTo(from)) {
      this.ignored += 1;
    } else if (message.kind === "genesis" && bootstrap.isDismissal(message.bytes)) {
      events.onBroken(new MemberRemoved(self));
    } else if (message.kind === "genesis") {
      this.#rivals.onGenesis(from, message.bytes);
      if (!this.#isStopped) this.#do(bootstrap.hear(from, message.bytes));
    } else if (message.kind === "history") {
      this.forks.hear(from, message);
    } else if (this.#participant === null || this.forks.has(from)) {
      this.ignored += 1;
    } else if (!this.forks.holds(from, message)) {
      if (message.kind === "bundle") this.#participant.onBundle(from, message);
      else if (isSnapshotMessage(message)) this.#participant.onSnapshot(from, message);
      else if (isProgramMessage(message)) this.#participant.onProgram(from, message);
      else this.#participant.post({ kind: "message", from, message });
    }
  }

  /** An old copy that noted the runs of those who refuse it would later refuse their copies of the same age (G2). */
  #confirm(peer: ReplicaId): void {
    const identity = this.#unconfirmed.get(peer);
    if (identity === undefined) return;
    this.#unconfirmed.delete(peer);
    this.#options.runs.onLinkUp(identity);
  }

  onFault({ text }: LinkFault): void {
    this.#options.events.onFault(text);
  }

  onInquiry(inquiry: Inquiry): Answer {
    const { bootstrap, clusterId, shards, members, roster } = this.#options;
    const genesis = bootstrap.isComplete ? bootstrap.genesis : null;
    return answerTo(
      inquiry,
      { clusterId, shards, genesis, roster: roster(), settings: members },
      this.wording,
    );
  }

  #do(step: BootstrapStep): void {
    const { bootstrap, saveGenesis } = this.#options;
    if (step.fault !== null) this.#options.events.onFault(step.fault);
    if (step.tell) this.#tell([...this.#linked]);
    if (step.save !== null) {
      this.#saving = saveGenesis(step.save).then(
        () => {
          if (!this.#isStopped) this.#do(bootstrap.saved());
        },
        (error: Error) => {
          if (!this.#isStopped) this.#options.events.onBroken(error);
        },
      );
    }
    this.#forming.changed();
    if (!bootstrap.isComplete || this.#participant !== null) return;
    this.#rivals.formed();
    this.#options.onComplete();
  }

  #tell(to: readonly ReplicaId[]): void {
    const bytes = this.#options.bootstrap.message();
    if (bytes !== null && to.length > 0 && !this.#isStopped)
      this.#options.network.send(to, { kind: "genesis", bytes });
  }
}
