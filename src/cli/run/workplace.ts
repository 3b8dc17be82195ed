// The mount of one term, and the keeper that runs its commands.
import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Clock } from "../../base/clock.js";
import { hostPortText } from "../../base/host-port.js";
import { sleep } from "../../base/wait.js";
import type { FileSystem } from "../../volume/files/file-system.js";
import { connectToTarget } from "../../volume/forward/target.js";
import type { Command, StartEvents, Workplace } from "../../volume/ownership/ports.js";
import type { CallC } from "../daemon/c-library.js";
import { Descendants } from "./descendants.js";
import { type FromKeeper, machineNow, NOT_RUNNABLE, type ToKeeper } from "./keeper-messages.js";
import { mount } from "./mount.js";
import { volumeAt } from "./mount-table.js";
import type { RunPlan } from "./plan.js";

const KEEPER = fileURLToPath(new URL("keeper.js", import.meta.url));
const MAX_PROBE_PAUSE_MS = 250;
/** A command that does not listen after this time raises an alarm. */
const LISTEN_MS = 20_000;

export interface WorkplaceOptions extends Pick<RunPlan, "volume" | "launch" | "forwards"> {
  readonly call: CallC;
  readonly clock: Clock;
  warn(text: string): void;
  /** Null clears it. */
  alarm(text: string | null): void;
}

export class KeptWorkplace implements Workplace {
  readonly #options: WorkplaceOptions;
  readonly #keeper: ChildProcess;
  /** They include the keeper. If that dies, the command and its descendants are still among them. */
  readonly #descendants: Descendants;
  readonly #unmount: () => void;
  readonly #giveUp: (cause: unknown) => void;
  #isEnded = false;
  #onMessage = (_message: FromKeeper): void => {};

  /** Throws `MountFailed`. */
  constructor(options: WorkplaceOptions, files: FileSystem, giveUp: (cause: unknown) => void) {
    const { call, volume } = options;
    this.#options = options;
    this.#giveUp = giveUp;
    this.#descendants = new Descendants(call, () => this.#keeper.pid);
    this.#unmount = mount(call, volume, files, giveUp);
    // In a session of its own, it goes on when the terminal stops the supervisor.
    this.#keeper = spawn(process.execPath, [KEEPER], {
      stdio: ["inherit", "inherit", "inherit", "ipc"],
      cwd: "/",
      env: {},
      detached: true,
    });
    this.#keeper.on("message", (message: FromKeeper) => this.#onMessage(message));
    this.#keeper.on("error", giveUp);
    this.#keeper.on("exit", (status, signal) => {
      if (!this.#isEnded)
        giveUp(
          new Error(`the process that keeps the command has ended with ${signal ?? `status ${status}`}`),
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
    const { launch, warn } = this.#options;
    let hasEnded = false;
    const ended = new Promise<number>((resolve) => {
      this.#onMessage = (message) => {
        if (message.kind === "started") {
          onStart();
          this.#watchPort(() => hasEnded || this.#isEnded, onListening).catch(this.#giveUp);
          return;
        }
        hasEnded = true;
        if (message.problem !== undefined) warn(`the command cannot be started: ${message.problem}`);
        resolve(message.status);
      };
    });
    const asked = this.#findOtherListener().then((problem) =>
      problem === null
        ? this.#tell({ kind: "start", launch })
        : this.#onMessage({ kind: "ended", status: NOT_RUNNABLE, problem }),
    );
    return {
      ended,
      terminate: () => void asked.then(() => this.#tell({ kind: "terminate" })),
      kill: () => void asked.then(() => this.#tell({ kind: "kill" })),
    };
  }

  async end(): Promise<void> {
    process.off("exit", this.#endNow);
    this.#endNow();
    await this.#descendants.end();
  }

  /** The kill comes first, or the command could write to the directory beneath the mount. */
  readonly #endNow = (): void => {
    this.#isEnded = true;
    this.#descendants.kill();
    this.#unmount();
  };

  async #watchPort(isOver: () => boolean, onListening: () => void): Promise<void> {
    const { forwards, clock, alarm } = this.#options;
    const target = forwards[0]?.target;
    const since = clock.now();
    while (target !== undefined && !isOver()) {
      const socket = await connectToTarget(target);
      if (!(socket instanceof Error)) {
        socket.destroy();
        break;
      }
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
      const socket = await connectToTarget(target);
      if (socket instanceof Error) continue;
      socket.destroy();
      return `another process listens at ${hostPortText(target)}, where --forward expects the command: stop it, as it may be an earlier copy of the program`;
    }
    return null;
  }

  #tell(message: ToKeeper): void {
    // If the keeper is gone, its `exit` follows.
    if (!this.#isEnded) this.#keeper.send(message, () => {});
  }
}
