// One machine's part in running a command on a volume: it stands by until the volume needs an owner (M7), serves a
// term, and stands by again. It outlives the command, so a broken release never costs the majority (M8).
import { newCancelController } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import type { CommandEnd, CommandReport, Reason } from "../../library/for-products/admin.js";
import { isPassing } from "../store/connection.js";
import { readRuns } from "../store/last-end.js";
import { ANYONE, readTenure, readTenureAgain, type Tenure } from "../store/tenure.js";
import { Candidates } from "./candidates.js";
import { type Judgement, judge } from "./judgement.js";
import { ASK_MS, OwnerWatch } from "./owner-watch.js";
import { keepPassingLeadership } from "./pass-leadership.js";
import type { Answers, Question } from "./peers.js";
import { PortWatch } from "./port-watch.js";
import type { OwnerEvent, SupervisorPorts } from "./ports.js";
import { askBriefly, handoverMsOf } from "./switchover.js";
import { Term } from "./term.js";
import { NOT_SICK, RECOVERY_MS } from "./term-state.js";
import { Turns } from "./turns.js";

/** Supervisors that are stopped together get their signals within this time. */
const SIGNAL_SPREAD_MS = 500;
/** While the recorded owner answers, a standby reads the tenure only this often. */
const CALM_READ_MS = 1000;
const REVIEW_MS = 500;
/** An owner hands over once so many reviews in a row have found it unfit, so a short-lived file does not move it. */
const REVIEWS_BEFORE_HANDOVER = 4;
/** Beside the handover. After it, the operator's replica has evidently died before the removal. */
const REMOVAL_MS = 60_000;

const STANDBY: CommandReport = { state: "standby", restarts: 0, gate: { count: 0, totalMs: 0 } };

export class Supervisor {
  readonly #ports: SupervisorPorts;
  readonly #watch: OwnerWatch;
  readonly #portWatch: PortWatch;
  readonly #candidates: Candidates;
  readonly #turns: Turns;
  readonly #stopping = newCancelController();
  #claims = 0;
  /** Whether the last read has succeeded, for which the replica must keep up with the others. */
  #hasRead = false;
  #failure: { readonly cause: unknown } | null = null;
  /** The tenure as it was last read, and since when its epoch and its successor have been the same. */
  #seen: { readonly tenure: Tenure | null; readonly since: number } | null = null;
  /** After a term, the other machines get the first chance. */
  #abstainsUntil = Number.NEGATIVE_INFINITY;
  /** Since when it could have taken the volume, if it were fit. */
  #vacantSince: number | null = null;
  /** The named successor, if it has said that it never owns. */
  #declinedBy: number | null = null;
  #missedPath: string | null = null;
  /** As this supervisor has last read or written it. */
  #lastEnd: CommandEnd | null = null;
  /** That of its last term. It ends once the command has gone ten minutes without a failure elsewhere (M20). */
  #sickness = NOT_SICK;
  #sickUntil = Number.NEGATIVE_INFINITY;
  #removedUntil = Number.NEGATIVE_INFINITY;
  /** Whether it had to give up while it was stopping, so that the command's last changes may be lost. */
  hasStoppedBadly = false;
  /** Null while it stands by. */
  term: Term | null = null;
  /** Resolves after `stop`, or with the command's status if this supervisor is alone. Rejects if it cannot go on. */
  readonly ended: Promise<number | null>;

