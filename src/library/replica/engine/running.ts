// The third phase of a replica: it takes part in the protocol. `command-path.ts` shows what happens to a command. This
// file connects the parts around it, and passes on what the core reports.

import { type CancelSignal, newCancelController } from "../../../base/cancel.js";
import { type Genesis, membershipsOf } from "../../../paxos/cluster/genesis.js";
import { firstRoster, type Roster, versionInForce } from "../../../paxos/cluster/roster.js";
import type { Ballot, ReplicaId } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import type { LeaseTerms } from "../../../paxos/terms/lease-terms.js";
import { holdersOf, spareVoters } from "../../../paxos/terms/membership.js";
import type { Message } from "../../../paxos/terms/message.js";
import type { Notice } from "../../../paxos/terms/outbox.js";
import { fault, REPLICA, replicasOf, type Sentence, say, type Words, worded } from "../../faults/sentence.js";
import { SEGMENT_BYTES } from "../../wal/wal.js";
import { Unavailable } from "../calls/errors.js";
import { Topic } from "../calls/questions.js";
import { Congestion, type CongestionPorts } from "../health/congestion.js";
import { Divergence } from "../health/divergence.js";
import { admitted } from "../health/growth.js";
import { KeptState } from "../health/kept-state.js";
import { KnownPast } from "../health/known-past.js";
import { Lag } from "../health/lag.js";
import { LagAlarm } from "../health/lag-alarm.js";
import { OwnHealthWatch } from "../health/own-health.js";
import { Standstill } from "../health/standstill.js";
import { PreferredLeader } from "../leadership/preferred-leader.js";
import { SlowPeers } from "../leadership/slow-peers.js";
import { type LocalReplica, MembershipReconciler } from "../members/member-path.js";
import { quorumsOf } from "../members/quorum-status.js";
import { decodeRequest, encodeAnswer } from "../members/requests.js";
import { RosterWatch } from "../members/roster-watch.js";
import { UpgradeGate } from "../members/upgrade-gate.js";
import type { LinkProgress } from "../ports.js";
import { REPLICA_SIZES, type ReplicaSizes } from "../sizes.js";
import { LogRecall } from "../snapshots/log-recall.js";
import { LogServer } from "../snapshots/log-server.js";
import { StateTransfer } from "../snapshots/state-transfer.js";
import { ExecutedLog } from "../state/executed-log.js";
import type { WitnessState } from "../state/witness-state.js";
import type { StateSnapshot } from "../status.js";
import { Timekeeper } from "../time/timekeeper.js";
import { type AppliedListener, CommandPath, type Core } from "./command-path.js";
import type { Joining } from "./joining.js";
import type { TuningOptions } from "./options.js";
import type { Phase, PhaseStatus } from "./phase.js";
import { heldByAll, WitnessKeeper } from "./witness-keeper.js";

/** Says if a majority has confirmed a state by now, or if a repair or the operator has ended the question. */
export type StateCheck = () => "open" | "confirmed" | "resynced";

const TAIL_SEGMENTS = 4;
const NOTHING: readonly Event[] = [];

export class Running<C, R, Q, A> implements Phase<C> {
  readonly #joined: Joining<C, R, Q, A>;
  readonly #core: Core;
  readonly #path: CommandPath;
  readonly #transfer: StateTransfer<C, R, Q, A>;
  readonly #divergence: Divergence;
  readonly #past: KnownPast;
  readonly #logServer: LogServer;
  readonly #recall: LogRecall;
  readonly #standstill: Standstill;
  readonly #health: OwnHealthWatch;
  readonly #lagAlarm: LagAlarm;
  /** Null unless this replica is a witness. */
  readonly #keeper: WitnessKeeper<C, R, Q, A> | null;
  readonly slowPeers: SlowPeers;
  readonly congestion: Congestion;
  readonly lag: Lag;
  readonly upgrade: UpgradeGate;
  readonly reconciler: MembershipReconciler;
  readonly preferred: PreferredLeader;
  readonly keptState: KeptState;
  readonly time: Timekeeper;
  /** Null unless the log is archived. */
  readonly executedLog: ExecutedLog | null;
  /** The roster until one is saved. */
  readonly genesis: Genesis;
  readonly #firstRoster: Roster;
  /** Whether the cluster knows the disk of this replica. */
  #isBound = false;
  /** The protocol version that the data directory has been raised to, or soon will be. */
  #version: number;
  /** How often a witness has tried another replica as its way to the leader. */
  #waysTried = 0;
  /** The slot of the last request for chosen values that the executor had no room for; 0: none. */
  #heldBack = 0;
  #isLeaving = false;
  readonly #stopping = newCancelController();
  /** What the core was told last. */
  #lease: LeaseTerms | undefined;

