// Checks a snapshot file that another replica needs, if it was written before the start or is reported to have arrived
// damaged, and sets it aside if it is damaged. Rule: a report is no proof, and causes at most one check a minute.
// Nobody waits for a scrub, which takes minutes: it runs beside the other checks.
import type { SnapshotFiles } from "./files.js";
import { isSame, SnapshotDamaged, type SnapshotInfo } from "./format.js";

/** The last checked file is not checked again for so long. */
const AGAIN_MS = 60_000;

export interface SnapshotCheckPorts {
  readonly files: Pick<SnapshotFiles, "check">;
  now(): number;
  onFault(text: string): void;
  /** The file was damaged and has been set aside. */
  onDamaged(info: SnapshotInfo): void;
  /** A check that `begin` asked for has ended, whatever its result. */
  onChecked(): void;
  /** A write has failed, so the replica must stop. */
  onFailed(error: Error): void;
}

export class SnapshotCheck {
  readonly #ports: SnapshotCheckPorts;
  /** The files that `begin` was called for, each once. The first one is being read. */
  readonly #due: SnapshotInfo[] = [];
  /** The one that was checked last, and when. */
  #last: SnapshotInfo | null = null;
  #at = 0;
  #isStopped = false;
  #reading: Promise<void> | null = null;

  constructor(ports: SnapshotCheckPorts) {
    this.#ports = ports;
  }

  /**
   * Whether the file is being checked, or will be. A scrub does not count: it is no reason to doubt a file, and whoever
   * gets a damaged one notices.
   */
  isOf(info: SnapshotInfo): boolean {
    return this.#due.some((due) => isSame(due, info));
  }

  /** Checks the file, unless that was done a short time ago. Returns whether the file is being checked, or will be. */
  begin(info: SnapshotInfo): boolean {
    if (this.isOf(info)) return true;
    const isSoon = this.#last !== null && isSame(this.#last, info) && this.#ports.now() < this.#at + AGAIN_MS;
    if (isSoon || this.#isStopped) return false;
    this.#due.push(info);
    this.#reading ??= this.#readDue();
    return true;
  }

  async #readDue(): Promise<void> {
    const { now, onChecked, onFailed } = this.#ports;
    try {
      for (let info = this.#due[0]; info !== undefined && !this.#isStopped; info = this.#due[0]) {
        await this.#read(info, async () => {});
        this.#due.shift();
        this.#last = info;
        this.#at = now();
        if (!this.#isStopped) onChecked();
      }
    } catch (error) {
      onFailed(error as Error);
    }
    this.#reading = null;
  }

  /** Checks the file slowly, with a `pause` after each frame. Rejects if the replica must stop: a write has failed. */
  async scrub(info: SnapshotInfo, pause: () => Promise<void>): Promise<void> {
    if (!this.#isStopped) await this.#read(info, pause);
  }

  async #read(info: SnapshotInfo, pause: () => Promise<void>): Promise<void> {
    const { files, onFault, onDamaged } = this.#ports;
    const wrong = await files.check(info, async () => {
      await pause();
      return !this.#isStopped;
    });
    if (wrong === null || this.#isStopped) return;
    if (wrong instanceof SnapshotDamaged) {
      onFault(`${wrong.message}; it has been set aside, and a new one will be created`);
      onDamaged(info);
    } else {
      onFault(`cannot read the snapshot of slot ${info.slot}: ${wrong.message}`);
    }
  }

  /** Interrupts running checks. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Resolves when all checks have ended except a scrub, whose caller waits for it. */
  async idle(): Promise<void> {
    await this.#reading;
  }
}
