// Notices that the disk of the log hangs, or is too slow for an election (E9). A promise must reach the candidate
// within T. It takes two syncs, and may first have to wait for another one. One slow write proves nothing, so the disk
// counts as slow only after it has done no quick write for a while. Nor does a write count against the disk if this
// process was paused or busy meanwhile.
import { SLOWEST_BYTES_PER_MS } from "../../../paxos/extensions/flow-control/retransmit-timeout.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { TimedWrite, WritePace } from "../../wal/write-pace.js";

/** In units of T: the longest sync that counts as quick. */
const MAX_SYNC = 0.25;
/** In units of T: how long the disk must have been slow without a break. */
const MAX_SLOW = 4;

/** In units of T: how often a witness tries its disk while the others are writing. */
const WITNESS_PROBE_INTERVAL = 2;

export interface DiskWatchPorts {
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly log: { readonly pace: WritePace; restate(): void };
}

export class DiskWatch {
  readonly #ports: DiskWatchPorts;
  /** For how long every check has found the disk slow. */
  private slowMs = 0;
  private checkedAt = Number.POSITIVE_INFINITY;
  /** The last check before which this process had been paused or busy. */
  #blockedAt = Number.NEGATIVE_INFINITY;
  /** The write that was in progress at the last check, and for how long this process has waited for it while it ran. */
  private watched: TimedWrite | null = null;
  private waitedMs = 0;
  /** The last write that was judged. */
  private judged: TimedWrite | null = null;
  /** The latest verdict on the disk. */
  private wasSlow = false;
  #probedAt = Number.NEGATIVE_INFINITY;
  /** What the others had got chosen when a witness last tried its disk. */
  #triedUpTo: Slot = 0;

  constructor(ports: DiskWatchPorts) {
    this.#ports = ports;
  }

  /** For how long the write in progress has been waiting for the disk; 0 if there is none. */
  get waitMs(): number {
    return this.watched === this.#ports.log.pace.current ? this.waitedMs : 0;
  }

  get isSlow(): boolean {
    return this.slowMs >= MAX_SLOW * this.#ports.electionMs;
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
    const { current, last } = log.pace;
    const elapsedMs = this.#elapsedAt(now);
    this.waitedMs = current !== null && current === this.watched ? this.waitedMs + elapsedMs : 0;
    this.watched = current;
    const isLate = current !== null && this.waitedMs > electionMs + current.bytes / SLOWEST_BYTES_PER_MS;
    if (last !== null && last !== this.judged) this.#judge(last);
    const wasSlow = this.wasSlow;
    this.slowMs = wasSlow || isLate ? this.slowMs + elapsedMs : 0;
    // An idle cluster writes nothing that could confirm the suspicion or end it.
    if (wasSlow && now >= this.#probedAt + electionMs) this.#probe(now);
  }

  /**
   * The time since the last check that counts against the disk. A turn comes at least with every heartbeat, so a longer
   * gap means that the process was blocked. It still counts for a little, so that even a busy process finds a hung
   * disk.
   */
  #elapsedAt(now: number): number {
    const { heartbeatMs, electionMs } = this.#ports;
    const gapMs = Math.max(0, now - this.checkedAt);
    this.checkedAt = now;
    if (gapMs <= Math.max(MAX_SYNC * electionMs, 1.25 * heartbeatMs)) return gapMs;
    this.#blockedAt = now;
    return heartbeatMs / 4;
  }

  #judge(write: TimedWrite): void {
    const { beganAt, endedAt, syncs, bytes } = write;
    // A long batch may take longer, so that a busy disk does not count as slow.
    const maxMs = Math.max(1, syncs) * MAX_SYNC * this.#ports.electionMs + bytes / SLOWEST_BYTES_PER_MS;
    this.judged = write;
    // A long write during which this process was blocked says nothing about the disk, so the last verdict stands.
    if (endedAt - beganAt <= maxMs) this.wasSlow = false;
    else if (beganAt >= this.#blockedAt) this.wasSlow = true;
  }

  /** Writes the promise again, which is the write that an election needs. A write in progress serves just as well. */
  #probe(now: number): void {
    const { log } = this.#ports;
    if (log.pace.current !== null) return;
    this.#probedAt = now;
    log.restate();
  }
}
