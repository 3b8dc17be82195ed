// Switches to the next segment, or enlarges the current one. If there is no disk space for that, the log can still be
// compacted, because that may free some. Nothing else is written in the meantime.
import type { Ballot } from "../../paxos/terms/ballot.js";
import type { Compaction } from "./compaction.js";
import type { Manifest, PromiseFiles } from "./promise-file.js";
import type { SegmentFiles } from "./segment-files.js";

export interface RollingPorts {
  readonly segments: SegmentFiles;
  readonly promises: PromiseFiles;
  readonly compaction: Compaction;
  /** Both copies of the promise now contain `manifest`. */
  onCompacted(manifest: Manifest): void;
  onFailed(error: Error): void;
}

/** What the copies of the promise say. */
interface Noted {
  readonly promised: Ballot;
  readonly highest: number;
}

export class Rolling {
  readonly #ports: RollingPorts;
  #noted: Noted | null = null;
  #isCompacting = false;
  /** What to do after the current compaction; null if the segment is not ready yet. */
  #afterwards: (() => void) | null = null;

  constructor(ports: RollingPorts) {
    this.#ports = ports;
  }

  /** Whether the log is waiting for its next segment. */
  get isWaiting(): boolean {
    return this.#noted !== null;
  }

  /**
   * Calls `done` with true when a batch of `length` bytes fits, or with false if the log was closed while it waited for
   * space.
   */
  begin(noted: Noted, length: number, done: (isThere: boolean) => void): void {
    this.#noted = noted;
    this.#ports.segments.roll(length, (isThere) => {
      this.#noted = null;
      if (this.#isCompacting) this.#afterwards = () => done(isThere);
      else done(isThere);
    });
    this.compact();
  }

  /** Compacts as requested, if the log is waiting for its next segment. */
  compact(): void {
    const { compaction, promises, onCompacted, onFailed } = this.#ports;
    if (this.#noted === null || !compaction.isDue || this.#isCompacting) return;
    this.#isCompacting = true;
    const manifest = compaction.next;
    promises.write({ ...this.#noted, ...manifest }, (error) => {
      this.#isCompacting = false;
      if (error !== null) {
        onFailed(error);
        return;
      }
      onCompacted(manifest);
      const afterwards = this.#afterwards;
      this.#afterwards = null;
      if (afterwards !== null) afterwards();
      else this.compact();
    });
  }
}
