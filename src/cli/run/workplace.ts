// The mount of one term, and the keeper that runs its commands.
import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Clock } from "../../base/clock.js";
import { hostPortText } from "../../base/host-port.js";
import { lacksDescriptors } from "../../base/no-descriptors.js";
import { messageOf } from "../../base/thrown.js";
import { inTime, sleep } from "../../base/wait.js";
import type { FileSystem } from "../../volume/files/file-system.js";
import { isListening } from "../../volume/forward/target.js";
import type { Observer } from "../../volume/fuse/answers.js";
import type { Command, RunEnd, StartEvents, Workplace } from "../../volume/ownership/ports.js";
import type { CallC } from "../daemon/c-library.js";
import { UsageError } from "../failures.js";
import { askUrl } from "./command/health-check.js";
import {
  type FromKeeper,
  type Launch,
  NOT_RUNNABLE,
  notStarted,
  type Start,
  type ToKeeper,
} from "./command/keeper-messages.js";
import { type LaunchPlan, prepareLaunch } from "./command/launch.js";
import { CLEANUP_TIMEOUT_MS, runCleanup } from "./command/shell-lines.js";
import type { MountPoint } from "./mount/device.js";
import { mount } from "./mount/mount.js";
import { watchPlace } from "./mount/volume-place.js";
import type { RunPlan } from "./plan.js";
import {
  adoptOrphans,
  commandOf,
  Descendants,
  isAlive,
  killTrees,
  laterChildren,
  reapOrphans,
} from "./system/descendants.js";
import { machineNow } from "./system/machine-clock.js";
import { volumeAt } from "./system/mount-table.js";
import { statusOfSignal } from "./system/signals.js";

const KEEPER = fileURLToPath(new URL("keeper.js", import.meta.url));
/** Beside its cleanup, a keeper has this long to end by itself. What is then killed has as long again. */
const KEEPER_EXIT_MS = 2000;
/** An engine may close the port of a container a moment after that has ended. */
const PORT_CLOSING_MS = 1000;

export interface WorkplaceOptions
  extends LaunchPlan,
    Pick<RunPlan, "volume" | "forwards" | "hostname" | "stopSignal" | "healthCheck" | "healthTimeoutMs"> {
  readonly call: CallC;
  readonly clock: Clock;
  readonly observer: Observer;
  warn(text: string): void;
  warnOnce(text: string): void;
  /** These processes are left behind (M21). */
  onStuck(pids: readonly number[]): void;
}

type CommandMessage = Exclude<FromKeeper, { readonly kind: "warning" | "checked" }>;

export class KeptWorkplace implements Workplace {
  readonly #options: WorkplaceOptions;
  /** Where it is mounted. */
  readonly #path: string;
  readonly #keeper: ChildProcess;
  /** Resolves with whether the keeper has seen the command and its cleanup end. */
  readonly #keeperEnded: Promise<boolean>;
  /** The keeper and its tree, or if that has died, what it has left to this process. */
  readonly #adopted: Descendants;
  readonly #unmount: () => void;
  readonly #giveUp: (cause: unknown) => void;
  #isEnded = false;
  /** Settles when the keeper has been asked to start the command, or will not be. */
  #preparing: Promise<unknown> = Promise.resolve();
  /** Whether the keeper has been asked to start the command, and has not answered. */
  #isStarting = false;
  /** That of the last command. */
  #cleanup: Launch | null = null;
  #onChecked = (_problem: string | null): void => {};
  readonly isInPlace: () => boolean;
  #onMessage = (_message: CommandMessage): void => {};