  constructor(ports: SupervisorPorts) {
    this.#ports = ports;
    this.#watch = new OwnerWatch(ports, () => this.term?.signal.aborted === false, this.#onBroken);
    this.#portWatch = new PortWatch(ports);
    this.#candidates = new Candidates(ports);
    this.#turns = new Turns(ports, this.#candidates);
    ports.peers.answerWith((question) => this.#answer(question));
    this.ended = this.#run().finally(() => {
      this.#watch.stop();
      this.#stopping.abort();
    });
    this.#keepReviewing().catch(this.#onBroken);
    this.#portWatch
      .watch(this.#stopping.signal, () => (this.term?.hasRunCommand ? ports.peers.self : this.#watch.owner))
      .catch(this.#onBroken);
    this.#candidates.watch(this.#stopping.signal).catch(this.#onBroken);
    if (ports.settings.neverOwns)
      keepPassingLeadership(ports, () => this.#betterLeaders, this.#stopping.signal).catch(this.#onBroken);
  }

  /** The owner comes first, because it would ask for the leadership anyway. */
  get #betterLeaders(): number[] {
    const { owner } = this.#watch;
    return this.#candidates.others.sort((a, b) => Number(b === owner) - Number(a === owner));
  }

  /** Whether all other machines run with `--never-own` (M24). */
  get lacksCandidates(): boolean {
    return this.#candidates.areLacking;
  }

  /** As this supervisor has last read it, which it does only while it stands by. */
  get tenure(): Tenure | null {
    return this.#seen?.tenure ?? null;
  }

  get isPortTaken(): boolean {
    return this.#portWatch.taken !== null;
  }

  get judgement(): Judgement {
    const { clock, disk, problems, settings } = this.#ports;
    const facts = {
      ...problems(),
      freeBytes: disk().freeBytes,
      hasMoved: this.term?.hasMoved === true,
      missedPath: this.#missedPath,
      takenPort: this.#portWatch.taken,
      isBeingRemoved: clock.now() < this.#removedUntil,
      // A standby that lags still has the address of an earlier owner, which may be dead.
      knowsOwner: this.#watch.hearsOwner && this.#hasRead,
    };
    return judge(facts, settings);
  }

  report(): CommandReport {
    const { againstOwning, againstServing } = this.judgement;
    const lastEnd = this.term?.lastEnd ?? this.#lastEnd;
    return {
      ...(this.term?.report() ?? STANDBY),
      againstOwning,
      againstServing,
      ...(lastEnd && { lastEnd }),
      ...(this.#ports.settings.neverOwns && { neverOwns: true }),
    };
  }

  #canOwn(isUnasked: boolean): boolean {
    const { isFit, isWillingSuccessor } = this.judgement;
    return !this.#stopping.signal.aborted && this.#hasRead && (isUnasked ? isWillingSuccessor : isFit);
  }

  #answer(question: Question): Answers[keyof Answers] | null {
    const { term } = this;
    switch (question.kind) {
      case "watch":
        return this.#watch.answer();
      case "termEnded":
        this.#watch.doubt();
        return true;
      case "report":
        return this.report();
      case "canOwn":
        return this.#canOwn(question.isUnasked === true);
      case "lastFailure":
        // Others would wait in vain for a machine that abstains.
        return this.#canOwn(false) && !this.#isAbstaining ? this.#turns.answer() : null;
      case "commandPorts":
        return this.#ports.commandPorts.map(({ key }) => key);
      case "leave":
        // One that is starting may not release yet (M6), and one that is stopping has its successor.
        if (!term?.isSettled) return false;
        term.leave(question.successor);
        return true;
      case "setStopped":
        if (!question.isStopped) this.#sickness = { ...this.#sickness, isRestartLimited: false };
        if (!term?.isSettled) return false;
        term.setStopped(question.isStopped);
        return true;
      case "beRemoved": {
        const { clock, settings } = this.#ports;
        this.#removedUntil = question.isOn
          ? clock.now() + handoverMsOf(settings) + REMOVAL_MS
          : Number.NEGATIVE_INFINITY;
        return true;
      }
      default:
        return null;
    }
  }

  stop(): void {
    this.#stopping.abort();
    this.#watch.doubt();
    this.term?.leave();
  }

