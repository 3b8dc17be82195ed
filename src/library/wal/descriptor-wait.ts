// What a replica does when no file descriptor is free (D7): the task that needs a file waits, and tries again. This is
// not a failed write, since an open that fails has changed nothing.
import type { Timers } from "../../base/clock.js";
import {
  lacksDescriptors,
  NO_DESCRIPTORS,
  noDescriptors,
  type WaitForDescriptors,
} from "../../base/no-descriptors.js";
import type { Disk } from "./disk.js";

/** An attempt costs little, and in a rush of clients a descriptor is free only now and then. */
const AGAIN_MS = 100;
/** The alarm ends when no attempt has failed for this long, so that it does not come and go with every file. */
const QUIET_MS = 1000;

interface WaitEvents {
  onFault(text: string): void;
  onWell(text: string): void;
}

export class DescriptorWait {
  readonly #clock: Timers;
  readonly #events: WaitEvents;
  /** Those who are waiting for the next attempt. */
  readonly #waiting: (() => void)[] = [];
  /** The timer is set for as long as the alarm lasts. */
  #timer: unknown = null;
  #failedAt = 0;
  #hasEnded = false;

  constructor(clock: Timers, events: WaitEvents) {
    this.#clock = clock;
    this.#events = events;
  }

  /** Whether something waits for a descriptor, or has done so in the last second. */
  get isWaiting(): boolean {
    return this.#timer !== null;
  }

  /** Once waiting has ended, a lack of descriptors rejects with `noDescriptors`. */
  readonly run: WaitForDescriptors = async (attempt) => {
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (!lacksDescriptors(error)) throw error;
        if (this.#hasEnded) throw noDescriptors(error);
        await this.#nextAttempt();
      }
    }
  };

  #nextAttempt(): Promise<void> {
    const next = new Promise<void>((resolve) => this.#waiting.push(resolve));
    this.#failedAt = this.#clock.now();
    if (!this.isWaiting) {
      this.#wakeLater();
      this.#events.onFault(NO_DESCRIPTORS);
    }
    return next;
  }

  #wakeLater(): void {
    this.#timer = this.#clock.at(this.#clock.now() + AGAIN_MS, () => {
      if (this.#waiting.length > 0 || this.#clock.now() < this.#failedAt + QUIET_MS) {
        this.#wakeLater();
        this.#wake();
      } else {
        this.#timer = null;
        this.#events.onWell("files can be opened again");
      }
    });
  }

  #wake(): void {
    for (const goOn of this.#waiting.splice(0)) goOn();
  }

  /** Whoever waits tries once more. */
  end(): void {
    this.#hasEnded = true;
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
    this.#wake();
  }
}

/** The same disk, but its operations that need a descriptor wait for one. Writes and syncs are never repeated. */
export function waitingDisk(disk: Disk, wait: WaitForDescriptors): Disk {
  return {
    list: () => wait(() => disk.list()),
    read: (name) => wait(() => disk.read(name)),
    open: (name, create) => wait(() => disk.open(name, create)),
    rename: (from, to) => disk.rename(from, to),
    remove: (name) => disk.remove(name),
    // Only opening the directory can lack a descriptor, and then no sync has been tried.
    syncDirectory: () => wait(() => disk.syncDirectory()),
    ...(disk.freeBytes !== undefined && { freeBytes: () => disk.freeBytes!() }),
  };
}
