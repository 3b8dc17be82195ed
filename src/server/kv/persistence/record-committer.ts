// Commits the state: the records in the overlay at that moment, the slot and, now and then, part of an index
// checkpoint. A restart finds exactly what the last flushed commit wrote.

import { assert } from "../../../base/assert.js";
import { JournalCommit } from "../records/journal.js";
import { type CheckpointChunk, type RecordStore, type RevisionKey, seal } from "../records/record-store.js";
import { writeAccountChange } from "../state/account-codec.js";
import { writeLeaseChange } from "../state/lease-codec.js";
import { encodeLimits } from "../state/limits-codec.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { writeSessionChange } from "../state/session-codec.js";
import { Compactor } from "./compactor.js";
import { type Checkpoint, encodeHead, FRESH_HEAD, type Head } from "./head.js";
import { ChunkEncoder } from "./index-checkpoint.js";
import type { LoadedSnapshot } from "./loader.js";

/** What an uncommitted compaction counts as in `uncommittedBytes`, so that it gets committed. */
const COMPACTION_BYTES = 64;
/** The same for a change of a lease, a client's session, a user or a role. */
const CHANGE_BYTES = 64;

interface PendingCheckpoint {
  readonly generation: number;
  readonly base: number;
  /** `MvccStore.indexed` when the state was at `base`. */
  readonly indexed: number;
  chunks: number;
  /** Where the next chunk starts; null if every key has been written. */
  next: string | null;
}

/** A complete checkpoint; `indexed` as in `PendingCheckpoint`. */
interface Finished {
  readonly checkpoint: Checkpoint;
  readonly indexed: number;
}

export class RecordCommitter {
  readonly #records: RecordStore;
  readonly #store: MvccStore;
  compactor: Compactor;
  #head: Head;
  #pending: PendingCheckpoint | null = null;
  /** `MvccStore.indexed` at the base of the last checkpoint. A restart reads the records added after it. */
  #covered = 0;
  #isCommitting = false;
  /** The state came from a snapshot, and no commit has made it durable yet. */
  #isReplaced = false;
  /** The chunks of the checkpoint that came with that snapshot, which the next commit writes. */
  #received: Uint8Array[] = [];

  constructor(records: RecordStore, store: MvccStore, head: Head) {
    this.#records = records;
    this.#store = store;
    this.#head = head;
    this.compactor = new Compactor(store, records, head.compactRevision, head.checkpoint.base);
    this.compactor.committed(head.compactRevision);
  }

