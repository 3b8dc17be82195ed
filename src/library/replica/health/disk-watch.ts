// Notices that the disk of the log hangs, or is too slow for an election (E9). A promise takes two syncs, perhaps after
// a third that is under way, and must reach the candidate within T. One slow write proves nothing, so the disk counts
// as slow only after it has done no quick write for a while.
import type { WritePace } from "../../wal/write-pace.js";

/** In units of T: the longest sync that counts as quick. */
const MAX_SYNC = 0.25;
/** In units of T: how long the disk must have been slow without a break. */
const MAX_SLOW = 4;
/** A long batch may take this much longer, so that a busy disk does not count as slow. */
const SLOWEST_BYTES_PER_MS = 1000;

export interface DiskWatchPorts {
  readonly electionMs: number;
  readonly log: { readonly pace: WritePace; restate(): void };
}

export class DiskWatch {
  readonly #ports: DiskWatchPorts;
  /** For how long every check has found the disk slow. */
  #slowMs = 0;
  #checkedAt = Number.POSITIVE_INFINITY;
  #probedAt = Number.NEGATIVE_INFINITY;

  constructor(ports: DiskWatchPorts) {
    this.#ports = ports;
  }

  get isSlow(): boolean {
    return this.#slowMs >= MAX_SLOW * this.#ports.electionMs;
  }

  /** Call this after every turn. */
  check(now: number): void {
    const { electionMs, log } = this.#ports;
    const { busySince, lastSyncMs, lastBytes } = log.pace;
    const wasSlow = lastSyncMs > MAX_SYNC * electionMs + lastBytes / SLOWEST_BYTES_PER_MS;
    const isLate = now - busySince > electionMs;
    // Turns come at least with every heartbeat. A longer time between two is a pause, which is not the disk's fault.
    const elapsedMs = Math.min(Math.max(0, now - this.#checkedAt), electionMs);
    this.#checkedAt = now;
    this.#slowMs = wasSlow || isLate ? this.#slowMs + elapsedMs : 0;
    // An idle cluster writes nothing that could confirm the suspicion or end it, so the promise is written again.
    if (wasSlow && busySince > now && now >= this.#probedAt + electionMs) {
      this.#probedAt = now;
      log.restate();
    }
  }
}