  /** Throws `MountFailed`. */
  constructor(
    options: WorkplaceOptions,
    mountPoint: MountPoint,
    files: FileSystem,
    giveUp: (cause: unknown) => void,
  ) {
    const { call, volume, warn, warnOnce } = options;
    this.#path = mountPoint.path;
    this.#options = options;
    this.#giveUp = giveUp;
    adoptOrphans(call);
    this.#adopted = new Descendants(call, laterChildren(), () => this.#keeper.pid);
    this.#unmount = mount(call, mountPoint, files, options.observer, giveUp);
    this.isInPlace = watchPlace(volume, mountPoint.path);
    // In a session of its own, it goes on when the terminal stops the supervisor.
    this.#keeper = spawn(process.execPath, [KEEPER], {
      stdio: ["inherit", "inherit", "inherit", "ipc"],
      cwd: "/",
      env: { PATH: process.env.PATH },
      detached: true,
    });
    this.#keeper.on("message", (message: FromKeeper) => {
      if (message.kind === "warning") return (message.isLasting ? warnOnce : warn)(message.text);
      if (message.kind === "checked") return this.#onChecked(message.problem);
      this.#isStarting = false;
      this.#onMessage(message);
    });
    this.#keeperEnded = new Promise((resolve) => {
      const onEnded = (isInOrder: boolean, cause: Error): void => {
        resolve(isInOrder);
        if (!this.#isEnded) giveUp(cause);
      };
      this.#keeper.on("error", (error) => onEnded(false, error));
      this.#keeper.on("exit", (status, signal) =>
        onEnded(
          status === 0,
          new Error(`the process that keeps the command has ended with ${signal ?? `status ${status}`}`),
        ),
      );
    });
    this.#tell({ kind: "mounted", point: { path: this.#path, neededFor: mountPoint.neededFor } });
    process.prependListener("exit", this.#endNow);
  }

  keepUntil(leaseEnd: number): void {
    const { call, clock } = this.#options;
    const volume = this.#path;
    // The kernel reports no lazy unmount while a file is open, and new files would go to the directory beneath.
    if (!this.#isEnded && isUnmounted(volume)) this.#giveUp(new Error(`somebody has unmounted ${volume}`));
    // In this order, a pause between the two readings only shortens the lease.
    this.#tell({ kind: "keepUntil", machineMs: machineNow(call) + leaseEnd - clock.now() });
  }

  start({ onStart, onExit }: StartEvents): Command {
    const { stopSignal, warn } = this.#options;
    let hasEnded = false;
    let isStopped = false;
    let hasStarted = false;
    const ended = new Promise<RunEnd>((resolve) => {
      this.#onMessage = (message) => {
        hasStarted ||= message.kind === "started";
        if (message.kind === "started") return onStart(message.pid);
        if (message.kind === "exited") return onExit(message.status);
        hasEnded = true;
        if (message.problem !== null) warn(`the command cannot be started: ${message.problem}`);
        resolve(message);
      };
    }).then(async ({ status, problem, isLeftBehind }) => ({
      status,
      problem,
      isLeftBehind: isLeftBehind || (hasStarted && (await this.#isStillListening())),
    }));
    const begin = (start: Start | string): void => {
      if (typeof start === "string") this.#onMessage(notStarted(NOT_RUNNABLE, start));
      else if (isStopped || this.#isEnded) this.#onMessage(notStarted(statusOfSignal(stopSignal), null));
      else {
        this.#isStarting = true;
        this.#cleanup = start.cleanup;
        this.#tell({ kind: "start", start });
      }
    };
    this.#preparing = this.#prepare().then(begin).catch(this.#giveUp);
    const stop = (message: ToKeeper): void => {
      isStopped = true;
      if (!hasEnded) this.#tell(message);
    };
    return {
      ended,
      probe: () => this.#probe(),
      terminate: () => stop({ kind: "terminate" }),
      kill: () => stop({ kind: "kill" }),
    };
  }

  /** It is dropped unless the command runs. */
  signal(name: NodeJS.Signals): void {
    this.#tell({ kind: "signal", name });
  }

  async end(): Promise<void> {
    const { call, clock, cleanupLine, warn, onStuck } = this.#options;
    const waitMs = KEEPER_EXIT_MS + (cleanupLine === null ? 0 : CLEANUP_TIMEOUT_MS);
    process.off("exit", this.#endNow);
    this.#endNow();
    // A cleanup that is still running could end the next term's container.
    const [isInOrder] = await Promise.all([
      inTime(clock, waitMs, this.#keeperEnded),
      inTime(clock, waitMs, this.#preparing),
    ]);
    if (isInOrder === true) return reapOrphans(call);
    this.#adopted.kill();
    const problem = this.#cleanup && (await runCleanup(this.#cleanup, { isDetached: true }));
    if (problem !== null) warn(problem);
    await this.#adopted.end(KEEPER_EXIT_MS);
    onStuck(this.#adopted.pids);
  }

  /** The kill comes first, or the command could write to the directory beneath the mount. */
  readonly #endNow = (): void => {
    const keeper = this.#keeper;
    this.#isEnded = true;
    if (keeper.pid !== undefined) {
      killTrees(commandOf(keeper.pid));
      // A keeper that is about to start the command must not outlive the mount either.
      if (this.#isStarting || !isAlive(keeper.pid)) this.#adopted.kill();
    }
    try {
      this.#unmount();
    } catch (error) {
      // The mount is aborted all the same, and the next attempt to mount tries again.
      this.#options.warn(messageOf(error));
    }
    if (keeper.connected) keeper.disconnect();
  };

  /** Resolves with what the keeper needs, or with why the command cannot start. */
  async #prepare(): Promise<Start | string> {
    const { hostname, stopSignal } = this.#options;
    try {
      const { launch, cleanup } = await prepareLaunch(this.#options, this.#path);
      // What the cleanup ends may still have the command's port.
      const problem =
        (cleanup && (await runCleanup(cleanup, { isDetached: true }))) ?? (await this.#findOtherListener());
      // A cleanup may have left orphans to this process.
      if (cleanup !== null) this.#adopted.reap();
      return problem ?? { launch, cleanup, hostname, stopSignal };
    } catch (error) {
      if (error instanceof UsageError) return error.message;
      throw error;
    }
  }

  async #probe(): Promise<string | null> {
    const { clock, forwards, healthCheck, healthTimeoutMs, warnOnce } = this.#options;
    // So a single check that gets lost does not cost the command its life.
    const timeoutMs = Math.floor(healthTimeoutMs / 2);
    if (healthCheck?.kind === "url") return askUrl(healthCheck.url, timeoutMs, warnOnce);
    if (healthCheck?.kind === "line") {
      const checked = new Promise<{ readonly problem: string | null }>((resolve) => {
        this.#onChecked = (problem) => resolve({ problem });
      });
      this.#tell({ kind: "check", line: healthCheck.line, timeoutMs });
      return (
        (await inTime(clock, timeoutMs + KEEPER_EXIT_MS, checked)) ?? {
          problem: "the keeper does not answer",
        }
      ).problem;
    }
    const target = forwards[0]?.target;
    return target === undefined || (await isListening(target))
      ? null
      : `does not listen at ${hostPortText(target)}`;
  }

  /** An open port gives away a container that has no `--cleanup`, or whose cleanup hides its failure (M15). */
  async #isStillListening(): Promise<boolean> {
    if ((await this.#findOtherListener()) === null) return false;
    await sleep(this.#options.clock, PORT_CLOSING_MS);
    return (await this.#findOtherListener()) !== null;
  }

  /** Clients would reach that program instead of the command, and be told of changes that are not in the volume. */
  async #findOtherListener(): Promise<string | null> {
    const { forwards } = this.#options;
    // Side by side, because an address without a container takes seconds to fail.
    const areTaken = await Promise.all(forwards.map(({ target }) => isListening(target)));
    const taken = forwards[areTaken.indexOf(true)];
    if (taken === undefined) return null;
    return (
      `another process listens at ${hostPortText(taken.target)}, where --forward expects the command: ` +
      "stop it, as it may be an earlier copy of the program. Its writes since an import are not in the volume"
    );
  }

  #tell(message: ToKeeper): void {
    // If the keeper is gone, its `exit` follows.
    if (!this.#isEnded) this.#keeper.send(message, () => {});
  }
}

/** Without a free descriptor this cannot be told, and the next renewal of the lease looks again. */
function isUnmounted(volume: string): boolean {
  try {
    return volumeAt(volume) !== process.pid;
  } catch (error) {
    if (lacksDescriptors(error)) return false;
    throw error;
  }
}