  async #run(): Promise<number | null> {
    const { clock, settings, runId } = this.#ports;
    const { signal } = this.#stopping;
    for (; !signal.aborted; await this.#untilNextLook()) {
      const vacancy = await this.#findVacancy();
      if (vacancy === null || signal.aborted) continue;
      this.#claims += 1;
      this.#vacantSince = null;
      this.term = new Term(
        { ...this.#ports, report: this.#onEvent },
        vacancy.last,
        `${runId}-${this.#claims}`,
        clock.now() < this.#sickUntil ? this.#sickness : NOT_SICK,
      );
      const { hasOwned, status, mountFailure } = await this.term.ended;
      this.hasStoppedBadly = signal.aborted && this.term.hasGivenUp && this.term.hasRunCommand;
      this.#lastEnd = this.term.lastEnd ?? this.#lastEnd;
      this.#sickness = this.term.sickness;
      this.#sickUntil = clock.now() + RECOVERY_MS;
      this.term = null;
      if (hasOwned) this.#announceEnd();
      if (settings.isLone && mountFailure !== null) throw mountFailure.cause;
      if (settings.isLone && status !== null) return status;
      if (hasOwned) this.#abstainsUntil = clock.now() + settings.failoverTimeoutMs;
    }
    if (this.#failure !== null) throw this.#failure.cause;
    if (!settings.isLone) await this.#outlastOwner();
    return null;
  }

  async #untilNextLook(): Promise<void> {
    const { clock } = this.#ports;
    const { tenure } = this;
    const { signal } = this.#stopping;
    const isCalm = this.#hasRead && tenure?.successor === null && tenure.member === this.#watch.owner;
    if (!isCalm || signal.aborted) return sleep(clock, ASK_MS, signal);
    const doubted = newCancelController();
    this.#watch.onDoubt = () => doubted.abort();
    await sleep(clock, CALM_READ_MS, doubted.signal);
  }

  /** It only saves time: a standby that misses it finds out with its next question. */
  #announceEnd(): void {
    const { peers } = this.#ports;
    for (const { id } of peers.members())
      if (id !== peers.self) peers.ask(id, { kind: "termEnded" }).catch(this.#onBroken);
  }

