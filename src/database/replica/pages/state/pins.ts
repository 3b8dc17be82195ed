// The snapshots that are being read, and the old versions that they need once a save has overwritten the file.
// Rule 4: a snapshot never changes. If the disk has no room for its old versions, it is ended, and says so.
import { assert } from "../../../../base/assert.js";
import { lacksDescriptors } from "../../../../base/no-descriptors.js";
import { isNoSpace } from "../../../../base/no-space.js";
import { BLOCK_BYTES, blockCount, released, type Snapshot, Unreadable } from "../../../blocks/blocks.js";
import { BlockPool } from "../../../blocks/files/block-pool.js";
import type { ScratchDisk } from "../../../blocks/files/disk.js";
import { ScratchFile } from "../../../blocks/files/scratch-file.js";
import type { PageSizes } from "../../../blocks/sizes.js";
import type { BlockHolder } from "../saved/journal.js";

/** A `copy` is for a backup, another replica or a save. Those are ended last. */
export type Purpose = "reader" | "copy";

interface Pin {
  readonly snapshot: Snapshot;
  readonly users: Record<Purpose, number>;
  /** The frame in the pool of each block that the saved file no longer has in this version. */
  readonly kept: Map<number, number>;
  isEvicted: boolean;
}

export class Pins {
  /** Keyed by version, in ascending order, because a new pin is always for the newest state. */
  readonly #pins = new Map<number, Pin>();
  readonly #file: ScratchFile;
  readonly #pool: BlockPool;
  readonly #memoryBytes: number;
  readonly #buffer = new Uint8Array(BLOCK_BYTES);

  constructor(disk: ScratchDisk, sizes: PageSizes) {
    this.#file = new ScratchFile(disk, sizes);
    this.#pool = new BlockPool(this.#file);
    this.#memoryBytes = sizes.memoryBytes;
  }

  get isEmpty(): boolean {
    return this.#pins.size === 0;
  }

  add(snapshot: Snapshot, purpose: Purpose): void {
    const pin = this.#pins.get(snapshot.version) ?? {
      snapshot,
      users: { reader: 0, copy: 0 },
      kept: new Map(),
      isEvicted: false,
    };
    pin.users[purpose] += 1;
    this.#pins.set(snapshot.version, pin);
  }

  release({ version }: Snapshot, purpose: Purpose): void {
    const pin = this.#pins.get(version);
    assert(pin !== undefined && pin.users[purpose] > 0, "a snapshot is released once for each pin");
    pin.users[purpose] -= 1;
    if (pin.users.reader + pin.users.copy > 0) return;
    this.#evict(pin);
    this.#pins.delete(version);
  }

  /** Whether a version from `from` on and below `before` is pinned. */
  readonly isPinnedIn = (from: number, before: number): boolean => {
    for (const version of this.#pins.keys()) if (version >= from) return version < before;
    return false;
  };

  /** Returns the old version that was kept for the snapshot, or null if it needs none. */
  readKept({ version }: Snapshot, block: number): Uint8Array | null {
    const pin = this.#pins.get(version);
    if (pin === undefined) throw released();
    if (pin.isEvicted)
      throw new Unreadable(
        "evicted",
        "the disk has no room for the old versions that this snapshot needs, or no file could be opened for them",
      );
    const frame = pin.kept.get(block);
    return frame === undefined ? null : this.#pool.read(frame);
  }

  /** Call this before the saved file gets `block` as it is in `saving`, or loses it. */
  preserve(block: number, saving: Snapshot, holderAt: (version: number) => BlockHolder): void {
    const staying = block < blockCount(saving.size) ? holderAt(saving.version) : null;
    let last: { readonly holder: BlockHolder; readonly frame: number } | null = null;
    for (const [version, pin] of this.#pins) {
      if (version >= saving.version) return;
      if (pin.isEvicted || pin.kept.has(block) || block >= blockCount(pin.snapshot.size)) continue;
      const holder = holderAt(version);
      if (holder === staying) continue;
      if (last !== null && last.holder === holder) this.#pool.share(last.frame);
      else {
        const frame = this.#store(holder.read(block, this.#buffer), pin);
        last = frame === null ? null : { holder, frame };
      }
      if (last !== null) pin.kept.set(block, last.frame);
    }
  }

  /** Ends the oldest snapshots until the block fits. Returns null if `needy` itself had to end. */
  #store(bytes: Uint8Array, needy: Pin): number | null {
    while (!needy.isEvicted) {
      try {
        return this.#pool.add(bytes);
      } catch (error) {
        if (!isNoSpace(error) && !lacksDescriptors(error)) throw error;
        const candidates = [...this.#pins.values()].filter((pin) => pin === needy || pin.kept.size > 0);
        this.#evict(candidates.find(({ users }) => users.copy === 0) ?? needy);
      }
    }
    return null;
  }

  /** A save has found the disk full. The replica ends its copies by itself then. */
  yieldDisk(): void {
    if (this.#file.size <= this.#memoryBytes) return;
    for (const pin of this.#pins.values()) if (pin.kept.size > 0 && pin.users.copy === 0) this.#evict(pin);
  }

  #evict(pin: Pin): void {
    pin.isEvicted = true;
    for (const frame of pin.kept.values()) this.#pool.release(frame);
    pin.kept.clear();
  }

  close(): void {
    for (const pin of this.#pins.values()) this.#evict(pin);
    this.#pool.clear();
  }
}
