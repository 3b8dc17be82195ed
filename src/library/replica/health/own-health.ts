// Follows the health of this replica, and tells the core when it changes (E9). The core itself knows of a full disk, a
// damaged log and a fence.
import type { Slot } from "../../../paxos/terms/ballot.js";
import { type Ailment, canVoteWith, type OwnHealth } from "../../../paxos/terms/health.js";
import { DiskWatch, type DiskWatchPorts } from "./disk-watch.js";
import type { Lag } from "./lag.js";

export interface OwnHealthPorts extends DiskWatchPorts {
  readonly isWitness: boolean;
  readonly lag: Pick<Lag, "ms" | "reason">;
  readonly space: { readonly waitsForDescriptors: boolean };
  hasBadState(): boolean;
  canTakeOver(): boolean;
  /** The slot of the snapshot that is arriving; 0 if none is. */
  copiedSlot(): Slot;
  onChange(health: OwnHealth): void;
}

export class OwnHealthWatch {
  readonly #ports: OwnHealthPorts;
  readonly #disk: DiskWatch;
  /** What the core was told last. */
  #health: OwnHealth = { ailment: null, hasBacklog: false };

  constructor(ports: OwnHealthPorts) {
    this.#ports = ports;
    this.#disk = new DiskWatch(ports);
  }

  get canVote(): boolean {
    return canVoteWith(this.#health.ailment);
  }

  get diskWaitMs(): number {
    return this.#disk.waitMs;
  }

  /** Call this after every turn, with the slot up to which the others have got values chosen. */
  follow(heardUpTo: Slot, now: number): void {
    const { isWitness, lag, electionMs } = this.#ports;
    if (isWitness) this.#disk.tryUnusedDisk(heardUpTo, now);
    this.#disk.check(now);
    const ailment = this.#worstAilment();
    const hasBacklog = !isWitness && lag.ms > electionMs;
    const copiedSlot = this.#ports.copiedSlot();
    const told = this.#health;
    if (ailment === told.ailment && hasBacklog === told.hasBacklog && copiedSlot === (told.copiedSlot ?? 0))
      return;
    this.#health = { ailment, hasBacklog, ...(copiedSlot > 0 && { copiedSlot }) };
    this.#ports.onChange(this.#health);
  }

  #worstAilment(): Ailment | null {
    const ports = this.#ports;
    // A log that waits for a descriptor looks like one whose disk hangs.
    if (ports.space.waitsForDescriptors) return "noDescriptors";
    if (this.#disk.isSlow) return "slowDisk";
    if (ports.hasBadState()) return "badState";
    if (ports.lag.reason !== null) return "farBehind";
    return ports.canTakeOver() ? null : "unfit";
  }
}
