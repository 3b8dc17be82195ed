// The files of a volume, for one term of one owner. It cannot be used again once it has given up (M5).
import { persist } from "../store/connection.js";
import type { DiskSpace } from "../store/disk-space.js";
import { type Inode, Mode, newInode, ROOT } from "../store/records.js";
import { type Epoch, takeOver } from "../store/tables.js";
import type { Claim } from "../store/tenure.js";
import { Contents } from "./contents.js";
import { Context, type FilePorts, nanosecondsOf } from "./context.js";
import { Directories } from "./directories.js";
import { Sweeper } from "./sweeper.js";

export class FileSystem {
  readonly #context: Context;
  readonly #sweeper: Sweeper;
  #onTouch: (() => void) | null = null;
  readonly directories: Directories;
  readonly contents: Contents;

  private constructor(ports: FilePorts, start: Epoch) {
    this.#context = new Context(ports, start);
    this.#sweeper = new Sweeper(this.#context);
    this.directories = new Directories(this.#context, this.#sweeper);
    this.contents = new Contents(this.#context, this.#sweeper);
  }

  /** Raises the epoch, so that no earlier owner can commit any more (M4). Rejects with `EpochLost` or `NotAVolume`. */
  static async takeOver(
    ports: FilePorts,
    claim: Claim,
    rootOwner: Pick<Inode, "uid" | "gid">,
  ): Promise<FileSystem> {
    const { connection, clock, signal } = ports;
    const root = {
      ...newInode(ROOT, { mode: Mode.directory | 0o755, ...rootOwner }, nanosecondsOf(clock)),
      links: 2,
    };
    const start = await persist(clock, signal, () =>
      connection.transact((run) => takeOver(run, claim, root)),
    );
    return new FileSystem(ports, start);
  }

  /** Begins to delete what earlier owners have left. Call it before the first operation. */
  sweepLeftovers(): Promise<void> {
    return this.#sweeper.start();
  }

  get space(): DiskSpace {
    return { totalBytes: this.#context.ports.disk().totalBytes, freeBytes: this.#context.room };
  }

  get isStalled(): boolean {
    return this.#context.committer.isStalled;
  }

  /** Calls `task` once, at the next lookup, listing or change (M19). */
  onNextTouch(task: () => void): void {
    this.#onTouch = task;
  }

  touch(): void {
    const task = this.#onTouch;
    this.#onTouch = null;
    task?.();
  }

  forget(id: number, lookups: number): void {
    this.#sweeper.forget(id, lookups);
  }

  /** Resolves when all changes so far are on a majority of the disks (M2), and never if the term ends first. */
  sync(): Promise<void> {
    return this.#context.committer.barrier();
  }
}
