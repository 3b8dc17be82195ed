// One epoch of one owner, from its claim to its end:
//   1. `#takeOver`      raises the epoch (M4), and waits until no earlier command can run (M6)
//   2. `#runCommands`   mounts, and starts the command again whenever it ends (M8)
//   3. `#release`       commits all changes, unmounts, and lets a successor start at once
// At any point it may give up instead (M5), and then nothing that it has not committed reaches anybody.
import { type CancelSignal, newCancelController, untilCanceled } from "../../base/cancel.js";
import { inTime, sleep } from "../../base/wait.js";
import type { CommandReport } from "../../library/for-products/admin.js";
import { FileSystem } from "../files/file-system.js";
import { persist, type Run } from "../store/connection.js";
import { commitAsOwner } from "../store/owner-commit.js";
import { NEWEST_FORMAT } from "../store/schema.js";
import { type Amendment, ANYONE, amendTenure, EpochLost, type Tenure } from "../store/tenure.js";
import { readHostname, upgradeVolume } from "../store/upgrade.js";
import { Lease } from "./lease.js";
import type { SupervisorPorts, Surroundings, Workplace } from "./ports.js";

/** A successor's wait allows for clocks whose rates differ by this factor, and for the time that a kill takes. */
const MAX_DRIFT = 1.05;
const MARGIN_MS = 250;
/** A command that ends sooner has failed quickly. */
export const QUICK_MS = 10_000;
export const FAILURES_PER_TURN = 3;
const FIRST_PAUSE_MS = 100;
const MAX_PAUSE_MS = 30_000;
const LEAD_CHECK_MS = 1000;
const UPGRADE_CHECK_MS = 1000;
const MAX_LEAD_PAUSE_MS = 600_000;

export interface Outcome {
  /** False if the claim has failed. */
  readonly hasOwned: boolean;
  /** That of the last command. Null unless one has ended, and all its changes are committed. */
  readonly status: number | null;
  readonly mountFailure: { readonly cause: unknown } | null;
}

export class Term {
  readonly #ports: SupervisorPorts;
  readonly #over = newCancelController();
  readonly #leaving = newCancelController();
  readonly #lease: Lease;
  readonly #epoch: number;
  #successor = ANYONE;
  #files: FileSystem | null = null;
  /** It has mounted, or is about to. Resolves with null if that fails. */
  #opening: Promise<Workplace | null> | null = null;
  #mountFailure: Outcome["mountFailure"] = null;
  #unmounted: Promise<void> | undefined;
  #workplace: Workplace | null = null;
  #status: number | null = null;
  #isReleased = false;
  /** Null unless the command runs. */
  #pid: number | null = null;
  #isListening = false;
  #starts = 0;
  #restarts = 0;
  readonly #gate = { count: 0, totalMs: 0 };
  /** How often in a row the command has ended soon after its start, under any owner. */
  failures: number;
  readonly claim: string;
  /** Resolves when nothing of this term is left on the machine. */
  readonly ended: Promise<Outcome>;

  /** `last` is null for a new volume. */
  constructor(ports: SupervisorPorts, last: Tenure | null, claim: string) {
    this.#ports = ports;
    this.claim = claim;
    this.failures = ports.settings.isLone ? 0 : (last?.failures ?? 0);
    this.#epoch = (last?.epoch ?? 0) + 1;
    const onExtended = (): void => this.#workplace?.keepUntil(this.#lease.endsAt);
    this.#lease = new Lease(ports, { signal: this.signal, giveUp: this.#giveUp, onExtended });
    this.ended = this.#run(last);
  }

  /** It is aborted when this supervisor no longer holds or awaits the lease. */
  get signal(): CancelSignal {
    return this.#over.signal;
  }

  /** Whether it has ended without a release, so that what the command has sent must not reach its clients. */
  get hasGivenUp(): boolean {
    return this.signal.aborted && !this.#isReleased;
  }

  get hasRunCommand(): boolean {
    return this.#starts > 0;
  }