  /** The order matters: a part may use earlier ones at once, and the subscribers of the path are called in turn. */
  constructor(joined: Joining<C, R, Q, A>) {
    const { opened } = joined;
    const { witness } = opened.held;
    this.#joined = joined;
    this.genesis = opened.bootstrap.genesis!;
    this.#firstRoster = firstRoster(this.genesis);
    this.#core = makeCore(joined);
    this.#standstill = this.#makeStandstill();
    this.congestion = new Congestion(this.#links);
    this.lag = this.#makeLag();
    this.#health = this.#makeHealthWatch();
    this.#lagAlarm = this.#makeLagAlarm();
    this.upgrade = this.#makeUpgradeGate();
    this.#path = this.#makePath();
    this.#followExecution();

    this.#divergence = this.#makeDivergence();
    this.#past = this.#makeKnownPast();
    this.keptState = this.#makeKeptState();

    this.#keeper = witness === undefined ? null : this.#makeWitnessKeeper(witness);
    this.#answerWitnesses();
    this.executedLog = this.#makeExecutedLog();
    this.#transfer = this.#makeStateTransfer();
    this.#logServer = this.#makeLogServer();
    this.#recall = this.#makeLogRecall();

    this.reconciler = this.#makeReconciler();
    this.#connectReconciler();
    this.preferred = this.#makePreferredLeader();
    this.slowPeers = this.#makeSlowPeers();
    this.time = this.#makeTimekeeper();
    this.#path.subscribe(() => this.time.onExecuted());
    this.#version = opened.version();
    this.#followRoster();

    this.#start();
  }

  #start(): void {
    const { options, timer, events } = this.#joined.context;
    this.executedLog?.follow();
    this.#listenToStorage();
    timer.add(this.#path);
    timer.add(this.#transfer);
    if (this.#keeper !== null) timer.add(this.#keeper);
    this.#joined.opened.space.watch((isFull) => this.#path.post({ kind: "room", isFull }));
    this.#divergence.start();
    this.#listenToPeers();
    this.#path.wake();
    if (options.checksReplay === true && !this.isWitness)
      this.#past.start().catch((error: Error) => events.onBroken(error));
    this.#checkQuorums();
  }

  #makeStandstill(): Standstill {
    const { context, opened } = this.#joined;
    const { options, events } = context;
    const { clock } = options;
    const { executor, space } = opened;
    return new Standstill({
      executor,
      events,
      now: () => clock.now(),
      isCopying: opened.held.isCopying,
      isExplained: () => executor.isFenced || executor.isReplacing || space.isFull,
    });
  }

  #makeLag(): Lag {
    const { options, events, reads } = this.#joined.context;
    return new Lag({
      requestTimeoutMs: reads.timeoutMs,
      now: () => options.clock.now(),
      blockedMs: () => this.congestion.of(this.leader)?.blockedMs ?? 0,
      onCaughtUp: () => events.onWell(say`this ${REPLICA} has caught up`),
    });
  }

  #followLag(): void {
    // Without a leader, it cannot tell what it lacks.
    if (this.isWitness || this.leader === 0) return;
    const { executor, committer, space } = this.#joined.opened;
    // While it waits for a save, it could not execute the next slot either. On a full disk, calls are told so at once.
    const isPaused = committer.isBehind && !space.isFull;
    this.lag.follow(executor.appliedUpTo, this.#core.heardUpTo + Number(isPaused));
  }

  #makeHealthWatch(): OwnHealthWatch {
    const { context, opened, lostData } = this.#joined;
    return new OwnHealthWatch({
      heartbeatMs: context.options.heartbeatMs,
      electionMs: context.options.electionMs,
      log: opened.wal,
      space: opened.space,
      isWitness: opened.held.witness !== undefined,
      lag: this.lag,
      hasBadState: () => this.#fence !== null || lostData.rebuildingUpTo > 0,
      canTakeOver: () => this.canTakeOver(),
      copiedSlot: () => this.#transfer.copiedSlot,
      onChange: (health) => this.#path.post({ kind: "health", health }),
    });
  }

