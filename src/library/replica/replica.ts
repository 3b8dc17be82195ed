// One replica, for the library and the server: propose, read, status, transfer, close. Embedding programs get only the
// part that `api/embed.ts` passes on. Rule: after a failed write or a failed assertion nothing is acknowledged any
// more; and "failed" is said only of what never has an effect (F17).

import { assert } from "../../base/assert.js";
import type { CallTotals } from "../../base/call-times.js";
import { type CancelSignal, checkSignal } from "../../base/cancel.js";
import { checkKnown } from "../../base/known-options.js";
import { isNoSpace } from "../../base/no-space.js";
import { printable } from "../../base/printable.js";
import { inTime } from "../../base/wait.js";
import { isRestoredToken } from "../../paxos/cluster/genesis.js";
import type { Roster } from "../../paxos/cluster/roster.js";
import type { Ballot, ReplicaId } from "../../paxos/terms/ballot.js";
import type { GivenQuorums } from "../../paxos/terms/quorum-sizes.js";
import { fault, inWording, REPLICA, replicaOf, say, type Words, worded } from "../faults/sentence.js";
import { copyOf } from "../machine/copy.js";
import { type MachineControl, StateClosed, StateCorrupt, type StateMachine } from "../machine/machine.js";
import type { RestoredFrom } from "../wal/identity.js";
import type { AskOptions, ProposeOptions, ReadOptions, ReadyOptions } from "./calls/call-options.js";
import { checkCommandSize } from "./calls/command-limit.js";
import { Closed, type NoSpace, Unavailable } from "./calls/errors.js";
import { answerOf, bytesOf, checkBallot } from "./calls/handing-out.js";
import { Proposals } from "./calls/proposals.js";
import { type AnswerQuestion, Questions, Topic } from "./calls/questions.js";
import { Reads } from "./calls/reads.js";
import { RecentReads } from "./calls/recent-reads.js";
import { Stamps } from "./calls/stamps.js";
import { Waiters } from "./calls/waiters.js";
import { DueTimer } from "./engine/due-timer.js";
import { Joining } from "./engine/joining.js";
import { Opening } from "./engine/opening.js";
import type { EngineOptions } from "./engine/options.js";
import { type Phase, wholeStatus } from "./engine/phase.js";
import { Running, type StateCheck } from "./engine/running.js";
import { lackOfSpace } from "./health/growth.js";
import { Ousted } from "./health/ousted-file.js";
import { leave, transferLeadership } from "./leadership/handover.js";
import { ClusterLog } from "./members/cluster-log.js";
import type { LeaderLease } from "./members/leader-settings.js";
import { MemberRemoved } from "./members/member-error.js";
import * as memberPath from "./members/member-path.js";
import { listMembers, type MemberStatus } from "./members/member-status.js";
import type { NewAddress, NewMember } from "./members/requests.js";
import type { RosterWatch } from "./members/roster-watch.js";
import type { Clock } from "./ports.js";
import type { ExecutedLog } from "./state/executed-log.js";
import type { Execution, ExecutionListener } from "./state/executor.js";
import { WitnessMachine } from "./state/witness-machine.js";
import {
  Listeners,
  type Logger,
  type ReplicaEvents,
  type ReplicaStatus,
  type StateSnapshot,
} from "./status.js";
import { usesTime } from "./time/timekeeper.js";

export interface ReplicaOptions<C, R, Q, A> extends EngineOptions<C, R, Q, A> {
  /** After it the outcome of a command is unknown, and a read is given up. */
  readonly requestTimeoutMs: number;
  readonly logger?: Logger | undefined;
  /** Gets the faults that neither a logger nor a listener gets. */
  readonly onUnheard?: ((fault: string) => void) | undefined;
  /** Adds advice for the operator to a startup error. */
  readonly explainFailure?: ((error: Error) => Error) | undefined;
  /** Added to the counters of the status. */
  readonly counters?: () => Readonly<Record<string, number>>;
}

/** How long an orderly stop waits for another leader, and then again for the own commands. */
const CLOSE_MS = 1000;
const NO_QUERY = Symbol("a read that only waits");

type Stage = "starting" | "running" | "closing" | "closed" | "crashed";

