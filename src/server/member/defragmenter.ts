// Decides when a member's store gives unused space back: when a client asks, and when the disk is full. Rule: it waits
// for the last compaction first, because that is what frees the space.
import type { Timers } from "../../base/clock.js";
import { every, sleep } from "../../base/wait.js";
import type { KvMachine } from "../kv/machine.js";

const LOOK_MS = 1_000;
/** With less to gain, it is not worth copying the store. */
const LEAST_GAIN_BYTES = 8 << 20;
/** A compaction is saved within about a second. On a full disk that may never happen, so the wait has a limit. */
const SAVED_POLLS = 60;
const POLL_MS = 50;

export interface DefragmenterPorts {
  readonly state: Pick<KvMachine, "hasUnsavedCompaction" | "settled" | "defragment">;
  readonly clock: Timers;
  isOutOfSpace(): boolean;
  /** The disk space that the store's file takes, and how much of it holds data. */
  usage(): Promise<{ readonly onDisk: number; readonly inUse: number }>;
  /** The file took `before` bytes of the disk, and takes `after` now. */
  onDone(before: number, after: number): void;
  /** Only for attempts that nobody has asked for. */
  onFailed(error: unknown): void;
}

export class Defragmenter {
  readonly #ports: DefragmenterPorts;
  readonly #stopLooking: () => void;
  /** The unused space that the last attempt has left on the full disk. Only more than that is worth another one. */
  #left = 0;
  #isLooking = false;
  #isStopped = false;

  constructor(ports: DefragmenterPorts) {
    this.#ports = ports;
    this.#stopLooking = every(ports.clock, LOOK_MS, () => {
      if (this.#isLooking) return;
      this.#isLooking = true;
      void this.#look()
        .catch((error: unknown) => this.#isStopped || ports.onFailed(error))
        .finally(() => {
          this.#isLooking = false;
        });
    });
  }

  /** Resolves when the last compaction has freed its records, except those that reads in progress need. */
  async compacted(): Promise<void> {
    const { state, clock } = this.#ports;
    for (let polls = 0; polls < SAVED_POLLS && state.hasUnsavedCompaction; polls += 1)
      await sleep(clock, POLL_MS);
    await state.settled();
  }

  async run(): Promise<void> {
    await this.compacted();
    const before = await this.#ports.usage();
    await this.#ports.state.defragment();
    this.#ports.onDone(before.onDisk, (await this.#ports.usage()).onDisk);
  }

  async #look(): Promise<void> {
    if (!this.#ports.isOutOfSpace()) {
      this.#left = 0;
      return;
    }
    const unused = await this.#unused();
    this.#left = Math.min(this.#left, unused);
    if (unused - this.#left < LEAST_GAIN_BYTES) return;
    this.#left = unused;
    await this.run();
    this.#left = Math.min(unused, await this.#unused());
  }

  async #unused(): Promise<number> {
    const { onDisk, inUse } = await this.#ports.usage();
    return Math.max(0, onDisk - inUse);
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopLooking();
  }
}