  #makeLagAlarm(): LagAlarm {
    const { context, opened } = this.#joined;
    const isVoter = (): boolean =>
      this.#core.memberships.newest.membership.voters.includes(context.options.id);
    return new LagAlarm({
      events: context.events,
      isLagging: () => this.lag.reason !== null && isVoter(),
      declinesVotes: () => this.#core.declinesVotes,
      copyProgress: () => this.#transfer.copyProgress,
      appliedUpTo: () => opened.executor.appliedUpTo,
      heardUpTo: () => this.#core.heardUpTo,
    });
  }

  #makeUpgradeGate(): UpgradeGate {
    const { context, opened, peers } = this.#joined;
    const { options, events } = context;
    return new UpgradeGate({
      identity: opened.identity,
      clock: options.clock,
      events,
      executor: opened.executor,
      peers,
      versionLimit: options.versionLimit,
      roster: () => this.roster,
      onOpened: () => this.wake(),
    });
  }

  #makePath(): CommandPath {
    const { context, opened } = this.#joined;
    const { options, proposals, reads, timer, events } = context;
    const { clock } = options;
    const { wal, executor } = opened;
    return new CommandPath({
      core: this.#core,
      requests: [{ take: () => (this.#mayPropose ? proposals.take() : NOTHING) }, reads, executor],
      log: wal,
      network: { send: (to, message) => this.#send(to, message) },
      executor,
      clock,
      onNotice: (notice) => this.#onNotice(notice),
      onStep: () => {
        this.#standstill.check();
        this.#followLag();
        const now = clock.now();
        this.#health.follow(this.#core.heardUpTo, now);
        this.#lagAlarm.check(now);
        this.#recall.follow(this.#core.chosenUpTo);
        if (executor.digestAtRest()) clock.soon(() => this.#path.execute());
        timer.rearm();
      },
      onBroken: (error) => events.onBroken(error),
    });
  }

  /** Asks for no chosen values that there is no room for. */
  #send(to: readonly ReplicaId[], message: Message): void {
    const { executor } = this.#joined.opened;
    const waits =
      message.kind === "learn" && (this.#keeper?.isLearning === false || !executor.takes(message.fromSlot));
    if (!waits) this.#transfer.send(to, message);
    else if (this.#keeper === null) this.#heldBack = message.fromSlot;
  }

  #followExecution(): void {
    const { context, opened, lostData, peers } = this.#joined;
    const { reads } = context;
    this.#path.subscribe(() => peers.forks.onExecuted());
    this.#path.subscribe(() => lostData.applied());
    this.#path.subscribe((appliedUpTo) => reads.applied(appliedUpTo));
    this.#path.subscribe(() => this.#joined.commit());
    this.#path.subscribe(() => {
      if (this.#heldBack === 0 || !opened.executor.takes(this.#heldBack)) return;
      this.#heldBack = 0;
      this.#path.post({ kind: "mayLearn" });
    });
  }

  #makeDivergence(): Divergence {
    const { context, opened, peers } = this.#joined;
    const { options, events } = context;
    const { clock, network } = options;
    return new Divergence(opened, {
      clock,
      network,
      members: () => this.voters,
      events,
      linked: () => peers.linked,
      idle: () => this.#transfer.idle(),
      isFetching: () => this.#transfer.isFetching,
      stopFetching: () => this.#transfer.giveUp(),
      findPast: async (peer, digest) => (this.voters.includes(peer) ? this.#past.findAt(peer, digest) : null),
      onKept: () => {
        this.#past.kept();
        this.#path.execute();
      },
      onOtherKept: () => this.#past.copiesKept(),
      post: (event) => this.#path.post(event),
      refuseAll: () => this.#refuseAll(this.fenceReason!),
    });
  }

  #makeKnownPast(): KnownPast {
    const { context, opened } = this.#joined;
    const { options, reads, questions } = context;
    const { clock } = options;
    const { executor } = opened;
    return new KnownPast({
      clock,
      questions,
      executor,
      checkedUpTo: opened.replayCheck.checkedUpTo,
      catchUp: () => reads.catchUp(clock.now()),
      onDoubt: (past) => this.#divergence.doubt(past),
    });
  }

  #makeKeptState(): KeptState {
    const { context, opened, lostData, peers } = this.#joined;
    const { options, questions } = context;
    const { clock } = options;
    const { wal, executor } = opened;
    return new KeptState({
      clock,
      questions,
      divergence: this.#divergence,
      isRebuilding: () => lostData.rebuildingUpTo > 0,
      executor,
      wal,
      reachable: () => [options.id, ...peers.linked],
    });
  }

  #makeWitnessKeeper(witness: WitnessState): WitnessKeeper<C, R, Q, A> {
    const { context, opened } = this.#joined;
    const { options, questions, timer, events } = context;
    const { clock, network } = options;
    return new WitnessKeeper(opened, witness, {
      core: this.#core,
      clock,
      mostBytes: tailBytesOf(options),
      askLeader: (question) => questions.ask(Topic.witness, question, clock.now()),
      send: (to, message) => network.send(to, message),
      post: (event) => this.#path.post(event),
      onDroppable: () => {
        this.#transfer.committed();
        // It may have skipped to another roster, which the subscribers must see.
        this.#path.execute();
      },
      onDeadline: () => timer.rearm(),
      onBroken: (error) => events.onBroken(error),
    });
  }

  #answerWitnesses(): void {
    const { context, opened } = this.#joined;
    const { questions } = context;
    questions.answerWith(Topic.witness, async () => heldByAll(this.#core, opened, this.reconciler.isSettled));
  }

  #makeExecutedLog(): ExecutedLog | null {
    const { context, opened } = this.#joined;
    const { archivesLog, mostHeldBytes, clock } = context.options;
    if (archivesLog !== true || this.isWitness) return null;
    const { executor, wal, disk, space } = opened;
    // As for an expiry, the earlier of two clocks is not the safer one.
    const wallNow = (): number => this.time.majorityNow();
    const log = new ExecutedLog({ executor, wal, disk, space, clock, wallNow, mostHeldBytes });
    this.#path.subscribe(() => log.follow());
    return log;
  }

  #makeStateTransfer(): StateTransfer<C, R, Q, A> {
    const { context, opened, peers } = this.#joined;
    const { options, proposals, timer, events } = context;
    const { clock, network } = options;
    return new StateTransfer(opened, {
      clock,
      network,
      sizes: sizesOf(options),
      tailBytes: this.isWitness ? 0 : tailBytesOf(options),
      mostHeldBytes: options.mostHeldBytes,
      archived: this.executedLog,
      keep: (info) => this.#keeper!.keep(info),
      post: (event) => this.#path.post(event),
      isWanted: (from, slot) => this.#keeper?.isWanted(slot) ?? this.#divergence.isWanted(from, slot),
      isTrusted: () => this.#divergence.isTrusted,
      linked: () => peers.linked,
      positions: () => this.#core.positions(options.clock.now()),
      onHealed: () => this.#divergence.healed(),
      onInstalled: (hasExecuted) => {
        this.#past.copied();
        proposals.superseded(hasExecuted);
      },
      onEnded: () => this.#path.execute(),
      onDeadline: () => timer.rearm(),
      onFault: (text) => events.onFault(text),
      onBroken: (error) => events.onBroken(error),
    });
  }

  #makeLogServer(): LogServer {
    const { context, opened } = this.#joined;
    const { options, events } = context;
    const { network } = options;
    return new LogServer({
      network,
      readChosen: (fromSlot, maxBytes = sizesOf(options).catchUpBytes) =>
        opened.wal.readChosen(fromSlot, maxBytes),
      onFault: (text) => events.onFault(text),
    });
  }

  #makeLogRecall(): LogRecall {
    const { context, opened } = this.#joined;
    const { options, events } = context;
    return new LogRecall({
      upTo: opened.unreadUpTo,
      readChosen: (fromSlot) => opened.wal.readChosen(fromSlot, sizesOf(options).catchUpBytes),
      post: (event) => this.#path.post(event),
      onBroken: (error) => events.onBroken(error),
    });
  }

  #makeReconciler(): MembershipReconciler {
    const { context, opened, peers } = this.#joined;
    const { options, reads, events } = context;
    const { clock } = options;
    const { executor } = opened;
    return new MembershipReconciler({
      identity: opened.identity,
      wording: options.wording,
      clock,
      events,
      core: this.#core,
      executor,
      peers,
      catchUp: () => reads.catchUp(clock.now()),
      settings: options.cluster.members,
      policy: options.policy,
      ownerRules: options.ownerRules,
      versionLimit: options.versionLimit,
      upgrade: this.upgrade,
      areSettingsShared: options.isUnlisted !== true,
      roster: () => this.roster,
      diskOf: (replica) => opened.bootstrap.diskOf(replica),
      post: (event) => this.#path.post(event),
    });
  }

  #connectReconciler(): void {
    this.#joined.context.questions.answerWith(Topic.members, async (bytes) =>
      encodeAnswer(await this.reconciler.answer(decodeRequest(bytes))),
    );
    this.#path.subscribe(() => this.reconciler.onExecuted());
  }

  #makePreferredLeader(): PreferredLeader {
    const { options, reads, questions, events } = this.#joined.context;
    const { clock } = options;
    return new PreferredLeader(this, {
      self: options.id,
      electionMs: options.electionMs,
      questions,
      clock,
      catchUp: () => reads.catchUp(clock.now()),
      isFit: () => this.#isFitToLead && this.wantsToLead(),
      onBroken: (error) => events.onBroken(error),
    });
  }

  get #links(): CongestionPorts {
    const { context, peers } = this.#joined;
    const { id, clock } = context.options;
    return {
      now: () => clock.now(),
      linked: () => peers.linked,
      isQuorumWith: (others) => spareVoters(this.#core.memberships.newest.membership, [id, ...others]) >= 0,
    };
  }

  #makeSlowPeers(): SlowPeers {
    const { questions, events } = this.#joined.context;
    const onBroken = (error: Error): void => events.onBroken(error);
    return new SlowPeers({ ...this.#links, questions, congestion: this.congestion, onBroken });
  }

  #makeTimekeeper(): Timekeeper {
    const { context, opened, peers } = this.#joined;
    const { options, questions, events, proposals } = context;
    return new Timekeeper({
      self: options.id,
      clock: options.clock,
      machine: opened.machine,
      questions,
      events,
      peers,
      backupTime: opened.backupTime,
      reportsClocks: options.reportsClocks !== false,
      voters: () => this.voters,
      propose: (command) => proposals.propose(command, options.clock.now(), undefined),
      onChange: () => context.onTime(),
    });
  }

  #followRoster(): void {
    this.#path.subscribe(() => this.#noteVersion());
    this.#path.subscribe(() => this.#noteLease());
    this.#path.subscribe(() => this.upgrade.changed());
    this.#noteLease();
    this.upgrade.changed();
    this.#path.post({ kind: "protocolVersion", version: this.#version });
  }

  #listenToStorage(): void {
    this.#joined.opened.listen({
      onSynced: (proof) => {
        this.#path.onSynced(proof);
        this.#joined.commit();
      },
      onLogDamaged: (slot) => this.#transfer.lost(slot),
      onCommitted: () => {
        this.#transfer.committed();
        this.#path.execute();
      },
      onCopied: () => this.#path.execute(),
    });
  }

  #listenToPeers(): void {
    const { context, opened, peers } = this.#joined;
    const { options, questions, timer } = context;
    const { clock, network, tunnel } = options;
    const { machine, wal, space } = opened;
    peers.know(this.#core.memberships);
    tunnel?.open(opened.identity, network);
    peers.attach({
      post: (event) => {
        if (event.kind === "linkUp" || event.kind === "linkDown") {
          questions.onLink(event.peer);
          this.upgrade.changed();
          tunnel?.onLink(event.peer, event.kind === "linkUp");
          clock.soon(() => this.time.onPeersChanged());
        } else if (event.kind === "message") {
          this.congestion.onMessage(event.from);
          const { kind } = event.message;
          if ((kind === "heartbeat" || kind === "prepare") && this.slowPeers.has(event.from)) return;
        }
        const left = admitted(event, { machine, space, wal, core: this.#core });
        if (left !== null) this.#path.post(left);
      },
      onCarrying: (peer, progress) => this.#onCarrying(peer, progress),
      onSnapshot: (from, message) => {
        this.#transfer.onMessage(from, message);
        timer.rearm();
      },
      onBundle: (from, message) => {
        // Bulk messages have a connection of their own.
        if (!message.isBulk) this.congestion.onMessage(from);
        tunnel?.onBundle(from, message);
      },
      onProgram: (from, message) => questions.onMessage(from, message, clock.now()),
      onCompared: () => this.#followHistories(),
    });
  }

  #onCarrying(peer: ReplicaId, progress: LinkProgress | undefined): void {
    this.congestion.onCarrying(peer, progress);
    this.slowPeers.onCarrying(peer);
    this.#transfer.onCarrying(peer);
    const isSlowPeer = this.slowPeers.has(peer);
    this.#path.post({ kind: "carrying", peer, isSlowPeer });
    this.#joined.context.options.tunnel?.onCarrying(peer);
  }

  /** G12. Call this when a history has been compared, and when the leader has changed. */
  #followHistories(): void {
    const { peers } = this.#joined;
    if (this.#forkReason !== null) this.#refuseAll(this.fenceReason!);
    if (!this.isLeading) return;
    // A follower from a later copy of its disk would keep what it has to itself, until the next command forks them.
    for (const from of peers.linked) {
      const upTo = peers.forks.upToOf(from);
      const hasValues = from !== this.#core.memberships.newest.membership.witness;
      if (hasValues && upTo > this.#core.chosenUpTo) this.#path.post({ kind: "behind", from, upTo });
    }
  }

  /** Beside a peer with another history, a replica serves only under a leader that has its own (G12). */
  get #forkReason(): Sentence | null {
    const { forks } = this.#joined.peers;
    return forks.exist && (this.leader === 0 || forks.has(this.leader)) ? forks.alarm : null;
  }

  /** Call this when the `refusal` of the policy may have changed. */
  followPolicy(): void {
    const { fenceReason } = this;
    if (fenceReason !== null) this.#refuseAll(fenceReason);
    this.wake();
  }

  watchRoster(replica: LocalReplica): RosterWatch {
    const { context, opened, peers } = this.#joined;
    return new RosterWatch(replica, {
      options: context.options,
      events: context.events,
      state: this,
      saveMembers: opened.saveMembers,
      diskId: opened.identity.diskId,
      engine: opened.held.machine.engine,
      hasUncheckedReplay:
        opened.recovered.chosenUpTo > opened.replayCheck.checkedUpTo || opened.recovered.accepted.length > 0,
      isSaved: () => opened.executor.roster !== null,
      knowMembers: (members) => peers.knowMembers(members),
      onChanged: () => {
        this.reconciler.reconcile();
        this.preferred.changed();
      },
    });
  }

  /** While it returns false, this replica does not claim the leadership for its priority. */
  wantsToLead = (): boolean => true;
  /** While it returns false, the status does not count on this replica to take over from one that fails. */
  canTakeOver = (): boolean => true;

  get #isFitToLead(): boolean {
    const { peers, opened } = this.#joined;
    const isConnected = peers.toleratedFailures >= 0 && peers.linked.includes(this.leader);
    const canWrite = !opened.space.isFull && this.#health.canVote;
    return isConnected && this.unsoundReason === null && canWrite && !this.#isLeaving;
  }

  /** The settings name the quorums of a new cluster. After that, they are in the log. */
  #checkQuorums(): void {
    const { options, events } = this.#joined.context;
    const { quorum } = options.cluster;
    const { accept, prepare } = quorumsOf(this.#core.memberships.newest.membership);
    if (quorum === "majority" || (quorum.accept === accept.size && quorum.prepare === prepare.size)) return;
    events.onFault(
      `the settings for quorums (${quorum.accept} to accept, ${quorum.prepare} to prepare) are ignored: they are for a new ` +
        `cluster, and this one has quorums of ${accept.size} and ${prepare.size}`,
    );
  }

  /** Older releases must refuse the data directory once the cluster uses what they do not know. */
  #noteVersion(): void {
    const { opened } = this.#joined;
    const version = versionInForce(opened.executor.roster);
    if (version <= this.#version) return;
    this.#version = version;
    opened.noteVersion(version);
    this.#path.post({ kind: "protocolVersion", version });
  }

  #noteLease(): void {
    const { lease } = this.roster;
    if (lease === this.#lease) return;
    this.#lease = lease;
    this.#path.post({ kind: "leaseTerms", terms: lease ?? null });
  }

  /** 0 if none is known. */
  get leader(): ReplicaId {
    return this.#core.leader;
  }

  /** Where to send a question for the leader: where the core sends commands (E5); 0: nowhere. */
  wayToLeader(): ReplicaId {
    if (this.leader !== 0) return this.#core.way;
    if (!this.isWitness) return 0;
    // A witness does not canvass, so nobody tells it who hears the leader. It tries one peer after the other.
    const { linked } = this.#joined.peers;
    this.#waysTried += 1;
    return linked[this.#waysTried % linked.length] ?? 0;
  }

  /** The newest voters. */
  get voters(): readonly ReplicaId[] {
    return this.#core.memberships.newest.membership.voters;
  }

  /** The ballot of `leader`. */
  get ballot(): Ballot {
    return this.#core.ballot;
  }

  /** The ballot with which this replica leads; 0: it does not. */
  get leadingBallot(): Ballot {
    return this.#core.isLeading ? this.#core.ballot : 0;
  }

  get isLeading(): boolean {
    return this.#core.isLeading;
  }

  get isWitness(): boolean {
    return this.#keeper !== null;
  }

  /** Whether another replica could lead. */
  get canBeReplaced(): boolean {
    return this.#joined.peers.canLead;
  }

  /** Aborted when this replica has left the protocol. One that is closing still takes part while it hands over. */
  get stopped(): CancelSignal {
    return this.#stopping.signal;
  }

  /** Why this replica rejects all requests; null if it does not. */
  get fenceReason(): string | null {
    const reason = this.#fence;
    return reason && worded(reason, this.#joined.context.options.wording);
  }

  /** `status` must not word this, because a `Wording` may ask for the status. */
  get #fence(): Words | null {
    return (
      this.#divergence.reason ?? this.#forkReason ?? this.#joined.context.options.policy?.refusal ?? null
    );
  }

  get unsoundReason(): string | null {
    return this.fenceReason ?? this.#joined.unsoundReason;
  }

  refusal(command: C): Error | null {
    return this.#joined.refusal(command);
  }

  explain(): string {
    const { peers } = this.#joined;
    const reason = this.upgrade.reason ?? this.lagReason;
    return reason === null ? peers.explain(this.leader) : worded(say`: ${reason}`, peers.wording);
  }

  /** Null unless this replica is far behind its leader. */
  get lagReason(): Words | null {
    return this.leader === 0 ? null : this.lag.reason;
  }

  get diskWaitMs(): number {
    return this.#health.diskWaitMs;
  }

  get incarnation(): number {
    return this.#joined.opened.identity.incarnation;
  }

  get areStatesDivided(): boolean {
    return this.#divergence.isDivided;
  }

  checkState(): StateCheck {
    const { chosenUpTo } = this.#joined.opened.executor;
    const { resyncs } = this.#divergence;
    return () => {
      if (this.#divergence.resyncs !== resyncs) return "resynced";
      return this.#core.isConfirmed(chosenUpTo) ? "confirmed" : "open";
    };
  }

  noteAwaited(by: number): void {
    this.#path.post({ kind: "awaited", by });
  }

  announceChosen(to: number): void {
    this.#path.post({ kind: "announce", to });
  }

  /** Call this when there are new requests. */
  wake(): void {
    this.#path.wake();
  }

  /** Calls `listener` when the state may have changed. Returns a function that ends this. */
  subscribe(listener: AppliedListener): () => void {
    return this.#path.subscribe(listener);
  }

  /** Whether a handover to `to`, or if that is 0 to anybody, may fail (R5). Nobody would lead until an election. */
  mayRefuse(to: ReplicaId): boolean {
    const { id, clock } = this.#joined.context.options;
    if (to !== 0) return this.#core.mayRefuse(to, clock.now());
    const others = holdersOf(this.#core.memberships.newest.membership).filter((voter) => voter !== id);
    return this.canBeReplaced && others.every((voter) => this.mayRefuse(voter));
  }

  /** Whether `to`, or if that is 0 every other replica, is less ready to lead than this leader (E11). */
  isUnready(to: ReplicaId): boolean {
    const { id, clock } = this.#joined.context.options;
    const now = clock.now();
    const candidates = to === 0 ? holdersOf(this.#core.memberships.newest.membership) : [to];
    const others = candidates.filter((voter) => voter !== id);
    return this.canBeReplaced && others.every((voter) => this.#core.knowsToBeUnready(voter, now));
  }

  /** Whether `to` could not take commands that add data, although this leader can. */
  lacksSpace(to: ReplicaId): boolean {
    return this.#core.knowsToBeFull(to) && !this.#joined.opened.space.isFull;
  }

  /** Hands leadership over to `to`, or to the most suitable replica if that is 0. */
  transfer(to: ReplicaId): void {
    this.#path.post({ kind: "transfer", to });
  }

  /** The roster after the commands executed here. The same object until it changes. */
  get roster(): Roster {
    return this.#joined.opened.executor.roster?.roster ?? this.#firstRoster;
  }

  /**
   * The same command number of the same replica must not come from two disks (X1). So a new member proposes nothing
   * until no other disk can take its id.
   */
  get #mayPropose(): boolean {
    if (!this.upgrade.isOpen) return false;
    if (this.#isBound) return true;
    const { id } = this.#joined.context.options;
    const { diskId } = this.#joined.opened.identity;
    this.#isBound =
      this.voters.includes(id) ||
      this.roster.members.some((member) => member.id === id && member.diskId === diskId);
    return this.#isBound;
  }

  /** Hands leadership over, and does not run for it again. */
  leave(): void {
    this.#isLeaving = true;
    this.#path.post({ kind: "leave" });
  }

  /** The current state, or a later one. */
  snapshot(): Promise<StateSnapshot> {
    return this.#transfer.snapshot();
  }

  releaseSnapshot(slot: StateSnapshot["slot"]): void {
    this.#transfer.releaseSnapshot(slot);
  }

  status(): PhaseStatus {
    const core = this.#core;
    const divergence = this.#divergence;
    const joined = this.#joined.status();
    const { lease } = this.roster;
    const now = this.#joined.context.options.clock.now();
    const isHeld = core.holdsLease(now);
    const { toleratedFailures, ailing } = core.health(now);
    return {
      ...joined,
      role: core.isLeading ? "leader" : "follower",
      leader: core.leader,
      ballot: core.ballot,
      promised: core.promised,
      // The core learns of an installed snapshot a moment later.
      chosenUpTo: Math.max(core.chosenUpTo, joined.appliedUpTo),
      quorums: quorumsOf(core.memberships.newest.membership),
      ...(lease !== undefined && { leaderLease: { ...lease, isHeld } }),
      isServing: this.#fence === null && this.#joined.unsoundReason === null && !this.isWitness,
      ...(core.waitsToVote(now) && { waitsToVote: true }),
      ...(this.upgrade.reason !== null && { waitsForUpgrade: true }),
      isFenced: divergence.isFenced,
      copyProgress: this.#transfer.copyProgress,
      toleratedFailures,
      ...(ailing.length > 0 && { ailingVoters: ailing }),
      alarms: [
        ...divergence.alarms,
        ...joined.alarms,
        ...this.#standstill.alarms,
        ...this.#lagAlarm.alarms,
        ...this.upgrade.alarms,
        ...this.reconciler.alarms,
        ...this.time.alarms,
      ],
      counters: {
        ...joined.counters,
        ...this.#transfer.counters,
        turns: this.#path.turns,
        fences: divergence.fences,
      },
    };
  }

  protocolVersionOf(peer: ReplicaId): number {
    return this.#joined.peers.knownVersion(peer);
  }

  #refuseAll(reason: string): void {
    const { proposals, reads } = this.#joined.context;
    proposals.giveUpAll(reason);
    reads.failAll(new Unavailable(reason));
  }

  #onNotice(notice: Notice): void {
    const { context, opened, lostData } = this.#joined;
    const { reads, events } = context;
    switch (notice.kind) {
      case "memberships":
        this.#joined.peers.know(notice.memberships);
        this.reconciler.onChosen(notice.memberships);
        this.time.onPeersChanged();
        return;
      case "settled":
        this.reconciler.onSettled(notice.from);
        return;
      case "leader":
        if (!this.#core.isLeading) this.reconciler.onDeposed();
        this.#joined.peers.forks.onLeader(notice.leader);
        this.#followHistories();
        events.onLeader(notice.leader, notice.ballot);
        return;
      case "readReady":
        reads.ready(notice.id, notice.slot, opened.executor.appliedUpTo);
        return;
      case "serveLog":
        this.#logServer.serve(notice.to, notice.fromSlot, notice.maxBytes);
        return;
      case "serveSnapshot":
        this.#transfer.serve(notice.to);
        return;
      case "compact":
        this.#transfer.compactLog(notice.upTo);
        return;
      case "lost":
        lostData.onNotice(notice);
        return;
      case "diverged":
      case "divided":
        this.#divergence.onNotice(notice);
        return;
      case "full":
        opened.space.setQuorumFull(notice.isFull);
        return;
      case "alarm":
        events.onFault(notice.votes === undefined ? notice.text : noQuorum(notice.text, notice.votes));
    }
  }

  stop(): void {
    this.#stopping.abort();
    this.time.stop();
    this.upgrade.stop();
    this.preferred.stop();
    this.reconciler.stop();
    this.#path.stop();
    this.#divergence.stop();
    this.#past.stop();
    this.#joined.stop();
    this.#logServer.stop();
    this.#recall.stop();
    this.#keeper?.stop();
    this.#transfer.stop();
    this.#joined.opened.executor.stop();
  }

  async close(failure: Error | null): Promise<void> {
    const log = failure === null ? this.executedLog : null;
    await this.#joined.close(failure, [
      ...(log === null ? [] : [() => log.beforeClose()]),
      () => this.#divergence.close(),
      () => this.#keeper?.close(),
      () => this.#transfer.close(),
    ]);
  }
}

function noQuorum(text: string, votes: readonly ReplicaId[]): Sentence {
  const who = votes.length === 0 ? "nobody" : say`only ${replicasOf(votes)}`;
  return fault("MEMBERS_MISSING", say`${text} (${who} acknowledged it)`);
}

function sizesOf({ sizes = REPLICA_SIZES }: TuningOptions): ReplicaSizes {
  return sizes;
}

function tailBytesOf({ tailBytes, segmentBytes = SEGMENT_BYTES }: TuningOptions): number {
  return tailBytes ?? TAIL_SEGMENTS * segmentBytes;
}

function makeCore<C, R, Q, A>({ context, opened }: Joining<C, R, Q, A>): Core {
  const { id, clock, heartbeatMs, electionMs, randomHex, makeCore: make } = context.options;
  const { identity, bootstrap, recovered, executor } = opened;
  executor.memberships ??= membershipsOf(bootstrap.genesis!);
  return make({
    self: id,
    incarnation: identity.incarnation,
    memberships: executor.memberships,
    recovered,
    seed: Number.parseInt(randomHex(4), 16),
    now: clock.now(),
    heartbeatMs,
    electionMs,
    sizes: sizesOf(context.options),
  });
}
