// The mount of one term, and the keeper that runs its commands.
import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Clock } from "../../base/clock.js";
import { hostPortText } from "../../base/host-port.js";
import { inTime, sleep } from "../../base/wait.js";
import type { FileSystem } from "../../volume/files/file-system.js";
import { isListening } from "../../volume/forward/target.js";
import type { Command, StartEvents, Workplace } from "../../volume/ownership/ports.js";
import type { CallC } from "../daemon/c-library.js";
import { UsageError } from "../failures.js";
import { CLEANUP_TIMEOUT_MS, runCleanup } from "./cleanup.js";
import {
  adoptOrphans,
  commandOf,
  Descendants,
  isAlive,
  killTrees,
  laterChildren,
  reapOrphans,
} from "./descendants.js";
import {
  type FromKeeper,
  type Launch,
  machineNow,
  NOT_RUNNABLE,
  type Start,
  type ToKeeper,
} from "./keeper-messages.js";
import { type LaunchPlan, prepareLaunch } from "./launch.js";
import { mount } from "./mount.js";
import { volumeAt } from "./mount-table.js";
import type { RunPlan } from "./plan.js";
import { statusOfSignal } from "./signals.js";

const KEEPER = fileURLToPath(new URL("keeper.js", import.meta.url));
const MAX_PROBE_PAUSE_MS = 250;
/** A command that does not listen after this time raises an alarm. */
const LISTEN_MS = 20_000;
/** Beside its cleanup, a keeper has this long to end by itself. */
const KEEPER_EXIT_MS = 2000;

export interface WorkplaceOptions
  extends LaunchPlan,
    Pick<RunPlan, "volume" | "mountPoint" | "forwards" | "hostname" | "stopSignal"> {
  readonly call: CallC;
  readonly clock: Clock;
  warn(text: string): void;
  warnOnce(text: string): void;
  /** Null clears it. */
  alarm(text: string | null): void;
}

type CommandMessage = Exclude<FromKeeper, { readonly kind: "warning" }>;

export class KeptWorkplace implements Workplace {
  readonly #options: WorkplaceOptions;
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
  #onMessage = (_message: CommandMessage): void => {};

  /** Throws `MountFailed`. */
  constructor(options: WorkplaceOptions, files: FileSystem, giveUp: (cause: unknown) => void) {
    const { call, mountPoint, warn, warnOnce } = options;
    this.#options = options;
    this.#giveUp = giveUp;
    adoptOrphans(call);
    this.#adopted = new Descendants(call, laterChildren());
    this.#unmount = mount(call, mountPoint, files, giveUp);
    // In a session of its own, it goes on when the terminal stops the supervisor.
    this.#keeper = spawn(process.execPath, [KEEPER], {
      stdio: ["inherit", "inherit", "inherit", "ipc"],
      cwd: "/",
      env: {},
      detached: true,
    });
    this.#keeper.on("message", (message: FromKeeper) => {
      if (message.kind === "warning") return (message.isLasting ? warnOnce : warn)(message.text);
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
    process.prependListener("exit", this.#endNow);
  }

  keepUntil(leaseEnd: number): void {
    const { volume } = this.#options;
    // The kernel reports no lazy unmount while a file is open, and new files would go to the directory beneath.
    if (!this.#isEnded && volumeAt(volume) !== process.pid)
      this.#giveUp(new Error(`somebody has unmounted ${volume}`));
    // In this order, a pause between the two readings only shortens the lease.
    this.#tell({ kind: "keepUntil", machineMs: machineNow() + leaseEnd - this.#options.clock.now() });
  }

  start({ onStart, onListening }: StartEvents): Command {
    const { stopSignal, warn } = this.#options;
    let hasEnded = false;
    let isStopped = false;
    const ended = new Promise<number>((resolve) => {
      this.#onMessage = (message) => {
        if (message.kind === "started") {
          onStart(message.pid);
          this.#watchPort(() => hasEnded || this.#isEnded, onListening).catch(this.#giveUp);
          return;
        }
        hasEnded = true;
        if (message.problem !== undefined) warn(`the command cannot be started: ${message.problem}`);
        resolve(message.status);
      };
    });
    const begin = (start: Start | string): void => {
      if (typeof start === "string") this.#onMessage({ kind: "ended", status: NOT_RUNNABLE, problem: start });
      else if (isStopped || this.#isEnded)
        this.#onMessage({ kind: "ended", status: statusOfSignal(stopSignal) });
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
    return { ended, terminate: () => stop({ kind: "terminate" }), kill: () => stop({ kind: "kill" }) };
  }

  /** It is dropped unless the command runs. */
  signal(name: NodeJS.Signals): void {
    this.#tell({ kind: "signal", name });
  }

  async end(): Promise<void> {
    const { call, clock, cleanupLine, warn } = this.#options;
    process.off("exit", this.#endNow);
    this.#endNow();
    await this.#preparing;
    const waitMs = KEEPER_EXIT_MS + (cleanupLine === null ? 0 : CLEANUP_TIMEOUT_MS);
    if ((await inTime(clock, waitMs, this.#keeperEnded)) !== true) {
      this.#adopted.kill();
      await this.#keeperEnded;
      const problem = this.#cleanup && (await runCleanup(this.#cleanup, { isDetached: true }));
      if (problem !== null) warn(problem);
      await this.#adopted.end();
    }
    reapOrphans(call);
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
    this.#unmount();
    if (keeper.connected) keeper.disconnect();
  };

  /** Resolves with what the keeper needs, or with why the command cannot start. */
  async #prepare(): Promise<Start | string> {
    const { volume, hostname, stopSignal } = this.#options;
    try {
      const { launch, cleanup } = await prepareLaunch(this.#options, volume);
      // What the cleanup ends may still have the command's port.
      const problem =
        (cleanup && (await runCleanup(cleanup, { isDetached: true }))) ?? (await this.#findOtherListener());
      return problem ?? { launch, cleanup, hostname, stopSignal, volume };
    } catch (error) {
      if (error instanceof UsageError) return error.message;
      throw error;
    }
  }

  async #watchPort(isOver: () => boolean, onListening: () => void): Promise<void> {
    const { forwards, clock, alarm } = this.#options;
    const target = forwards[0]?.target;
    const since = clock.now();
    while (target !== undefined && !isOver() && !(await isListening(target))) {
      if (clock.now() > since + LISTEN_MS)
        alarm(
          `the command runs, but does not listen at ${hostPortText(target)}: make it listen there, or correct --forward`,
        );
      await sleep(clock, Math.min(MAX_PROBE_PAUSE_MS, 10 + (clock.now() - since) / 10));
    }
    alarm(null);
    if (!isOver()) onListening();
  }

  /** Clients would reach that program instead of the command, and be told of changes that are not in the volume. */
  async #findOtherListener(): Promise<string | null> {
    for (const { target } of this.#options.forwards) {
      if (!(await isListening(target))) continue;
      return `another process listens at ${hostPortText(target)}, where --forward expects the command: stop it, as it may be an earlier copy of the program`;
    }
    return null;
  }

  #tell(message: ToKeeper): void {
    // If the keeper is gone, its `exit` follows.
    if (!this.#isEnded) this.#keeper.send(message, () => {});
  }
}
