// Finds the problems of this machine that go into the supervisor's judgement (M18), before they cause a failed start.
import type { Clock } from "../../base/clock.js";
import { sleep } from "../../base/wait.js";
import type { MachineProblems } from "../../volume/ownership/ports.js";
import type { CallC } from "../daemon/c-library.js";
import { CommandFailed, UsageError } from "../failures.js";
import { prepareLaunch } from "./command/launch.js";
import { checkRunnable, checkUserCanRun } from "./command/runnable.js";
import { runCleanup } from "./command/shell-lines.js";
import { MountFailed } from "./mount/device.js";
import { tryMount } from "./mount/mount.js";
import { resolveMountPoint } from "./mount/volume-place.js";
import type { RunPlan } from "./plan.js";
import { Descendants, isAlive, reapOrphans } from "./system/descendants.js";
import { removeMountPoint } from "./system/mount-point.js";
import { isOfSystem, realPlace, statsOf } from "./system/places.js";

const COMMAND_CHECK_MS = 5000;
const CLEANUP_RETRY_MS = 10_000;

export class MachineChecks {
  readonly #plan: RunPlan;
  readonly #call: CallC;
  readonly #clock: Clock;
  readonly #warnOnce: (text: string) => void;
  #cannotRun: string | null = null;
  /** The processes that have outlived their kill. */
  #stuck: readonly number[] = [];
  #nextCleanupAt = Number.NEGATIVE_INFINITY;
  /** Whether a cleanup may have failed, and none has succeeded since. */
  isCleanupOwed = false;
  /** A term must wait for it, or the cleanup could end the new container. */
  cleaning: Promise<void> = Promise.resolve();
  cannotMount: string | null = null;

  constructor(plan: RunPlan, call: CallC, clock: Clock, warnOnce: (text: string) => void) {
    this.#plan = plan;
    this.#call = call;
    this.#clock = clock;
    this.#warnOnce = warnOnce;
  }

  readonly problems = (): Omit<MachineProblems, "relay"> => ({
    cannotRun: this.#cannotRun,
    cannotMount: this.cannotMount,
    stuck:
      this.#stuck.length === 0
        ? null
        : `process ${this.#stuck[0]} of the command is still there after its kill: look at what it waits for, such as a network share, or restart the machine`,
  });

  readonly noteStuck = (pids: readonly number[]): void => {
    this.#stuck = [...new Set([...this.#stuck, ...pids])];
  };

  /** Call it regularly while this supervisor stands by. */
  recheckMount(): void {
    if (this.cannotMount === null) return;
    try {
      tryMount(this.#call, resolveMountPoint(this.#plan));
      this.cannotMount = null;
    } catch (error) {
      if (!(error instanceof MountFailed)) throw error;
      this.cannotMount = error.message;
    }
  }

  /** Call it regularly while this supervisor stands by, because a deploy may create the directory again. */
  clearMountPoint(): void {
    try {
      if (statsOf(realPlace(this.#plan.volume)) === undefined) return;
      const point = resolveMountPoint(this.#plan);
      const obstacle = removeMountPoint(this.#call, point);
      if (obstacle !== null)
        this.#warnOnce(
          `${point.path} stays as an empty directory while the volume is not mounted here, because ${obstacle}. ` +
            "A job that mirrors it would then delete its copy: let such jobs run only where the volume is mounted",
        );
    } catch (error) {
      if (isOfSystem(error)) return;
      if (!(error instanceof MountFailed || error instanceof UsageError)) throw error;
      this.cannotMount = error.message;
    }
  }

  /**
   * Call it regularly while this supervisor stands by, and the command's port is taken. That may be by a container
   * which has outlived its cleanup, and the machine would be unfit long after the engine has recovered (M15).
   * Only a cleanup that is owed runs, since another supervisor on this machine may have a container of the same name.
   */
  async retryCleanup(): Promise<void> {
    if (!this.isCleanupOwed || this.#plan.cleanupLine === null || this.#cannotRun !== null) return;
    if (this.#clock.now() < this.#nextCleanupAt) return;
    this.#nextCleanupAt = this.#clock.now() + CLEANUP_RETRY_MS;
    this.cleaning = this.#cleanUp();
    await this.cleaning;
  }

  async #cleanUp(): Promise<void> {
    try {
      // An earlier attempt that was killed has left its children to this process.
      reapOrphans(this.#call);
      const { cleanup } = await prepareLaunch(this.#plan, realPlace(this.#plan.volume));
      const problem = await runCleanup(cleanup!, { isDetached: true });
      this.isCleanupOwed = problem !== null;
      if (problem !== null) this.#warnOnce(problem);
    } catch (error) {
      if (isOfSystem(error)) return;
      if (!(error instanceof UsageError)) throw error;
      this.#cannotRun = error.message;
    }
  }

  /** Call it regularly. */
  recheckStuck(): void {
    const ended = this.#stuck.filter((pid) => !isAlive(pid));
    this.#stuck = this.#stuck.filter((pid) => !ended.includes(pid));
    if (ended.length > 0) new Descendants(this.#call, ({ pid }) => ended.includes(pid)).reap();
  }

  async checkCommand(): Promise<void> {
    this.#cannotRun = await this.#findCommandProblem();
  }

  /** A deploy may take the program away for a moment, so a problem counts when it is found twice. */
  async watchCommand(): Promise<never> {
    for (let last = this.#cannotRun; ;) {
      await sleep(this.#clock, COMMAND_CHECK_MS);
      const problem = await this.#findCommandProblem();
      this.#cannotRun = last === null ? null : problem;
      last = problem;
    }
  }

  async #findCommandProblem(): Promise<string | null> {
    try {
      const volume = realPlace(this.#plan.volume);
      const { launch, warnings } = await prepareLaunch(this.#plan, volume);
      for (const text of warnings) this.#warnOnce(text);
      await checkUserCanRun(launch, volume, checkRunnable(launch, volume));
      return null;
    } catch (error) {
      // A check that cannot be made, as for lack of memory, says nothing about the command.
      if (isOfSystem(error) || isOfSystem((error as Error).cause)) return null;
      if (error instanceof UsageError || error instanceof CommandFailed) return error.message;
      throw error;
    }
  }
}
