// One epoch of one owner, from its claim to its end. `term-state.ts` decides, and this file carries that out. At any
// point it may give up (M5), and then nothing that it has not committed reaches anybody.
import { type CancelSignal, newCancelController } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import type { CommandEnd, CommandReport } from "../../library/for-products/admin.js";
import { FileSystem } from "../files/file-system.js";
import { ROOT } from "../store/records.js";
import { ANYONE, EpochLost, type Tenure } from "../store/tenure.js";
import type { Surroundings } from "../store/upgrade.js";
import { HealthWatch } from "./health-watch.js";
import { Lease } from "./lease.js";
import type { Command, SupervisorPorts, Workplace } from "./ports.js";
import { TermRecord } from "./term-record.js";
import {
  firstState,
  type HowEnded,
  next,
  type Phase,
  type Sickness,
  startLimitOf,
  type TermAction,
  type TermEvent,
  type TermState,
} from "./term-state.js";
import { type GuardedRun, TouchGuard } from "./touch-guard.js";

/** A successor's wait allows for clocks whose rates differ by this factor, and for the time that a kill takes. */
const MAX_DRIFT = 1.05;
const MARGIN_MS = 250;
const LEAD_CHECK_MS = 1000;
const MAX_LEAD_PAUSE_MS = 600_000;
/** In these, it has not outwaited its predecessor and mounted yet. */
const EARLY_PHASES: readonly Phase[] = ["claiming", "waiting", "preparing", "mounting"];

export interface Outcome {
  /** False if the claim has failed. */
  readonly hasOwned: boolean;
  /** That of the last command. Null unless one has ended, and all its changes are committed. */
  readonly status: number | null;
  readonly mountFailure: { readonly cause: unknown } | null;
}

/** What the connections to one run of the command have to ask before they send (M3). */
export interface Clearance {
  /**
   * Resolves when what the command has sent until now may reach a client: it has used the volume, its changes so far
   * are committed, and no successor can have made later ones while it ran. Otherwise it resolves with false, or if the
   * owner gives up, perhaps never.
   */
  untilSafeToSend(): Promise<boolean>;
}

interface CommandRun {
  readonly command: Command;
  readonly guarded: GuardedRun;
  readonly clearance: Clearance;
  readonly health: HealthWatch;
  stopWatching(): void;
}

export class Term {
  readonly #ports: SupervisorPorts;
  readonly #over = newCancelController();
  readonly #lease: Lease;
  readonly #record: TermRecord;
  readonly #epoch: number;
  /** For so long after its claim, the predecessor's command may run. */
  readonly #earlierMs: number;
  /** The event that is being handled comes first. */
  readonly #events: TermEvent[] = [];
  readonly #gate = { count: 0, totalMs: 0 };
  #state: TermState;
  #timer: unknown;
  #files: FileSystem | null = null;
  #recorded: Surroundings | null = null;
  #guard: TouchGuard | null = null;
  /** It has mounted, or is about to. Resolves with null if that fails. */
  #opening: Promise<Workplace | null> | null = null;
  #mountFailure: Outcome["mountFailure"] = null;
  #unmounted: Promise<void> | undefined;
  #workplace: Workplace | null = null;
  #run: CommandRun | null = null;
  #mayWaitForSpace = true;
  #finish = (): void => {};
  /** Whether `--volume` has come to lead elsewhere than to the mount (M19). */
  hasMoved = false;
  readonly claim: string;
  /** Resolves when nothing of this term is left on the machine, apart from what cannot be killed. */
  readonly ended: Promise<Outcome>;

  /** `last` is null for a new volume. */
  constructor(ports: SupervisorPorts, last: Tenure | null, claim: string, sickness: Sickness) {
    const { settings, peers } = ports;
    this.#ports = ports;
    this.claim = claim;
    this.#state = firstState(
      settings.isLone ? 0 : (last?.failures ?? 0),
      last?.successor === peers.self,
      sickness,
    );
    this.#epoch = (last?.epoch ?? 0) + 1;
    this.#earlierMs = last === null || last.successor !== null ? 0 : last.timeoutMs;
    this.#record = new TermRecord({ ...ports, ...this.#commitPorts }, this.#epoch);
    const onExtended = (): void => {
      this.#workplace?.keepUntil(this.#lease.endsAt);
      this.#checkPlace();
    };
    this.#lease = new Lease(ports, { signal: this.signal, giveUp: this.#giveUp, onExtended });
    this.ended = new Promise<void>((resolve) => {
      this.#finish = resolve;
    }).then(() => this.#outcome());
    this.#await(this.#claim());
  }

  /** It is aborted when this supervisor no longer holds or awaits the lease. */
  get signal(): CancelSignal {
    return this.#over.signal;
  }

