// The options for opening a log, and the interfaces it needs.
import type { Slot } from "../../paxos/terms/ballot.js";
import type { Synced } from "../../paxos/terms/outbox.js";
import type { DiskCallback } from "./disk.js";
import type { DiskSpace } from "./disk-space.js";

/** The part of a clock that the log needs. The driver's `Clock` has it. */
export interface WalClock {
  now(): number;
  at(at: number, task: () => void): unknown;
  cancel(handle: unknown): void;
  soon(task: () => void): void;
}

export interface WalOptions {
  /** The size of a segment, by default 16 MiB. */
  readonly segmentBytes?: number;
  /**
   * The slots up to this one are executed durably, by default 0. If the log lacks the chosen value of some of them, it
   * counts as compacted up to the last of those (L5).
   */
  readonly appliedUpTo?: Slot;
  /**
   * If nothing follows a synced batch for this many milliseconds, the log writes its mark; by default 10. Records that
   * are not urgent wait just as long.
   */
  readonly markAfterMs?: number;
  /** The most bytes of chosen values after a gap that the start reads into memory; by default 64 MiB. */
  readonly learnedBytes?: number | undefined;
  readonly clock: WalClock;
  /** Called when the sync of a batch begins. The function it returns is called when the sync ends, and calls `done`. */
  readonly timeSync?: ((done: DiskCallback) => DiskCallback) | undefined;
  /** Provides disk space for segments. By default, there is no reserve. */
  readonly space?: DiskSpace;
  /** Everything appended up to the turn of the proof is on disk. */
  onSynced(proof: Synced): void;
  /**
   * The value of a slot that is known to be chosen cannot be read, so it cannot be sent to anyone. May be called
   * repeatedly.
   */
  onDamaged?(slot: Slot): void;
  /** A write or sync has failed. Called once. After that, nothing is retried or acknowledged. */
  onFailed(error: Error): void;
}