  /** Creates the committer for a state that replaces this one. The old head stays until the new state is committed. */
  replacedBy({ store, checkpoint }: LoadedSnapshot): RecordCommitter {
    const head = {
      ...this.#head,
      checkpoint: { ...FRESH_HEAD.checkpoint, generation: this.#nextGeneration() },
    };
    const ofRestored = { ...head, compactRevision: FRESH_HEAD.compactRevision };
    const next = new RecordCommitter(this.#records, store, ofRestored);
    next.#isReplaced = true;
    next.#received = checkpoint;
    if (checkpoint.length > 0) next.#pending = next.#newCheckpoint(store.revision, null);
    return next;
  }

  #newCheckpoint(base: number, next: string | null): PendingCheckpoint {
    return { generation: this.#nextGeneration(), base, indexed: this.#store.indexed, chunks: 0, next };
  }

  #nextGeneration(): number {
    return (this.#pending?.generation ?? this.#head.checkpoint.generation) + 1;
  }

  held(): { slot: number; meta: Uint8Array } {
    return { slot: this.#head.slot, meta: this.#head.meta };
  }

  /** What the last commit has stored; null while another commit may be replacing it. */
  get head(): Head | null {
    return this.#isCommitting ? null : this.#head;
  }

  get hasUnsavedCompaction(): boolean {
    return this.#store.compactRevision !== this.#head.compactRevision;
  }

  uncommittedBytes(): number {
    const { overlay, leases, sessions, accounts } = this.#store;
    const isCompacted = this.hasUnsavedCompaction || this.#isReplaced;
    const changes = leases.uncommitted + sessions.uncommitted + accounts.uncommitted;
    return overlay.bytes + changes * CHANGE_BYTES + (isCompacted ? COMPACTION_BYTES : 0);
  }

  async stop(): Promise<void> {
    assert(!this.#isCommitting, "the commit in progress must end first");
    await this.compactor.stop();
  }

  async commit(slot: number, meta: Uint8Array): Promise<void> {
    assert(!this.#isCommitting, "only one commit at a time");
    assert(slot >= this.#head.slot, "commits never go back");
    if (this.compactor.failure !== null) throw this.compactor.failure;
    this.#isCommitting = true;
    const { revision, compactRevision, overlay, index, leases, sessions, accounts, sizes } = this.#store;
    const { lastGrant, begun, lastCheckpoint } = leases;
    const { uses } = sessions;
    const digest = this.#store.digest.lanes;
    const limits = encodeLimits(this.#store.limits);
    const keys = { live: index.live, sum: index.sum };
    const append = overlay.beginCommit();
    const { leases: leasesBefore, sessions: sessionsBefore } = this.#head;
    const isNew = this.#isReplaced;
    const leaseCommit = new JournalCommit(leases, writeLeaseChange, leasesBefore.journal, isNew, sizes);
    const sessionCommit = new JournalCommit(
      sessions,
      writeSessionChange,
      sessionsBefore.journal,
      isNew,
      sizes,
    );
    const accountCommit = new JournalCommit(accounts, writeAccountChange, this.#head.accounts, isNew, sizes);
    let remove: RevisionKey[] = [];
    let head: Head;
    let finished: Finished | null = null;
    try {
      const chunks = await this.#advanceCheckpoint(append.length, revision);
      finished = this.#finishedCheckpoint();
      const checkpoint = finished?.checkpoint ?? this.#head.checkpoint;
      if (finished !== null) remove = await this.compactor.takeDeferred(checkpoint.base);
      const yieldToLoop = (): Promise<void> => this.#records.yieldToLoop();
      const ofLeases = await leaseCommit.encode(yieldToLoop);
      const ofSessions = await sessionCommit.encode(yieldToLoop);
      const ofAccounts = await accountCommit.encode(yieldToLoop);
      head = {
        slot,
        meta: meta.slice(),
        revision,
        compactRevision,
        digest,
        checkpoint,
        keys,
        isPacked: this.#head.isPacked || this.#records.mayPack?.(meta) === true,
        leases: { journal: ofLeases.place, lastGrant, begun, lastCheckpoint },
        sessions: { journal: ofSessions.place, uses },
        limits,
        accounts: ofAccounts.place,
      };
      const keepGenerations = [checkpoint.generation, this.#pending?.generation ?? checkpoint.generation];
      for (const { place } of [ofLeases, ofSessions, ofAccounts]) {
        if (place.chunks > 0) keepGenerations.push(place.generation);
      }
      await this.#records.commit({
        head: encodeHead(head),
        revision,
        append,
        mayPack: head.isPacked,
        remove,
        chunks: [...chunks, ...ofLeases.chunks, ...ofSessions.chunks, ...ofAccounts.chunks],
        keepGenerations,
      });
    } catch (error) {
      leaseCommit.notCommitted();
      sessionCommit.notCommitted();
      accountCommit.notCommitted();
      this.#notCommitted(remove);
      throw error;
    }
    overlay.committed();
    this.#head = head;
    this.#isCommitting = false;
    this.#isReplaced = false;
    if (finished !== null) {
      this.#covered = finished.indexed;
      this.compactor.checkpointed(head.checkpoint.base);
    }
    this.compactor.committed(compactRevision);
  }

  /** A later commit includes all of this again, and a checkpoint in progress starts over. */
  #notCommitted(remove: readonly RevisionKey[]): void {
    this.#store.overlay.notCommitted();
    this.compactor.defer(remove);
    this.#pending = null;
    this.#isCommitting = false;
  }

  /** Returns the checkpoint chunks for this commit. Starts a checkpoint up to `revision` if one is due. */
  async #advanceCheckpoint(recordsInCommit: number, revision: number): Promise<CheckpointChunk[]> {
    if (this.#pending === null && !this.#isDue()) return [];
    this.#pending ??= this.#newCheckpoint(revision, "");
    const pending = this.#pending;
    const chunks: CheckpointChunk[] = [];
    const add = (bytes: Uint8Array): Promise<void> => {
      const { generation, chunks: number } = pending;
      chunks.push({ generation, number, sealed: seal(bytes, generation, number) });
      pending.chunks += 1;
      return this.#records.yieldToLoop();
    };
    for (const bytes of this.#received.splice(0)) await add(bytes);
    const { sizes } = this.#store;
    let budget = Math.max(sizes.checkpointKeys, recordsInCommit * sizes.checkpointKeysPerRecord);
    while (budget > 0 && pending.next !== null) {
      const { next, base } = pending;
      const encoder = new ChunkEncoder(this.#store, next, base, revision, sizes.checkpointChunkKeys);
      while (!encoder.step()) await this.#records.yieldToLoop();
      pending.next = encoder.next;
      budget -= encoder.keys;
      await add(encoder.take());
    }
    return chunks;
  }

  /** Counts records, not revisions, because a transaction can add many records at one revision. */
  #isDue(): boolean {
    const { indexed, index, sizes } = this.#store;
    if (indexed - this.#covered >= Math.max(sizes.checkpointRecords, index.size / 4)) return true;
    return this.compactor.deferredCount >= sizes.checkpointTombstones;
  }

  #finishedCheckpoint(): Finished | null {
    const pending = this.#pending;
    if (pending === null || pending.next !== null || this.compactor.isRemoving) return null;
    this.#pending = null;
    const { generation, chunks, base, indexed } = pending;
    return { checkpoint: { generation, chunks, base }, indexed };
  }
}