  get state(): CommandReport["state"] {
    if (this.signal.aborted || this.#files === null) return "standby";
    if (this.#leaving.signal.aborted) return "stopping";
    if (this.#pid !== null) return "running";
    return this.#status === null ? "starting" : "restarting";
  }

  /** To operators, a command is running only once it listens. */
  report(): CommandReport {
    let { state } = this;
    if (state === "running" && !this.#isListening) state = this.#restarts === 0 ? "starting" : "restarting";
    // Even a claim that is still being committed needs the other supervisors until its release.
    if (this.#leaving.signal.aborted && !this.signal.aborted) state = "stopping";
    const pid = this.#pid;
    return { state, restarts: this.#restarts, gate: { ...this.#gate }, ...(pid !== null && { pid }) };
  }

  /** Ends the command in order, and releases the volume. */
  leave(successor = ANYONE): void {
    this.#successor = successor;
    this.#leaving.abort();
  }

  /**
   * For the gate (M3): resolves when what the command has sent until now may reach a client, because all its changes so
   * far are committed, and no successor can have made later ones while it ran. If the owner gives up first, it resolves
   * with false, or never.
   */
  async untilSafeToSend(): Promise<boolean> {
    const { clock } = this.#ports;
    const since = clock.now();
    await this.#files!.sync();
    this.#lease.check();
    this.#gate.count += 1;
    this.#gate.totalMs += clock.now() - since;
    return !this.hasGivenUp;
  }

  readonly #giveUp = (cause: unknown): void => {
    if (this.signal.aborted) return;
    this.#over.abort(cause);
    // Standbys often try at the same time.
    const hasLostRace = this.#files === null && cause instanceof EpochLost;
    if (!hasLostRace) this.#ports.report({ kind: "gaveUp", cause });
  };

  async #run(last: Tenure | null): Promise<Outcome> {
    const work = async (): Promise<void> => {
      if (!(await this.#takeOver(last))) return;
      if (!this.#leaving.signal.aborted) await this.#runCommands(last?.successor === this.#ports.peers.self);
      await this.#release();
    };
    await untilCanceled(work(), this.signal).catch(this.#giveUp);
    this.#over.abort(new Error("the volume has been released"));
    await this.#unmount();
    return {
      hasOwned: this.#files !== null,
      status: this.#isReleased ? this.#status : null,
      mountFailure: this.#mountFailure,
    };
  }

  /** Resolves with false if it has to leave before its wait is over, in which case it must not release. */
  async #takeOver(last: Tenure | null): Promise<boolean> {
    const { settings, clock, connection, peers, disk, report } = this.#ports;
    const { failoverTimeoutMs, cleanupTimeoutMs, relayPort, sizes, rootOwner } = settings;
    const ownMs = failoverTimeoutMs + cleanupTimeoutMs;
    const earlierMs = last === null || last.successor !== null ? 0 : last.timeoutMs;
    // If this owner dies while it waits, its successor has to outwait the earlier one too.
    const timeoutMs = Math.max(earlierMs, ownMs);
    const ports = { connection, clock, sizes, disk, signal: this.signal, giveUp: this.#giveUp };
    this.#files = await FileSystem.takeOver(
      ports,
      { epoch: this.#epoch, claim: this.claim, member: peers.self, relayPort, timeoutMs },
      rootOwner,
    );
    const waitMs = earlierMs === 0 ? 0 : earlierMs * MAX_DRIFT + MARGIN_MS;
    report({ kind: "tookOver", epoch: this.#epoch, waitMs });
    this.#lease.keep(this.#epoch).catch(this.#giveUp);
    this.#keepLeading().catch(this.#giveUp);
    if (waitMs > 0 && !(await this.#pause(waitMs))) return false;
    // Until now, the earlier command may have been reading a file that has no name.
    await this.#files.sweepLeftovers();
    if (timeoutMs > ownMs) await this.#amend({ timeoutMs: ownMs });
    if (last?.format !== NEWEST_FORMAT && !(await this.#tryUpgrade()))
      this.#upgradeLater().catch(this.#giveUp);
    return true;
  }

  /** Resolves with false while a member could not read the newest format (V7). */
  async #tryUpgrade(): Promise<boolean> {
    const { peers, settings } = this.#ports;
    if (!(await peers.allKnow("volumeFormat2"))) return false;
    await this.#commit((run) => upgradeVolume(run, { epoch: this.#epoch, hostname: settings.hostname }));
    return true;
  }

  async #upgradeLater(): Promise<void> {
    do await sleep(this.#ports.clock, UPGRADE_CHECK_MS, this.signal);
    while (!this.signal.aborted && !this.#leaving.signal.aborted && !(await this.#tryUpgrade()));
  }

  async #readSurroundings(): Promise<Surroundings> {
    const { clock, connection, settings } = this.#ports;
    // The first owner records its own name, even if it has to wait for the upgrade.
    if (this.#epoch === 1) return { hostname: settings.hostname };
    return { hostname: await persist(clock, this.signal, () => readHostname(connection)) };
  }

  /**
   * A commit at the leader is quicker (M7). The pauses grow, because the cluster may have a reason of its own for
   * another leader, such as a slow disk here.
   */
  async #keepLeading(): Promise<void> {
    const { clock, peers } = this.#ports;
    let pauseMs = LEAD_CHECK_MS;
    while (!this.signal.aborted && !this.#leaving.signal.aborted) {
      if (peers.isFollower) {
        await peers.askToLead();
        await sleep(clock, pauseMs, this.signal);
        pauseMs = Math.min(MAX_LEAD_PAUSE_MS, 2 * pauseMs);
      } else await sleep(clock, LEAD_CHECK_MS, this.signal);
    }
  }

  /** An operator who has chosen this machine does not wait out the pause for earlier failures. */
  async #runCommands(isChosen: boolean): Promise<void> {
    const { open, settings, report } = this.#ports;
    const recorded = await this.#readSurroundings();
    this.#checkOwning();
    const opening = open(this.#files!, recorded, this.#giveUp).catch((cause: unknown) => {
      this.#mountFailure = { cause };
      return null;
    });
    this.#opening = opening;
    const workplace = await opening;
    this.#checkOwning();
    if (workplace === null) return report({ kind: "mountFailed", cause: this.#mountFailure!.cause });
    this.#workplace = workplace;
    workplace.keepUntil(this.#lease.endsAt);
    for (let pauseMs = isChosen ? 0 : pauseAfter(this.failures); ; pauseMs = pauseAfter(this.failures)) {
      if (pauseMs > 0) report({ kind: "pauses", ms: pauseMs, failures: this.failures });
      if (!(await this.#pause(pauseMs))) return;
      await this.#runCommand(workplace);
      const { failures } = this;
      report({ kind: "ended", status: this.#status!, failures });
      await this.#files!.sync();
      if (settings.isLone || this.#leaving.signal.aborted) return;
      if (failures > 0) await this.#amend({ failures });
      if (failures > 0 && failures % FAILURES_PER_TURN === 0) return;
    }
  }

  async #runCommand(workplace: Workplace): Promise<void> {
    const { clock, settings, report } = this.#ports;
    this.#checkOwning();
    this.#starts += 1;
    this.#isListening = false;
    const command = workplace.start({
      onStart: (pid) => {
        this.#pid = pid;
        report({ kind: "started" });
      },
      onListening: () => {
        this.#isListening = true;
      },
    });
    const hasEnded = newCancelController();
    const ended = command.ended.finally(() => hasEnded.abort());
    let isQuick = true;
    const settle = async (): Promise<void> => {
      await sleep(clock, QUICK_MS, hasEnded.signal);
      if (hasEnded.signal.aborted) return;
      isQuick = false;
      if (this.failures > 0) await this.#amend({ failures: 0 });
      this.failures = 0;
    };
    const settled = settle().catch(this.#giveUp);
    const onLeaving = (): void => {
      command.terminate();
      inTime(clock, settings.shutdownTimeoutMs, ended).then(() => command.kill(), this.#giveUp);
    };
    this.#leaving.signal.addEventListener("abort", onLeaving);
    this.#status = await ended;
    this.#pid = null;
    this.#leaving.signal.removeEventListener("abort", onLeaving);
    await settled;
    // If the keeper has killed it, it has not failed.
    this.#checkOwning();
    if (this.#leaving.signal.aborted) return;
    this.#restarts += 1;
    if (isQuick) this.failures += 1;
  }

  async #release(): Promise<void> {
    await this.#unmount();
    // Other programs on this machine may have used the mount until now.
    await this.#files!.sync();
    await this.#amend({ successor: this.#successor });
    this.#isReleased = true;
    this.#ports.report({ kind: "released", successor: this.#successor });
  }

  /** The term may end while a release unmounts, so both wait for the same. */
  #unmount(): Promise<void> {
    this.#workplace = null;
    this.#unmounted ??= Promise.resolve(this.#opening).then((workplace) => workplace?.end());
    return this.#unmounted;
  }

  /** Resolves with false as soon as the owner is to leave. */
  async #pause(ms: number): Promise<boolean> {
    if (ms > 0) await untilCanceled(sleep(this.#ports.clock, ms, this.#leaving.signal), this.signal);
    return !this.#leaving.signal.aborted;
  }

  #checkOwning(): void {
    this.#lease.check();
    if (this.signal.aborted) throw this.signal.reason;
  }

  #amend(amendment: Amendment): Promise<void> {
    return this.#commit((run) => amendTenure(run, this.#epoch, amendment));
  }

  #commit(work: (run: Run) => void): Promise<void> {
    const { clock, connection } = this.#ports;
    return commitAsOwner({ clock, connection, signal: this.signal }, work);
  }
}

function pauseAfter(failures: number): number {
  return failures === 0 ? 0 : Math.min(MAX_PAUSE_MS, FIRST_PAUSE_MS * 2 ** failures);
}