export class Replica<C, R, Q, A> {
  readonly #proposals: Proposals<R>;
  readonly #reads: Reads<Q, A>;
  readonly #recent: RecentReads;
  readonly #questions: Questions;
  readonly #stamps: Stamps;
  readonly #timer: DueTimer;
  readonly #opening: Opening<C, R, Q, A, ReplicaOptions<C, R, Q, A>>;
  /** What the replica is doing, and can do: see `phase.ts`. */
  #phase: Phase<C>;
  /** Null until the data directory is open. */
  #joining: Joining<C, R, Q, A> | null = null;
  /** Both are null until it takes part. */
  #running: Running<C, R, Q, A> | null = null;
  #rosterWatch: RosterWatch | null = null;
  /** Null without a logger, and until the data directory is open. */
  #log: ClusterLog | null = null;
  readonly #listeners: Listeners;
  /** Woken when the leader, the stage or the state changes. */
  readonly waiters: Waiters;
  /** Null until the data directory is open. */
  #execution: Execution<R> | null;
  #executionListener: ExecutionListener<R> | null = null;
  #stage: Stage = "starting";
  /** Settles when `start` is done, well or not. */
  #started: Promise<void> = Promise.resolve();
  #closing: Promise<void> | null = null;
  #failure: Error | null = null;
  #faults = 0;
  /** Commands that wait for the time. While there are any, later ones line up behind them. */
  #waitingForTime = 0;
  #tellCrashed: (error: Error) => void = () => {};
  /** Resolves when the replica had to stop by itself, with the reason; a program then ends with status 1. */
  readonly crashed: Promise<Error>;
  /** The backup from which its data directory was created, if any. It is known once the directory is open. */
  restoredFrom: RestoredFrom | undefined;
  /** A product replaces this if it cannot do a leader's work at times. A priority then brings no leadership here. */
  wantsToLead = (): boolean => true;
  /** A product clears this while it could not take over from a replica that fails, which lowers `toleratedFailures`. */
  canTakeOver = true;
  /** A product replaces this to learn that a peer has closed its link, as it does when its process ends. */
  onHangUp = (_peer: ReplicaId): void => {};

