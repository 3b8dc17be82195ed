// Keeps a part of the log that could be compacted, because the archive or another replica has yet to read it. Rule: the
// log is held only up to a limit, and gives way before the disk is so full that writes are refused.
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { Disk } from "../../wal/disk.js";
import type { Wal } from "../../wal/wal.js";

export const MOST_HELD_BYTES = 1 << 30;
/** With less free space, the cluster's writes matter more. It is above what any product keeps in reserve. */
const RESERVED_BYTES = 256 << 20;

export interface LogHoldPorts {
  readonly wal: Pick<Wal, "compactable">;
  readonly disk: Pick<Disk, "freeBytes">;
  readonly space: { readonly isFull: boolean };
  readonly mostHeldBytes?: number | undefined;
}

export class LogHold {
  readonly #ports: LogHoldPorts;
  #hasRoom = true;

  constructor(ports: LogHoldPorts) {
    this.#ports = ports;
  }

  /** Whether the disk had enough free space at the last check. */
  get hasRoom(): boolean {
    return this.#hasRoom;
  }

  /** Nobody wants the log any more. The last check says nothing about the next hold, which may be weeks away. */
  end(): void {
    this.#hasRoom = true;
  }

  /** Call this regularly while the log is held. `neededBytes` must stay free too. */
  async checkRoom(neededBytes = 0): Promise<void> {
    const { disk } = this.#ports;
    this.#hasRoom = disk.freeBytes === undefined || (await disk.freeBytes()) >= RESERVED_BYTES + neededBytes;
  }

  /**
   * How far the log may be compacted, of what would otherwise go up to `slot`, if the slots after `heldAfter` are
   * wanted. `worthBytes` can raise the limit.
   */
  releasedOf(slot: Slot, heldAfter: Slot, worthBytes = 0): Slot {
    const { wal, space, mostHeldBytes = MOST_HELD_BYTES } = this.#ports;
    if (slot <= heldAfter || space.isFull || !this.#hasRoom) return slot;
    return Math.max(heldAfter, wal.compactable(slot, Math.max(mostHeldBytes, worthBytes)));
  }
}
