// Collects an owner's changes, and commits them in their order, one batch at a time (M1, M2, M5). An operation makes
// all its changes in one call of `change`, so no commit splits it.
import type { CancelSignal } from "../../base/cancel.js";
import type { Clock } from "../../base/clock.js";
import { Batch } from "../store/batch.js";
import { type CommitPorts, commitAsOwner } from "../store/owner-commit.js";
import { applyCommit, type Epoch } from "../store/tables.js";
import { BatchLimit } from "./batch-limit.js";
import type { VolumeSizes } from "./sizes.js";

/** A change that nobody waits for is committed after this time (M2). */
const DELAY_MS = 100;
/** A commit that takes longer is stalled. */
const STALL_MS = 500;
/** So is one that takes longer than this while changes wait for it. On a fast link, a full batch takes less. */
const FULL_STALL_MS = 100;

export interface CommitterPorts extends CommitPorts {
  readonly clock: Clock;
  readonly sizes: VolumeSizes;
  /** It is aborted when the term is over. Whoever waits for a commit then waits for ever. */
  readonly signal: CancelSignal;
  /** The changes are lost, so nothing may go on with them (M5). */
  giveUp(cause: unknown): void;
}

interface Waited {
  readonly batch: Batch;
  /** They are called when it is committed. */
  readonly waiters: (() => void)[];
}

export class Committer {
  readonly #ports: CommitterPorts;
  readonly #epoch: number;
  readonly #limit: BatchLimit;
  #open: Waited = { batch: new Batch(), waiters: [] };
  #inFlight: Waited | null = null;
  /**
   * What was committed lately, and before that. A write to a part of a chunk needs the rest of it, and databases write
   * the same few megabytes again and again.
   */
  #recent = new Batch();
  #older = new Batch();
  #commits = 0;
  #sentAt = 0;
  #lastCommitMs = 0;
  #timer: unknown;
  #isDue = false;
  lastInode: number;
  /** The space in the database's file that no row used after the last commit. */
  freeBytes: number;

  constructor(ports: CommitterPorts, start: Epoch) {
    this.#ports = ports;
    this.#epoch = start.epoch;
    this.#limit = new BatchLimit(2 * ports.sizes.batchBytes, ports.sizes.writeStepBytes);
    this.lastInode = start.lastInode;
    this.freeBytes = start.freeBytes;
  }

  /** The batches that take precedence over the tables, newest first. */
  get batches(): readonly Batch[] {
    const { batch } = this.#open;
    return this.#inFlight === null
      ? [batch, this.#recent, this.#older]
      : [batch, this.#inFlight.batch, this.#recent, this.#older];
  }

  get uncommittedBytes(): number {
    return this.#open.batch.bytes + (this.#inFlight?.batch.bytes ?? 0);
  }

  /** What the open batch still takes before it is full. */
  get spareBytes(): number {
    return this.#limit.bytesAt(this.#ports.clock.now()) - this.#open.batch.bytes;
  }

  /** Whether further changes must wait for a commit (M10). */
  get isFull(): boolean {
    return this.spareBytes <= 0;
  }

  /** On a thin link, one slow commit follows the other, so the next one counts from its start. */
  get isStalled(): boolean {
    const ms = Math.max(this.#lastCommitMs, this.#ports.clock.now() - this.#sentAt);
    return this.#inFlight !== null && ms > (this.isFull ? FULL_STALL_MS : STALL_MS);
  }

  change<T>(make: (batch: Batch) => T): T {
    const { clock } = this.#ports;
    const result = make(this.#open.batch);
    this.#timer ??= clock.at(clock.now() + DELAY_MS, () => this.#commitSoon());
    if (this.#open.batch.bytes >= this.#limit.bytesAt(clock.now()) / 2) this.#commitSoon();
    return result;
  }

  /** Resolves when all changes so far are on a majority of the disks. */
  barrier(): Promise<void> {
    const last = this.#open.batch.bytes > 0 ? this.#open : this.#inFlight;
    if (last === null) return Promise.resolve();
    if (last === this.#open) this.#commitSoon();
    return new Promise((resolve) => last.waiters.push(resolve));
  }

  /** Resolves when the next commit has ended, after which a full batch is on its way. */
  nextCommit(): Promise<void> {
    const next = this.#inFlight;
    return next === null ? this.barrier() : new Promise((resolve) => next.waiters.push(resolve));
  }

  /** Those who wait in the same turn share a commit. */
  #commitSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#ports.clock.soon(() => this.#commitIfDue());
  }

  #commitIfDue(): void {
    const { clock, signal, sizes, giveUp } = this.#ports;
    if (!this.#isDue || this.#inFlight !== null || signal.aborted) return;
    this.#isDue = false;
    clock.cancel(this.#timer);
    this.#timer = undefined;
    const sent = this.#open;
    if (sent.batch.bytes === 0) return;
    this.#inFlight = sent;
    this.#sentAt = clock.now();
    this.#open = { batch: new Batch(), waiters: [] };
    this.#commit(sent.batch).then(() => {
      this.#lastCommitMs = clock.now() - this.#sentAt;
      this.#limit.noteCommit(sent.batch, this.#sentAt, clock.now());
      if (this.#recent.bytes >= sizes.cachedBytes) {
        this.#older = this.#recent;
        this.#recent = new Batch();
      }
      this.#older.forgetChunksOf(sent.batch);
      // A stream of large writes would only fill the memory with chunks that nobody asks for again.
      this.#recent.absorb(sent.batch, { wantsChunks: sent.batch.bytes < sizes.batchBytes });
      this.#inFlight = null;
      for (const resolve of sent.waiters) resolve();
      this.#commitIfDue();
    }, giveUp);
  }

  async #commit(batch: Batch): Promise<void> {
    this.#commits += 1;
    const commit = { epoch: this.#epoch, number: this.#commits, lastInode: this.lastInode, batch };
    this.freeBytes = await commitAsOwner(this.#ports, (run) => applyCommit(run, commit));
  }
}