  constructor(options: ReplicaOptions<C, R, Q, A>) {
    const { requestTimeoutMs } = options;
    const wake = () => (this.#running === null ? this.#timer.rearm() : this.#running.wake());
    const explain = () => this.#phase.explain();
    this.#proposals = new Proposals(requestTimeoutMs, wake, options.clock, explain);
    this.#reads = new Reads((query, signal) => this.#query(query, signal), requestTimeoutMs, wake, explain);
    this.#recent = new RecentReads(this.#reads);
    this.#questions = new Questions({
      self: () => this.options.id,
      way: () => this.#running?.wayToLeader() ?? 0,
      timeoutMs: requestTimeoutMs,
      firstId: () => Number.parseInt(options.randomHex(6), 16),
      send: (to, message) => options.network.send([to], message),
      onDeadline: () => this.#timer.rearm(),
    });
    this.#stamps = new Stamps(options.randomHex);
    this.#timer = new DueTimer(options.clock, [this.#proposals, this.#reads, this.#questions]);
    this.#opening = new Opening({
      options,
      proposals: this.#proposals,
      reads: this.#reads,
      questions: this.#questions,
      timer: this.#timer,
      events: {
        onLeader: (leader, ballot) => this.#onLeader(leader, ballot),
        onLinks: () => this.#onLinks(),
        onHangUp: (peer) => this.onHangUp(peer),
        onFault: (text, error) => this.#onFault(text, error),
        onWell: (text) => this.#onWell(text),
        onBroken: (error, recorded) => this.#crash(error, recorded),
      },
      onTime: () => this.waiters.wake(),
      onExecution: (execution) => {
        this.#execution = execution;
        this.#listenToExecution();
      },
    });
    this.#phase = this.#opening;
    this.#listeners = new Listeners(options.clock);
    this.waiters = new Waiters(options.clock);
    this.waiters.observe(() => this.#rosterWatch?.changed());
    this.#execution = null;
    this.crashed = new Promise((resolve) => {
      this.#tellCrashed = resolve;
    });
  }

  /** `id` and `cluster` are final once the data directory is accepted, which is before the machine is opened. */
  get options(): ReplicaOptions<C, R, Q, A> {
    return this.#opening.context.options;
  }

  get clock(): Clock {
    return this.options.clock;
  }

  /** Begins, once. What goes wrong is told by `started`, `ready` and `crashed`. */
  start(): void {
    this.#started = this.#start();
  }

  /** Resolves when the disk is read and the replica listens; rejects with what is wrong with either. */
  async started(): Promise<void> {
    await this.#started;
    if (this.#failure !== null) throw this.#failure;
  }

  async #start(): Promise<void> {
    try {
      const joining = new Joining(this.#opening, await this.#opening.open());
      this.#phase = this.#joining = joining;
      this.restoredFrom = joining.opened.restored;
      const { logger } = this.options;
      if (logger !== undefined) {
        this.#log = new ClusterLog(logger, {
          options: this.options,
          peers: joining.peers,
          executor: joining.opened.executor,
          roster: () => joining.roster,
          isOpen: () => this.isOpen,
        });
      }
      if (this.#stage === "starting") {
        await joining.join(() => {
          const running = new Running(joining);
          running.canTakeOver = () => this.canTakeOver;
          running.wantsToLead = () => this.wantsToLead();
          this.#phase = this.#running = running;
          this.#rosterWatch = running.watchRoster(this);
          running.subscribe(() => this.waiters.wake());
          this.#log?.follow(running, this.waiters);
          const { needsTime, archivesLog } = this.options;
          if (needsTime === true || archivesLog === true || usesTime(this.machine)) running.time.start();
        });
      }
      if (this.#stage === "starting") this.#stage = "running";
    } catch (error) {
      // It was closed while it waited for disk space, a commit or other members.
      if (this.#closing === null || !(isNoSpace(error) || error instanceof Closed)) {
        const failure = error instanceof Error ? error : new Error(String(error));
        this.#crash(this.options.explainFailure?.(failure) ?? failure);
      }
    }
    this.waiters.wake();
  }

  /** Resolves when a leader is known and this replica serves; rejects when it stops, cannot start, or on an abort. */
  async ready(options: ReadyOptions = {}): Promise<void> {
    checkKnown("ready", options, ["signal"]);
    const { signal } = options;
    checkSignal(signal);
    // Decided at that moment, because the leader may be gone again when this goes on.
    let outcome: Error | "ready" | null = null;
    const isDecided = (): boolean => {
      outcome = this.#readiness();
      return outcome !== null;
    };
    if (!isDecided()) await this.waiters.until(isDecided, { signal });
    if (outcome !== "ready") throw outcome ?? this.notReady(signal?.reason);
  }

  /** An error if it never will be ready; null if it may. */
  #readiness(): Error | "ready" | null {
    const phase = this.#phase;
    if (this.isReadable && this.leader !== 0 && this.unreadyReason === null) return "ready";
    if (!this.isOpen) return this.#failure ?? this.#closed();
    return phase instanceof Joining && phase.newDiskReason !== null
      ? new Unavailable(phase.newDiskReason)
      : null;
  }

  /** Why it is not ready even with a leader and a sound state (G9, G11); null if nothing else is missing. */
  get unreadyReason(): string | null {
    const reason = this.options.policy?.unreadyReason ?? this.#running?.lagReason ?? null;
    return reason && worded(reason, this.options.wording);
  }

  /** How long this replica takes to execute what it hears to be chosen. Infinity until it has first caught up. */
  get lagMs(): number {
    return this.#running?.lag.ms ?? Number.POSITIVE_INFINITY;
  }

  /** For how long the current write of the log has been waiting for the disk; 0 if there is none. */
  get diskWaitMs(): number {
    return this.#running?.diskWaitMs ?? 0;
  }

  get commandTimes(): CallTotals {
    return this.#proposals.times;
  }

  /** That of its last hello; 0 if it is unknown. */
  protocolVersionOf(peer: ReplicaId): number {
    return this.#running?.protocolVersionOf(peer) ?? 0;
  }

  /** When a slow message to or from `peer` has last made progress. Until then, a missing answer meant nothing. */
  carriedAt(peer: ReplicaId): number {
    return this.#running?.congestion.carriedAt(peer) ?? Number.NEGATIVE_INFINITY;
  }

  /** Whether the link to `peer` is so much slower than those of a quorum that it must not lead (E8). */
  isSlowPeer(peer: ReplicaId): boolean {
    return this.#running?.slowPeers.has(peer) === true;
  }

  /** Whether one message has blocked the link from `peer` for so long that calls which need that peer time out. */
  isLinkBlocked(peer: ReplicaId): boolean {
    const running = this.#running;
    return running !== null && (running.congestion.of(peer)?.blockedMs ?? 0) >= running.lag.farBehindMs;
  }

  /** Whether the link to `peer` is congested, while those to a quorum are not. */
  isStraggler(peer: ReplicaId): boolean {
    return this.#running?.congestion.isStraggler(peer) === true;
  }

  /** Why it takes no calls although it is open; null if it takes them. */
  get fenceReason(): string | null {
    if (this.#running !== null) return this.#running.fenceReason;
    const { policy, wording } = this.options;
    return policy?.refusal ? worded(policy.refusal, wording) : null;
  }

  /** Call this when the policy may have changed its mind about calls or readiness. */
  followPolicy(): void {
    (this.#running ?? this.#joining)?.followPolicy();
    this.waiters.wake();
  }

  /** Says what the replica is waiting for. */
  notReady(cause?: unknown): Unavailable {
    const reason = this.#phase.unsoundReason ?? this.unreadyReason;
    const why = reason === null ? this.#phase.explain() : `: ${reason}`;
    return new Unavailable(`${this.#self} is not ready yet${why}`, { cause });
  }

  /** As `EmbeddedReplica` says. */
  propose(command: C, options: ProposeOptions = {}): Promise<R> {
    try {
      checkSignal(options.signal);
      this.checkOpen();
      // The caller may change the command while it waits.
      if (this.#opening.machine === null) return this.#proposeLater(copyOf(command), options);
      return this.#proposeNow(command, options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #proposeLater(command: C, options: ProposeOptions): Promise<R> {
    await this.#started;
    this.checkOpen();
    return this.#proposeNow(command, options);
  }

  /** `isNext`: it has waited for the time, and no earlier command does. */
  #proposeNow(command: C, options: ProposeOptions, isNext = false): Promise<R> {
    const { ballot, signal } = options;
    const refusal = this.#phase.refusal(command);
    if (refusal !== null) throw refusal;
    const machine = this.machine;
    if (ballot !== undefined) checkBallot(ballot, machine);
    const stamp = this.#stamps.next(this.wallNow(), ballot);
    const payload = bytesOf(machine, command, stamp);
    const hasTime = this.#running?.time.isReady === true && (isNext || this.#waitingForTime === 0);
    if (hasTime || !usesTime(machine)) return this.#send(payload, signal);
    return this.#proposeInTime(copyOf(command), options);
  }

  async #proposeInTime(command: C, options: ProposeOptions): Promise<R> {
    this.#waitingForTime += 1;
    try {
      await this.#untilTimeIsReady(options.signal);
    } finally {
      this.#waitingForTime -= 1;
    }
    return this.#proposeNow(command, options, true);
  }

  async #untilTimeIsReady(signal?: CancelSignal): Promise<void> {
    const { requestTimeoutMs } = this.options;
    const at = this.clock.now() + requestTimeoutMs;
    await this.waiters.until(() => !this.isOpen || this.isTimeReady, { at, signal });
    if (signal?.aborted === true) throw signal.reason;
    this.checkOpen();
    if (this.isTimeReady) return;
    const why = this.#phase.explain() || ": no peer has confirmed the time";
    throw new Unavailable(`nothing was proposed within ${requestTimeoutMs} ms${why}`);
  }

  /** The cluster's time of day, in milliseconds since 1970 (T1). Unless `isTimeReady`, this is only the best guess. */
  wallNow(): number {
    return this.#running?.time.now() ?? this.options.clock.wallNow();
  }

  /** The own time of day, unless most of the compared clocks agree on another. */
  majorityNow(): number {
    return this.#running?.time.majorityNow() ?? this.options.clock.wallNow();
  }

  /** How far the cluster's time is ahead of the own time of day. */
  get clockCorrectionMs(): number {
    return this.#running?.time.correctionMs ?? 0;
  }

  get isTimeReady(): boolean {
    // This notices a jump of the clock.
    this.wallNow();
    return this.#running?.time.isReady === true;
  }

  /** As `EmbeddedReplica` says. */
  async resetTime(): Promise<void> {
    await this.catchUp();
    if (this.control?.time === undefined) return;
    this.#running?.time.startOver();
    await this.#untilTimeIsReady();
    await this.#running?.time.reset();
  }

  /** Proposes a command that the machine has encoded, such as those of its `control`. */
  async proposeEncoded(payload: Uint8Array, options: Pick<ProposeOptions, "signal"> = {}): Promise<R> {
    checkSignal(options.signal);
    this.checkOpen();
    if (this.#opening.machine === null) await this.#started;
    this.checkOpen();
    const refusal = this.#phase.refusal(this.machine.decode(payload));
    if (refusal !== null) throw refusal;
    return this.#send(payload, options.signal);
  }

  #send(payload: Uint8Array, signal: CancelSignal | undefined): Promise<R> {
    // Others may have joined since the settings were written.
    const members = this.roster?.members ?? [];
    checkCommandSize(payload.length, Math.max(members.length, this.options.cluster.members.length));
    return this.#proposals.propose(payload, this.options.clock.now(), signal);
  }

  /** Linearizable, unless `local`. Rejects with `Unavailable`, `Overloaded`, `Closed`, or what the query throws. */
  read(query: Q, options: ReadOptions = {}): Promise<A> {
    try {
      checkSignal(options.signal);
      this.checkOpen();
      // A witness never has the state that a linearizable read waits for.
      if (this.#opening.machine instanceof WitnessMachine) throw this.#opening.machine.refusal;
      // The caller may change it before it is answered.
      const asked = this.#opening.machine?.sharesNothing === true ? query : copyOf(query);
      if (options.maxAgeMs !== undefined) {
        const slot = this.isReadable ? this.#execution?.appliedUpTo : undefined;
        if (this.#recent.isRecent(options, slot, this.clock.now()))
          return this.#readHere(asked, options.signal);
      }
      if (options.local === true) return this.#readHere(asked, options.signal);
      return this.#reads.read(asked, this.options.clock.now(), options.signal);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Resolves when every command that was answered before the call is executed here. Rejects like `read`. */
  async catchUp(signal?: CancelSignal): Promise<void> {
    this.checkOpen();
    if (this.#opening.machine instanceof WitnessMachine) return;
    await this.#reads.read(NO_QUERY as Q, this.options.clock.now(), signal);
  }

  async #readHere(query: Q, signal: CancelSignal | undefined): Promise<A> {
    if (this.#stage === "starting") await this.#started;
    // `close` has ended the start, and has yet to change the stage.
    if (!this.hasMachine) throw this.#closed();
    this.checkOpen();
    this.#checkSound();
    return this.#query(query, signal);
  }

  /**
   * The state here as a snapshot file: of this moment, or a later one. Rejects with `Unavailable` when there is none to
   * be had now.
   */
  async snapshot(): Promise<StateSnapshot> {
    this.checkOpen();
    await this.#started;
    this.checkOpen();
    if (this.#running === null) throw new Unavailable(`${this.#self} has not joined its cluster yet`);
    this.#checkSound();
    const snapshot = await this.#running.snapshot();
    // What was found out meanwhile is true of what was written, too.
    this.checkOpen();
    this.#checkSound();
    return snapshot;
  }

  /** Frees the space of a result of `snapshot` that will not be read any further. Otherwise it is kept for a minute. */
  releaseSnapshot({ slot }: StateSnapshot): void {
    if (this.isOpen) this.#running?.releaseSnapshot(slot);
  }

  status(): ReplicaStatus {
    const { id, counters, wording, policy } = this.options;
    const ofPhase = this.#phase.status();
    const status = wholeStatus(
      { ...ofPhase, alarms: [...(policy?.alarms ?? []), ...ofPhase.alarms] },
      {
        id,
        members: this.members(),
        counters: { faults: this.#faults, ...counters?.() },
        wording,
      },
    );
    if (this.#stage !== "closed" && this.#stage !== "crashed") return status;
    return {
      ...status,
      role: status.role === "leader" ? "follower" : status.role,
      leader: 0,
      isServing: false,
    };
  }

  /** Unlike `status`, this does not word the alarms, so a `Wording` may use it. */
  get clusterId(): string {
    return this.#phase.status().clusterId;
  }

  /** The members of the cluster, as far as this replica knows. */
  members(): readonly MemberStatus[] {
    return listMembers(this.roster, this.voters, this.options.cluster.members);
  }

  /** Who belongs to the cluster, as far as this replica knows; null until it takes part. */
  get roster(): Roster | null {
    return this.#running?.roster ?? null;
  }

  /** The newest voters; the members in the settings until it takes part. */
  get voters(): readonly ReplicaId[] {
    return this.#running?.voters ?? this.options.cluster.members.map(({ id }) => id);
  }

  /** Null until it takes part. */
  get reconciler(): memberPath.MembershipReconciler | null {
    return this.#running?.reconciler ?? null;
  }

  /** Null until it takes part, and unless its log is archived. */
  get executedLog(): ExecutedLog | null {
    return this.#running?.executedLog ?? null;
  }

  /** The ids of the first members' data directories; null until it takes part. */
  get firstDiskIds(): readonly string[] | null {
    return this.#running?.genesis.members.map(({ diskId }) => diskId) ?? null;
  }

  /** The disk id of its cluster's first founder (G13); undefined until it has the genesis. */
  get origin(): string | undefined {
    return this.#joining?.opened.bootstrap.genesis?.members[0]?.diskId;
  }

  /** Whether it has founded its cluster alone, and that has never had a second member. */
  get isStillAlone(): boolean {
    return this.#joining?.isStillAlone ?? false;
  }

  /** Whether its cluster has started from no backup or file; false until it takes part. */
  get hasBegunEmpty(): boolean {
    return this.#running !== null && !isRestoredToken(this.#running.genesis.token);
  }

  /** False while commands wait for the roster's version to be raised: in a new cluster, or in an upgrade (V8). */
  get takesCommands(): boolean {
    return this.#running?.upgrade.isOpen === true;
  }

  /** Names the absent members for which commands wait (V8); null if there are none. */
  get upgradeObstacle(): string | null {
    const reason = this.#running?.upgrade.reason ?? null;
    return reason && worded(reason, this.options.wording);
  }

  /** Whether it takes part without a vote. Cheaper than `members`. */
  get isLearner(): boolean {
    return this.#running?.voters.includes(this.options.id) === false;
  }

  /** Whether so many disks are full that the other replicas refuse to add data too. */
  get isQuorumFull(): boolean {
    return this.#opening.space.isQuorumFull;
  }

  /** The error that a command which adds data would get now; null if there is room. */
  get lackOfSpace(): NoSpace | null {
    return lackOfSpace(this.#opening.space);
  }

  /** Counts the starts of this replica; 0 until it takes part. */
  get incarnation(): number {
    return this.#running?.incarnation ?? 0;
  }

  /** A suffix for error messages that says why commands may be waiting. It is empty if no reason is known. */
  explain(): string {
    return this.#phase.explain();
  }

  /** Whether this replica leads, and a voter has not answered it lately. */
  get hasSilentVoter(): boolean {
    return this.voters.some((id) => id !== this.options.id && this.#running?.mayRefuse(id) === true);
  }

  /** Whether the states of the replicas differ, and no majority has the same (C1). */
  get areStatesDivided(): boolean {
    return this.#running?.areStatesDivided ?? false;
  }

  /** Follows what the digests say about the present state (C1). Null until the replica runs. */
  checkState(): StateCheck | null {
    return this.#running?.checkState() ?? null;
  }

  /** A caller at that member waits for what the leader proposes next, so the member is to learn it early (L7). */
  noteAwaited(by: number): void {
    this.#running?.noteAwaited(by);
  }

  /** A leader tells a member at once what is chosen, because a caller there waits for it. */
  announceChosen(to: number): void {
    this.#running?.announceChosen(to);
  }

  /** As `EmbeddedReplica` says, like the following ones. */
  async addMember(member: NewMember): Promise<MemberStatus> {
    this.checkOpen();
    return memberPath.addMember(this, member);
  }

  async promoteMember(id: number): Promise<void> {
    this.checkOpen();
    await memberPath.promoteMember(this, id);
  }

  async removeMember(id: number): Promise<void> {
    this.checkOpen();
    await memberPath.removeMember(this, id);
  }

  async updateMember(id: number, to: NewAddress): Promise<void> {
    this.checkOpen();
    await memberPath.updateMember(this, id, to);
  }

  async changeQuorums(quorums: GivenQuorums): Promise<void> {
    this.checkOpen();
    await memberPath.changeQuorums(this, quorums);
  }

  async changeLeaderLease(lease: LeaderLease): Promise<void> {
    this.checkOpen();
    await memberPath.changeLeaderLease(this, lease);
  }

  async changePriority(id: number, priority: number): Promise<void> {
    this.checkOpen();
    await memberPath.changePriority(this, id, priority);
  }

  /** Unlike other calls, this one is also for a replica that is fenced. */
  async keepState(id: number): Promise<void> {
    await this.#started;
    if (!this.isOpen) throw this.#closed();
    if (this.#running === null) throw this.notReady();
    await this.#running.keptState.keep(id, this.members());
  }

  /** The leader, as far as this replica knows; 0: none. */
  get leader(): ReplicaId {
    return this.#running?.leader ?? 0;
  }

  /** The ballot with which this replica leads; 0: it does not. */
  get leadingBallot(): Ballot {
    const isOver = this.#stage === "closed" || this.#stage === "crashed";
    return isOver ? 0 : (this.#running?.leadingBallot ?? 0);
  }

  /** Asks the program beside the leader, outside the protocol. Rejects with `Unavailable`, `Overloaded` or `Closed`. */
  async askLeader(question: Uint8Array, options: AskOptions = {}): Promise<Uint8Array> {
    this.checkOpen();
    return this.#questions.ask(
      options.topic ?? Topic.program,
      question,
      this.options.clock.now(),
      options.signal,
    );
  }

  /** Like `askLeader`, for any member that is connected. */
  async askMember(to: ReplicaId, topic: number, question: Uint8Array): Promise<Uint8Array> {
    this.checkOpen();
    return this.#questions.askMember(to, topic, question, this.options.clock.now());
  }

  /** How this program answers questions. */
  answerQuestions(answer: AnswerQuestion, topic: number = Topic.program): void {
    this.#questions.answerWith(topic, answer);
  }

  /** To `to`, or to whom it suits best; rejects with `Unavailable` when it does not lead, or that fails. */
  async transferLeadership(to = 0): Promise<void> {
    this.checkOpen();
    await transferLeadership(this, this.#running, to, "whenReady");
    if (to !== this.options.id) void this.#running!.preferred.tellChosen();
  }

  /** Like `transferLeadership`, but for a leader that cannot do its work. So priorities still count afterwards. */
  handOverTo(to: ReplicaId): Promise<void> {
    return transferLeadership(this, this.#running, to, "urgent");
  }

  /** Whether `handOverTo` would first have to wait for `to`, which is silent or bound to an earlier lease (R5). */
  mayRefuseHandover(to: ReplicaId): boolean {
    return this.#running?.mayRefuse(to) === true;
  }

  /** Stops the replica, as if it had found the error itself. */
  fail(error: Error): void {
    this.#crash(error);
  }

  /** False once it is closing or has stopped. */
  get isOpen(): boolean {
    return this.#stage === "starting" || this.#stage === "running";
  }

  /** Whether `close` has been called. */
  get isClosing(): boolean {
    return this.#closing !== null;
  }

  /** Why it had to stop; null if it did not. */
  get failure(): Error | null {
    return this.#failure;
  }

  /** Whether `read` with `local` would be answered now. */
  get isReadable(): boolean {
    return this.#stage === "running" && this.#phase.unsoundReason === null;
  }

  /** As in `status`, but cheaper. */
  get appliedUpTo(): number {
    return this.#execution?.appliedUpTo ?? 0;
  }

  /** One more than `appliedUpTo` while a slow slot pauses, and otherwise the same. */
  get begunUpTo(): number {
    return this.#execution?.begunUpTo ?? 0;
  }

  /** Grows whenever the state here may have changed. */
  get revision(): number {
    return this.#execution?.revision ?? 0;
  }

  /** There can be one listener. Without it, the execution of commands costs nothing extra. */
  listenToExecution(listener: ExecutionListener<R>): void {
    this.#executionListener = listener;
    this.#listenToExecution();
  }

  #listenToExecution(): void {
    if (this.#execution === null || this.#executionListener === null) return;
    this.#execution.listener = this.#executionListener;
    this.#executionListener.replaced(this.#execution.begunUpTo);
  }

  /** The command that `ExecutionListener` got the bytes of; null if the library proposed it, and not a caller. */
  proposed(payload: Uint8Array): { readonly command: C } | null {
    const machine = this.machine;
    if (machine.proposed === undefined) return { command: machine.decode(payload) };
    const command = machine.proposed(payload);
    return command === null ? null : { command };
  }

  /** What the machine adds to the log for the library's own purposes; undefined if it cannot, or is not open yet. */
  get control(): MachineControl | undefined {
    return this.#opening.machine?.control;
  }

  get engine(): string | undefined {
    return this.#opening.machine?.engine;
  }

  get hasMachine(): boolean {
    return this.#opening.machine !== null;
  }

  /** Whether the machine is open and has no commands and queries with names. */
  get isNameless(): boolean {
    const { machine } = this.#opening;
    return machine !== null && machine.control === undefined && !(machine instanceof WitnessMachine);
  }

  /** Tells the operator of a problem. `error` is what was thrown, if anything was. */
  report(text: Words, error?: unknown): void {
    this.#onFault(text, error);
  }

  on<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this {
    this.#listeners.add(name, listener);
    return this;
  }

  once<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this {
    this.#listeners.add(name, listener, true);
    return this;
  }

  off<Name extends keyof ReplicaEvents>(name: Name, listener: (event: ReplicaEvents[Name]) => void): this {
    this.#listeners.remove(name, listener);
    return this;
  }

  /** Hands leadership over, lets the own commands finish, commits, stops; what is pending then is unknown. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  get #self(): string {
    return worded(replicaOf(this.options.id), this.options.wording);
  }

  /** Only once the storage is open. */
  get machine(): StateMachine<C, R, Q, A> {
    const { machine } = this.#opening;
    assert(machine !== null, "the machine is used when it is open");
    return machine;
  }

  /** Returns a promise only if the machine does: most reads are answered at once, and there are many. */
  #query(query: Q, signal: CancelSignal | undefined): A | Promise<A> {
    if (query === NO_QUERY) return undefined as A;
    try {
      const answer = answerOf(this.machine, query, signal, this.wallNow());
      return answer instanceof Promise ? answer.catch((error) => this.#failRead(error)) : answer;
    } catch (error) {
      return this.#failRead(error);
    }
  }

  /** Calls `work`, which reads the machine's state directly. Throws like a `local` read. */
  withState<T>(work: () => T): T {
    this.checkOpen();
    this.#checkSound();
    try {
      return work();
    } catch (error) {
      return this.#failRead(error);
    }
  }

  /** Other replicas do not have this damage, so this one stops, and the caller can ask another one. */
  #failRead(error: unknown): never {
    if (error instanceof StateClosed) throw this.#closed();
    if (!(error instanceof StateCorrupt)) throw error;
    this.#crash(error);
    throw new Unavailable(`${this.#self} has stopped, for its state is damaged`);
  }

  #closed(): Closed {
    const what = this.#failure === null ? "is closed" : `has stopped: ${this.#failure.message}`;
    return new Closed(`${this.#self} ${what}`);
  }

  /** Throws if it takes no calls. */
  checkOpen(): void {
    if (!this.isOpen) throw this.#closed();
    // Its reasons are stored in its directory, so they count as soon as that is open.
    const { fenceReason } = this;
    if (fenceReason !== null) throw new Unavailable(fenceReason);
  }

  #checkSound(): void {
    const { unsoundReason } = this.#phase;
    if (unsoundReason !== null) throw new Unavailable(unsoundReason);
  }

  async #close(): Promise<void> {
    this.#opening.stop();
    await this.#started;
    const { policy } = this.options;
    if (this.#stage === "running" && policy?.hasSpare) await policy.resign();
    const isOrderly = this.#stage === "running";
    if (this.#stage !== "crashed") {
      this.#stage = "closing";
      this.waiters.wake();
    }
    if (isOrderly) {
      await leave(this, this.#running, CLOSE_MS);
      await inTime(this.clock, CLOSE_MS, this.#proposals.idle());
      // Another that stops may have handed leadership to this one.
      await leave(this, this.#running, CLOSE_MS);
    }
    this.#stop();
    this.#failAll(`${this.#self} was closed`);
    await this.#phase.close(this.#failure);
    if (this.#stage === "closing") this.#stage = "closed";
  }

  #stop(): void {
    this.options.policy?.stop();
    this.#rosterWatch?.stop();
    this.#log?.stop();
    this.#phase.stop();
    this.#timer.stop();
  }

  #failAll(reason: string): void {
    this.#proposals.failAll(reason);
    this.#reads.failAll(new Unavailable(`${reason} before the read was answered`));
    this.#questions.failAll(new Unavailable(`${reason} before the question was answered`));
  }

  #onLeader(leader: ReplicaId, ballot: number): void {
    this.#log?.onLeader(leader, ballot);
    this.#questions.onLeader(leader);
    this.#listeners.emit("leader", { leader, ballot });
    this.waiters.wake();
  }

  #onLinks(): void {
    this.#log?.onLinks();
    this.reconciler?.reconcile();
    this.waiters.wake();
  }

  #onWell(words: Words): void {
    const { id, logger, wording } = this.options;
    logger?.info({ replica: id }, printable(worded(words, wording)));
    this.waiters.wake();
  }

  #onFault(words: Words, error?: unknown): void {
    this.#faults += 1;
    // It may have a name that another process has chosen, and often goes to a terminal.
    const text = printable(worded(words, this.options.wording));
    const data = typeof words !== "string" && words.code && { code: words.code, members: words.members };
    const thrown = error === undefined ? {} : { error };
    this.options.logger?.warn({ replica: this.options.id, ...data, ...thrown }, text);
    if (this.options.logger === undefined && !this.#listeners.has("fault")) this.options.onUnheard?.(text);
    this.#listeners.emit("fault", { text, ...data, ...thrown });
    this.waiters.wake();
  }

  #crash(error: Error, recorded?: Promise<void>): void {
    if (this.#stage === "crashed" || this.#stage === "closed") return;
    const { id, logger, wording } = this.options;
    this.#stage = "crashed";
    this.#failure = inWording(error, wording);
    this.#stop();
    this.#failAll(`${this.#self} stopped (${error.message})`);
    const isForeseen = error instanceof MemberRemoved || error instanceof Ousted;
    if (!isForeseen) logger?.error({ replica: id, error }, worded(say`the ${REPLICA} has stopped`, wording));
    this.#onFault(fault("STOPPED", say`${replicaOf(id)} has stopped: ${error.message}`));
    if (recorded === undefined) this.#tellCrashed(error);
    else void recorded.then(() => this.#tellCrashed(error));
    this.close().catch((failure: Error) =>
      this.#onFault(`${this.#self} did not stop cleanly: ${failure.message}`),
    );
  }
}