  readonly #onBroken = (cause: unknown): void => {
    this.#failure ??= { cause };
    this.stop();
  };

  readonly #onEvent = (event: OwnerEvent): void => {
    if (event.kind === "besideVolume") this.#missedPath = event.recordedPath;
    if (event.kind === "touched") this.#missedPath = null;
    this.#turns.note(event);
    this.#ports.report(event);
  };

  /** M18: an owner that is unfit hands over, but only to a machine that is fit. */
  async #keepReviewing(): Promise<void> {
    const { signal } = this.#stopping;
    for (let unfitReviews = 0; !signal.aborted; await sleep(this.#ports.clock, REVIEW_MS, signal)) {
      const { term } = this;
      const isFit = term?.isOwner ? this.#reasonsToHandOver(term).length === 0 : this.judgement.isFit;
      this.#ports.peers.reportFitness(isFit);
      unfitReviews = term?.isOwner && !isFit ? unfitReviews + 1 : 0;
      if (unfitReviews >= REVIEWS_BEFORE_HANDOVER && term!.isSettled) await this.#handOver(term!);
    }
  }

  /** A deploy such as `npm ci` takes the command's files away for a while, which does not harm one that runs. */
  #reasonsToHandOver(term: Term): readonly Reason[] {
    const { againstOwning, againstKeeping } = this.judgement;
    return term.isWaitingToRestart ? againstOwning : againstKeeping;
  }

  async #handOver(term: Term): Promise<void> {
    const { report } = this.#ports;
    const others = await this.#turns.othersInOrder();
    const answers = await Promise.all(
      others.map((id) => askBriefly(this.#ports, id, { kind: "canOwn", isUnasked: true })),
    );
    const successor = others[answers.indexOf(true)];
    const reasons = this.#reasonsToHandOver(term);
    if (successor === undefined || reasons.length === 0 || !term.isSettled) return;
    report({ kind: "handsOver", successor, reasons });
    term.handOver(successor);
  }

  /**
   * If all are stopped at once, the owner needs a majority for what its command writes last. It asks every member,
   * because a supervisor that is signalled late may have become the owner in the meantime.
   */
  async #outlastOwner(): Promise<void> {
    const { clock, peers, settings } = this.#ports;
    const leaseMs = Math.max(
      settings.failoverTimeoutMs + settings.cleanupTimeoutMs,
      this.tenure?.timeoutMs ?? 0,
    );
    const deadline = clock.now() + settings.shutdownTimeoutMs + leaseMs;
    const outlast = async (member: number): Promise<void> => {
      let heardAt = clock.now();
      for (; clock.now() < deadline && peers.isConnected(member); await sleep(clock, ASK_MS)) {
        const report = await askBriefly(this.#ports, member, { kind: "report" });
        if (report !== null) heardAt = clock.now();
        // One that is only slow to answer may still have its lease.
        if (report === null ? clock.now() > heardAt + leaseMs : report.state !== "stopping") return;
      }
    };
    await sleep(clock, SIGNAL_SPREAD_MS);
    const others = peers.members().filter(({ id, isWitness }) => id !== peers.self && !isWitness);
    await Promise.all(others.map(({ id }) => outlast(id)));
  }

  async #findVacancy(): Promise<{ readonly last: Tenure | null } | null> {
    try {
      const seen = await this.#read();
      if (this.#ports.settings.neverOwns) return null;
      await this.#checkSuccessor(seen?.successor ?? ANYONE);
      if (!this.#mayTakeOver(seen) || (await this.#yieldsTurn(seen))) return null;
      if (!(await this.#ports.peers.catchUp())) return null;
      const last = await this.#read();
      return this.#mayTakeOver(last) ? { last } : null;
    } catch (error) {
      this.#hasRead = false;
      if (isPassing(error)) return null;
      throw error;
    }
  }

  async #read(): Promise<Tenure | null> {
    const tenure = await (this.tenure === null ? readTenure : readTenureAgain)(this.#ports.connection);
    if (tenure !== null) this.#lastEnd = (await readRuns(this.#ports.connection, tenure.format)).lastEnd;
    this.#hasRead = true;
    const now = this.#ports.clock.now();
    if (tenure !== null && tenure.failures > 0 && now < this.#sickUntil) this.#sickUntil = now + RECOVERY_MS;
    const before = this.#seen?.tenure;
    const isNewEpoch = tenure?.epoch !== before?.epoch;
    if (isNewEpoch) this.#watch.noteOwner();
    const isSame = this.#seen !== null && !isNewEpoch && tenure?.successor === before?.successor;
    this.#seen = { tenure, since: isSame ? this.#seen!.since : now };
    return tenure;
  }

  /** A named successor may have been restarted with `--never-own` since it has agreed (M24). */
  async #checkSuccessor(successor: number): Promise<void> {
    const isAnother = successor !== ANYONE && successor !== this.#ports.peers.self;
    this.#declinedBy = isAnother && !(await this.#candidates.mayOwn(successor)) ? successor : null;
  }

  /** `last` has just been read. */
  #mayTakeOver(last: Tenure | null): boolean {
    const { clock, peers } = this.#ports;
    if (last?.successor === peers.self) return true;
    if (!this.#isVacant(last)) {
      this.#vacantSince = null;
      return false;
    }
    this.#vacantSince ??= clock.now();
    return this.#hasWaited || this.judgement.isFit;
  }

  /** This machine may take over. */
  async #yieldsTurn(last: Tenure | null): Promise<boolean> {
    if (last?.successor === this.#ports.peers.self || this.#hasWaited) return false;
    return this.#turns.isAnotherFirst(last?.successor === null ? last.member : null);
  }

  /** A better machine goes first, but only for one timeout, because a guard must not cause the outage (M8, M18). */
  get #hasWaited(): boolean {
    const { clock, settings } = this.#ports;
    return (
      this.#candidates.others.length === 0 || clock.now() >= this.#vacantSince! + settings.failoverTimeoutMs
    );
  }

  get #isAbstaining(): boolean {
    return this.#ports.clock.now() < this.#abstainsUntil;
  }

  #isVacant(last: Tenure | null): boolean {
    const { clock, settings } = this.#ports;
    const successor = last === null ? ANYONE : last.successor;
    if (this.#isAbstaining) return false;
    if (successor === null) return this.#watch.isOwnerLost;
    if (successor === ANYONE || successor === this.#declinedBy) return true;
    return clock.now() >= this.#seen!.since + settings.failoverTimeoutMs;
  }
}