  /** Whether it has ended without a release. */
  get hasGivenUp(): boolean {
    return this.signal.aborted && !this.#state.isReleased;
  }

  /**
   * Whether anything of the command may still run while a successor serves: this term has not seen it end, or a part of
   * it has outlived its kill or its cleanup. No client may hear from it any more, and its connections are reset (M3).
   */
  get mayStillRun(): boolean {
    return this.hasGivenUp || this.#state.isLeftBehind;
  }

  /** Whether it pauses after a failure of the command. */
  get isWaitingToRestart(): boolean {
    return this.#state.phase === "pausing";
  }

  get sickness(): Sickness {
    const { isSick, isRestartLimited, lastStartMs } = this.#state;
    return { isSick, isRestartLimited, lastStartMs };
  }

  get lastEnd(): CommandEnd | null {
    return this.#record.lastEnd;
  }

  get hasRunCommand(): boolean {
    return this.#state.hasRunCommand;
  }

  get failures(): number {
    return this.#state.failures;
  }

  /** Whether its claim is committed, and it has not ended. */
  get isOwner(): boolean {
    return !this.signal.aborted && this.#files !== null;
  }

  /** Whether it has mounted, and is not about to end. Only then does it take an operator's orders. */
  get isSettled(): boolean {
    const { phase, successor } = this.#state;
    return this.isOwner && !EARLY_PHASES.includes(phase) && successor === null;
  }

