// Notices that the disk of the log hangs, or is too slow for an election (E9). A promise takes two syncs, perhaps after
// a third that is under way, and must reach the candidate within T. One slow write proves nothing, so the disk counts
// as slow only after it has done no quick write for a while.
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { WritePace } from "../../wal/write-pace.js";

/** In units of T: the longest sync that counts as quick. */
const MAX_SYNC = 0.25;
/** In units of T: how long the disk must have been slow without a break. */
const MAX_SLOW = 4;
/** A long batch may take this much longer, so that a busy disk does not count as slow. */
const SLOWEST_BYTES_PER_MS = 1000;

/** In units of T: how often a witness tries its disk while the others are writing. */
const WITNESS_PROBE_INTERVAL = 2;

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
  /** What the others had got chosen when a witness last tried its disk. */
  #triedUpTo: Slot = 0;

  constructor(ports: DiskWatchPorts) {
    this.#ports = ports;
  }

  get isSlow(): boolean {
    return this.#slowMs >= MAX_SLOW * this.#ports.electionMs;
  }

  /**
   * Call this at a witness after every turn, with the slot up to which the others have got values chosen. It gets no
   * values while it is not needed (W2), so nothing else would show that its disk has failed meanwhile.
   */
  tryUnusedDisk(heardUpTo: Slot, now: number): void {
    const isDue = now >= this.#probedAt + WITNESS_PROBE_INTERVAL * this.#ports.electionMs;
    if (!isDue || heardUpTo <= this.#triedUpTo) return;
    this.#triedUpTo = heardUpTo;
    this.#probe(now);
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
    // An idle cluster writes nothing that could confirm the suspicion or end it.
    if (wasSlow && now >= this.#probedAt + electionMs) this.#probe(now);
  }

  /** Writes the promise again, which is the write that an election needs. A write in progress serves just as well. */
  #probe(now: number): void {
    const { log } = this.#ports;
    if (log.pace.busySince <= now) return;
    this.#probedAt = now;
    log.restate();
  }
}