  /** Null unless new connections may go to the command. With a health check, they wait for its first success (M20). */
  get clearance(): Clearance | null {
    const { phase } = this.#state;
    const takesClients =
      phase === "running" || (phase === "starting" && this.#ports.settings.healthTimeoutMs === null);
    return takesClients ? this.#run!.clearance : null;
  }

  /** Why the command has not been ready for a long time, or null. */
  get slowStart(): string | null {
    return this.#state.phase === "starting" && this.#run!.health.isSlowToStart
      ? this.#run!.health.problem
      : null;
  }

  report(): CommandReport {
    const { phase, run, restarts } = this.#state;
    const hasHealth = phase === "running" && this.#ports.settings.healthTimeoutMs !== null;
    return {
      state: this.#reportedState(),
      restarts,
      gate: { ...this.#gate },
      ...(run?.pid && { pid: run.pid }),
      ...(hasHealth && { health: { problem: this.#run!.health.problem } }),
    };
  }

  /** Ends the command in order, and releases the volume. */
  leave(successor = ANYONE): void {
    this.#handle({ kind: "leave", successor });
  }

  /** Like `leave`, but to a machine that is known to have room. So if this disk is full, it gives up at once (M21). */
  handOver(successor: number): void {
    this.#mayWaitForSpace = false;
    this.leave(successor);
  }

  /** M22. It takes effect once it is committed, so that a successor knows it too. */
  setStopped(isStopWanted: boolean): void {
    this.#await(this.#record.recordStop(isStopWanted).then(() => ({ kind: "stopWanted", isStopWanted })));
  }

  #reportedState(): CommandReport["state"] {
    const { phase, successor, isStopWanted, restarts } = this.#state;
    if (phase === "over") return "standby";
    // Even a claim that is still being committed needs the other supervisors until its release.
    if (successor !== null) return "stopping";
    if (phase === "claiming") return "standby";
    if (phase === "running" || phase === "stopped") return phase;
    if (isStopWanted && !EARLY_PHASES.includes(phase)) return "stopping";
    return restarts === 0 && phase !== "ending" && phase !== "killing" ? "starting" : "restarting";
  }

  /** An action may cause an event, which waits until the other actions are done. */
  #handle(event: TermEvent): void {
    const { clock, settings } = this.#ports;
    // A command that the keeper has killed at the end of the lease has not failed.
    if (event.kind !== "gaveUp" && event.kind !== "released") this.#lease.check();
    if (this.#events.push(event) > 1) return;
    for (; this.#events.length > 0; this.#events.shift()) {
      try {
        const { state, actions } = next(this.#state, this.#events[0]!, { now: clock.now(), settings });
        this.#state = state;
        for (const action of actions) this.#perform(action);
      } catch (error) {
        this.#giveUp(error);
      }
    }
  }

  #await(work: Promise<TermEvent>): void {
    work.then((event) => this.#handle(event)).catch(this.#giveUp);
  }

  #perform(action: TermAction): void {
    const { clock, report } = this.#ports;
    switch (action.kind) {
      case "setTimer":
        clock.cancel(this.#timer);
        if (action.ms !== null)
          this.#timer = clock.at(clock.now() + action.ms, () => this.#handle({ kind: "timeout" }));
        break;
      case "report":
        report(action.event);
        break;
      case "prepare":
        this.#await(this.#prepare());
        break;
      case "mount":
        this.#await(this.#mount());
        break;
      case "start":
        this.#start();
        break;
      case "terminate":
        this.#run!.stopWatching();
        this.#run!.command.terminate();
        break;
      case "kill":
        this.#run!.command.kill();
        break;
      case "forgetFailures":
        this.#record.amend({ failures: 0 }).catch(this.#giveUp);
        break;
      case "record":
        this.#await(this.#recordRun(action.how, action.failures));
        break;
      case "release":
        this.#await(this.#release(action.successor));
        break;
      case "giveUp":
        this.#giveUp(new Error(`it is stuck in ${action.phase}`));
        break;
      case "finish":
        this.#endRun();
        this.#over.abort(new Error("the volume has been released"));
        this.#finish();
        break;
    }
  }

  readonly #giveUp = (cause: unknown): void => {
    if (this.signal.aborted) return;
    this.#over.abort(cause);
    // Standbys often try at the same time.
    const hasLostRace = this.#files === null && cause instanceof EpochLost;
    if (!hasLostRace) this.#ports.report({ kind: "gaveUp", cause });
    this.#handle({ kind: "gaveUp" });
  };

  get #commitPorts(): { readonly signal: CancelSignal; mayWaitForSpace(): boolean } {
    return { signal: this.signal, mayWaitForSpace: () => this.#mayWaitForSpace };
  }

  get #ownTimeoutMs(): number {
    const { failoverTimeoutMs, cleanupTimeoutMs } = this.#ports.settings;
    return failoverTimeoutMs + cleanupTimeoutMs;
  }

  async #claim(): Promise<TermEvent> {
    const { settings, clock, connection, peers, disk, report } = this.#ports;
    const { relayPort, sizes, rootOwner } = settings;
    const earlierMs = this.#earlierMs;
    // If this owner dies while it waits, its successor has to outwait the earlier one too.
    const timeoutMs = Math.max(earlierMs, this.#ownTimeoutMs);
    this.#files = await FileSystem.takeOver(
      { connection, clock, sizes, disk, giveUp: this.#giveUp, ...this.#commitPorts },
      { epoch: this.#epoch, claim: this.claim, member: peers.self, relayPort, timeoutMs },
      rootOwner,
    );
    const waitMs = earlierMs === 0 ? 0 : earlierMs * MAX_DRIFT + MARGIN_MS;
    if (!this.signal.aborted) report({ kind: "tookOver", epoch: this.#epoch, waitMs });
    this.#lease.keep(this.#epoch).catch(this.#giveUp);
    this.#keepLeading().catch(this.#giveUp);
    return { kind: "claimed", waitMs };
  }

  /**
   * A commit at the leader is quicker (M7). The pauses grow, because the cluster may have a reason of its own for
   * another leader, such as a slow disk here. It does not ask while a thin link is busy: the cluster would take the
   * leadership away again (E8), and two changes in a row can outlast the lease.
   */
  async #keepLeading(): Promise<void> {
    const { clock, peers } = this.#ports;
    let pauseMs = LEAD_CHECK_MS;
    while (!this.signal.aborted && this.#state.successor === null) {
      if (peers.isFollower && !(await peers.isLinkBusy(peers.leader))) {
        await peers.moveLeader(peers.self);
        await sleep(clock, pauseMs, this.signal);
        pauseMs = Math.min(MAX_LEAD_PAUSE_MS, 2 * pauseMs);
      } else await sleep(clock, LEAD_CHECK_MS, this.signal);
    }
  }

  async #prepare(): Promise<TermEvent> {
    const { clock, peers, settings, report } = this.#ports;
    const files = this.#files!;
    // Until now, the earlier command may have been reading a file that has no name.
    await files.sweepLeftovers();
    if (this.#earlierMs > this.#ownTimeoutMs) await this.#record.amend({ timeoutMs: this.#ownTimeoutMs });
    const recorded = await this.#record.open();
    this.#record.keepUpgrading(this.signal).catch(this.#giveUp);
    const hasFiles = (await files.contents.attributes(ROOT)).size > 0;
    const isPathInDoubt = recorded.path !== null && recorded.path !== settings.volumePath && hasFiles;
    this.#recorded = recorded;
    this.#guard = new TouchGuard(clock, isPathInDoubt, {
      onUntouchedAnswer: () => report({ kind: "untouchedAnswer" }),
      onBesideVolume: () => {
        report({ kind: "besideVolume", recordedPath: recorded.path! });
        this.#handle({ kind: "fault", fault: "besideVolume" });
      },
    });
    // A restored backup is another cluster, and starts its command (M22).
    return { kind: "prepared", isStopWanted: recorded.stoppedIn === peers.clusterId };
  }

  async #mount(): Promise<TermEvent> {
    const { open, settings, report } = this.#ports;
    const files = this.#files!;
    this.#opening = open(files, this.#recorded!, this.#giveUp).catch((cause: unknown) => {
      this.#mountFailure = { cause };
      return null;
    });
    const workplace = await this.#opening;
    this.#lease.check();
    if (this.signal.aborted) throw this.signal.reason;
    if (workplace === null) {
      report({ kind: "mountFailed", cause: this.#mountFailure!.cause });
      return { kind: "mountFailed" };
    }
    this.#workplace = workplace;
    workplace.keepUntil(this.#lease.endsAt);
    files.onNextTouch(() => {
      this.#guard!.touch();
      report({ kind: "touched" });
      if (this.#recorded!.path !== settings.volumePath) this.#record.recordPath().catch(this.#giveUp);
    });
    return { kind: "mounted" };
  }

  #start(): void {
    const { settings, report } = this.#ports;
    const startLimitMs = (): number => startLimitOf(this.#state, settings);
    const watching = newCancelController();
    const guarded = this.#guard!.beginRun();
    const command = this.#workplace!.start({
      onStart: (pid) => {
        this.#handle({ kind: "started", pid });
        health.watch().catch(this.#giveUp);
      },
      onExit: (status) => {
        watching.abort();
        this.#handle({ kind: "exited", status });
      },
    });
    const health = new HealthWatch(this.#ports, {
      probe: command.probe,
      signal: watching.signal,
      areCommitsStalled: () => this.#files!.isStalled,
      startLimitMs,
      onReady: () => this.#handle({ kind: "ready" }),
      onSlowStart: (problem) => {
        report({ kind: "slowStart", limitMs: startLimitMs(), problem });
        this.#handle({ kind: "fault", fault: "slowStart", problem });
      },
      onUnhealthy: (problem) => {
        report({ kind: "unhealthy", problem });
        this.#handle({ kind: "fault", fault: "unhealthy", problem });
      },
    });
    const clearance = { untilSafeToSend: () => this.#untilSafeToSend(guarded) };
    this.#run = { command, guarded, clearance, health, stopWatching: () => watching.abort() };
    this.#await(command.ended.then((end) => ({ kind: "ended", ...end })));
    this.#record.recordStart().catch(this.#giveUp);
    this.#checkPlace();
  }

  #endRun(): void {
    this.#checkPlace();
    this.#run?.stopWatching();
    this.#run?.guarded.end();
  }

  async #untilSafeToSend(guarded: GuardedRun): Promise<boolean> {
    const { clock } = this.#ports;
    const since = clock.now();
    const [isTrusted] = await Promise.all([guarded.untilTrusted(), this.#files!.sync()]);
    this.#lease.check();
    this.#checkPlace();
    this.#gate.count += 1;
    this.#gate.totalMs += clock.now() - since;
    return isTrusted && !this.hasMoved && !this.mayStillRun;
  }

  /** Once a deploy has moved a link, the command writes beside the volume. The next term mounts at the new place. */
  #checkPlace(): void {
    if (this.hasMoved || this.signal.aborted || this.#workplace?.isInPlace() !== false) return;
    this.hasMoved = true;
    this.#ports.report({ kind: "moved" });
    this.#handle({ kind: "fault", fault: "moved" });
    if (this.#state.successor === null) this.leave();
  }

  async #recordRun(how: HowEnded, failures: number | null): Promise<TermEvent> {
    this.#endRun();
    await this.#files!.sync();
    await this.#record.recordEnd(how);
    if (failures !== null) await this.#record.amend({ failures });
    return { kind: "recorded" };
  }

  async #release(successor: number): Promise<TermEvent> {
    this.#endRun();
    await this.#unmount();
    // Other programs on this machine may have used the mount until now.
    await this.#files!.sync();
    await this.#record.amend({ successor });
    if (!this.signal.aborted) this.#ports.report({ kind: "released", successor });
    return { kind: "released" };
  }

  /** The term may end while a release unmounts, so both wait for the same. */
  #unmount(): Promise<void> {
    this.#workplace = null;
    this.#unmounted ??= Promise.resolve(this.#opening).then((workplace) => workplace?.end());
    return this.#unmounted;
  }

  async #outcome(): Promise<Outcome> {
    const { isReleased, status } = this.#state;
    await this.#unmount();
    return {
      hasOwned: this.#files !== null,
      status: isReleased ? status : null,
      mountFailure: this.#mountFailure,
    };
  }
}
