// The KV store as a replicated state machine that keeps its own state on disk. Commands change only memory: the index
// and the overlay. A commit writes the records that are in the overlay at that moment to the record store, with the
// slot.

import { assert, unreachable } from "../../base/assert.js";
import type { CancelSignal } from "../../base/cancel.js";
import { SINCE } from "../../base/protocol-versions.js";
import { StateClosed } from "../../library/for-products/errors.js";
import type { DurableState, ScrubStep, StateMachine } from "../../library/for-products/machines.js";
import type { MigrationStep } from "../../transport/proto/gen/migration.js";
import { type LoadedSnapshot, loadSnapshot, loadStore } from "./persistence/loader.js";
import { RecordCommitter } from "./persistence/record-committer.js";
import { Scrub } from "./persistence/scrub.js";
import {
  BadSnapshot,
  encodeAccountsFrames,
  encodeHeaderFrame,
  encodeLeasesFrame,
  encodeSessionsFrames,
} from "./persistence/snapshot.js";
import { SnapshotFrames } from "./persistence/snapshot-frames.js";
import { framesOfRecords, framesOfStore } from "./persistence/state-frames.js";
import type { SlicedRecords } from "./reads/frozen.js";
import { hashHistory, hashState } from "./reads/hashes.js";
import { countLiveBytes } from "./reads/live-bytes.js";
import { RangeList } from "./reads/range-list.js";
import { type Budget, ReadScheduler } from "./reads/read-scheduler.js";
import type { Steps } from "./reads/steps.js";
import type { RecordStore } from "./records/record-store.js";
import { applyCommand, applyLong, applyShort, isLong } from "./requests/apply.js";
import { Access, authorize } from "./requests/authorize.js";
import { checkQuery, growsState } from "./requests/check.js";
import { decodeCommand, encodeCommand } from "./requests/codec.js";
import { listKeys } from "./requests/lease-steps.js";
import { importStep } from "./requests/migration.js";
import { type PresentState, readAtOnce, readInSteps, readTxn } from "./requests/reading.js";
import { STORE_SIZES, type StoreSizes } from "./sizes.js";
import type { ClusterLimits } from "./state/cluster-limits.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "./state/commands.js";
import type { Leases, StoredLease } from "./state/leases.js";
import { encodeLimits } from "./state/limits-codec.js";
import type { MvccStore } from "./state/mvcc-store.js";
import { Watches } from "./watch/watches.js";

/** Leases, sessions and limits have no history, so while a command is in progress, these queries wait for its end. */
const UNVERSIONED: ReadonlySet<KvQuery["kind"]> = new Set([
  "lease",
  "leases",
  "sessions",
  "liveBytes",
  "hash",
]);

/** A snapshot has replaced the state that was being read. */
class StateReplaced extends BadSnapshot {}

export class KvMachine implements StateMachine<KvCommand, KvResult, KvQuery, KvAnswer>, DurableState {
  readonly durable: DurableState = this;
  readonly sharesNothing = true;
  readonly #records: RecordStore;
  #store: MvccStore;
  #committer: RecordCommitter;
  #scrub: Scrub;
  readonly #readScheduler: ReadScheduler;
  readonly watches: Watches;
  readonly access = new Access(() => this.#store);
  readonly #now: () => PresentState;
  #isClosed = false;
  readonly sizes: StoreSizes;
  /** What is left of the slice, and the slot that spends it. */
  readonly #budget: Budget = { left: 0 };
  #slot = 0;
  /** A command has paused. */
  #isInCommand = false;
  /** Queries that wait for its end. */
  readonly #waiting: { readonly ask: () => void; readonly reject: (error: unknown) => void }[] = [];
  onLeasesReplaced: () => void = () => {};

  private constructor(records: RecordStore, store: MvccStore, committer: RecordCommitter) {
    this.sizes = store.sizes;
    this.#records = records;
    this.#store = store;
    this.#committer = committer;
    this.#scrub = new Scrub(records, store);
    this.#readScheduler = new ReadScheduler(() => records.yieldToLoop(), store.sizes);
    this.#now = () => ({ store: this.#store, compactor: this.#committer.compactor });
    this.watches = new Watches(records, this.#now);
  }

  /** Loads the state from `records`, which the machine closes when it is closed itself. Throws `StoreCorrupt`. */
  static async open(records: RecordStore, sizes: Partial<StoreSizes> = {}): Promise<KvMachine> {
    const { head, store } = await loadStore(records, { ...STORE_SIZES, ...sizes });
    return new KvMachine(records, store, new RecordCommitter(records, store, head));
  }

  get revision(): number {
    return this.#store.revision;
  }

  get leases(): Leases {
    return this.#store.leases;
  }

  get limits(): ClusterLimits {
    return this.#store.limits;
  }

  get isMigrating(): boolean {
    return this.#store.limits.isMigrating;
  }

  encode(command: KvCommand): Uint8Array {
    return encodeCommand(command);
  }

  decode(bytes: Uint8Array): KvCommand {
    return decodeCommand(bytes);
  }

  /** Throws `StoreCorrupt` if a record that the command needs is damaged. This replica must then stop. */
  apply(command: KvCommand): KvResult {
    this.watches.wake();
    const result = applyCommand(this.#store, command);
    this.#announce(result);
    return result;
  }

  #announce({ kind }: KvResult): void {
    if (kind === "accounts" || kind === "migration") this.access.changed();
    // It may have skipped revisions that the watches would look for.
    if (kind === "migration") this.watches.replaced();
  }

  /**
   * The commands of a slot share a budget, because many short ones take long, too. Most need no pause, and then no
   * generator, which would make a put a quarter slower here.
   */
  applyInSteps(command: KvCommand, slot: number): Iterator<undefined, KvResult, undefined> {
    const budget = this.#budget;
    if (slot !== this.#slot) budget.left = this.sizes.commandBudget;
    this.#slot = slot;
    if (budget.left <= 0) return this.#afterPause(command, slot);
    if (!isLong(command)) return this.#finished(applyShort(this.#store, command, budget));
    const steps = applyLong(this.#store, command, budget);
    const step = steps.next();
    if (step.done === true) return this.#finished(step.value);
    this.#isInCommand = true;
    return this.#rest(steps);
  }

  #finished(value: KvResult): Iterator<undefined, KvResult, undefined> {
    this.#announce(value);
    this.watches.wake();
    return { next: () => ({ done: true, value }) };
  }

  *#afterPause(command: KvCommand, slot: number): Steps<KvResult> {
    yield;
    this.#budget.left = this.sizes.commandBudget;
    return yield* { [Symbol.iterator]: () => this.applyInSteps(command, slot) };
  }

  /** Continues a command that has paused. */
  *#rest(steps: Steps<KvResult>): Steps<KvResult> {
    let step: IteratorResult<undefined, KvResult>;
    try {
      do {
        yield;
        this.#budget.left = this.sizes.commandBudget;
        step = steps.next();
      } while (step.done !== true);
    } catch (error) {
      for (const { reject } of this.#waiting.splice(0)) reject(error);
      throw error;
    } finally {
      this.#isInCommand = false;
    }
    for (const { ask } of this.#waiting.splice(0)) ask();
    this.watches.wake();
    return step.value;
  }

  grows(command: KvCommand): boolean {
    return growsState(command);
  }

  query(query: KvQuery, signal?: CancelSignal): KvAnswer | Promise<KvAnswer> {
    if (this.watches.failure !== null) throw this.watches.failure;
    if (this.#isInCommand && UNVERSIONED.has(query.kind)) return this.#askLater(query, signal);
    const refusal =
      checkQuery(query, this.#store.limits.maxTxnOps) ?? authorize(this.#store, query.caller, query);
    if (refusal !== null) return { kind: "refused", revision: this.#store.revision, refusal };
    const store = this.#store;
    switch (query.kind) {
      case "range":
      case "encodedRange":
        if (query.request.rangeEnd.length === 0) return readAtOnce(store, query);
        return this.#read(query, (budget) => readInSteps(this.#now, query, budget), signal);
      case "list": {
        const { list } = query;
        assert(list instanceof RangeList, "a list is a RangeList");
        return this.#read(query, (budget) => list.read(this.#now, budget), signal, list.hasBegun);
      }
      case "txn":
        return this.#read(query, (budget) => readTxn(this.#now, query.request, budget), signal);
      case "revision":
        return { kind: "revision", revision: store.revision };
      case "status": {
        const { revision } = store;
        const { total, inUse } = this.#records.size();
        const compactRevision = Math.max(0, store.compactRevision);
        const keys = store.liveKeys;
        return { kind: "status", revision, compactRevision, keys, size: total, sizeInUse: inUse };
      }
      case "lease": {
        const lease = store.leases.get(query.id);
        const { revision } = store;
        if (lease === undefined) return { kind: "lease", revision, lease: null };
        const answer = (keys: Uint8Array[]): KvAnswer => ({
          kind: "lease",
          revision,
          lease: { ttl: lease.ttl, keys },
        });
        if (!query.keys) return answer([]);
        const keys = lease.keys();
        return this.#readScheduler.run((budget) => listKeys(keys, budget), signal).then(answer);
      }
      case "leases":
        return { kind: "leases", revision: store.revision, ids: store.leases.ids() };
      case "sessions":
        return { kind: "sessions", revision: store.revision, sessions: [...store.sessions.inUse()] };
      case "liveBytes":
        return this.#readAll(query, countLiveBytes, signal);
      case "hash":
        return this.#readAll(query, hashState, signal);
      case "historyHash":
        return this.#readAll(query, (state, records) => hashHistory(state, records, query.upTo), signal);
      default:
        return unreachable(query);
    }
  }

  /** A read that had to wait may see what was written after its right was revoked, so it is judged again at its end. */
  #read(
    query: KvQuery,
    read: (budget: Budget) => Steps<KvAnswer>,
    signal: CancelSignal | undefined,
    hasBegun?: boolean,
  ): Promise<KvAnswer> {
    return this.#readScheduler.run((budget) => this.#judged(query, read(budget)), signal, hasBegun);
  }

  *#judged(query: KvQuery, steps: Steps<KvAnswer>): Steps<KvAnswer> {
    const answer = yield* steps;
    const refusal = authorize(this.#store, query.caller, query);
    return refusal === null ? answer : { kind: "refused", revision: answer.revision, refusal };
  }

  /** Asks right after the command in progress, before the next one begins. */
  #askLater(query: KvQuery, signal: CancelSignal | undefined): Promise<KvAnswer> {
    return new Promise((resolve, reject) => {
      const ask = async (): Promise<KvAnswer> => {
        if (signal?.aborted) throw signal.reason;
        return this.query(query, signal);
      };
      this.#waiting.push({ ask: () => resolve(ask()), reject });
    });
  }

  /** Runs a read of the whole state, and starts it again if a snapshot replaces the state meanwhile. */
  async #readAll(
    query: KvQuery,
    read: (store: MvccStore, records: SlicedRecords) => Promise<KvAnswer>,
    signal: CancelSignal | undefined,
  ): Promise<KvAnswer> {
    const store = this.#store;
    const { compactRevision } = store;
    const { compactor } = this.#committer;
    compactor.pin(compactRevision);
    try {
      return await read(store, this.#recordsOf(store, signal));
    } catch (error) {
      if (!(error instanceof StateReplaced)) throw error;
      return this.query(query, signal);
    } finally {
      compactor.unpin(compactRevision);
    }
  }

  /** The records of `store`, whose `yieldToLoop` rejects once they must not be read any more. */
  #recordsOf(store: MvccStore, signal?: CancelSignal): SlicedRecords {
    return {
      visit: (main, sub, take) => this.#records.visit(main, sub, take),
      visitEntries: (main, sub, take) => this.#records.visitEntries(main, sub, take),
      yieldToLoop: async () => {
        await this.#records.yieldToLoop();
        if (signal?.aborted) throw signal.reason;
        if (this.#isClosed) throw new StateClosed("the state was closed before the read was complete");
        if (store !== this.#store) throw new StateReplaced("the state was replaced while it was being read");
      },
    };
  }

  /** Without a `protocolVersion`, every release can read it, and the same state always gives the same bytes. */
  snapshot(protocolVersion = 0): AsyncIterableIterator<Uint8Array> {
    assert(!this.#isInCommand, "no snapshot is taken within a command");
    const store = this.#store;
    const { revision, compactRevision } = store;
    const { compactor } = this.#committer;
    compactor.pin(compactRevision);
    const hasIndex = protocolVersion >= SINCE.snapshotIndex;
    const header = encodeHeaderFrame(
      revision,
      compactRevision,
      store.digest.lanes,
      {
        lastGrant: store.leases.lastGrant,
        begun: store.leases.begun,
        lastCheckpoint: store.leases.lastCheckpoint,
        sessionUses: store.sessions.uses,
        limits: encodeLimits(store.limits),
      },
      hasIndex || store.accounts.areUsed,
    );
    const leases = store.leases.all();
    const others = [
      encodeSessionsFrames([...store.sessions.all()], this.sizes.journalChunkBytes),
      encodeAccountsFrames(store.accounts.all(), this.sizes.journalChunkBytes),
    ];
    const keys = (hasIndex ? framesOfStore : framesOfRecords)(store, this.#recordsOf(store));
    const frames = this.#frames(store, keys, header, leases, others);
    return new SnapshotFrames(frames, () => compactor.unpin(compactRevision));
  }

  async *#frames(
    store: MvccStore,
    keys: AsyncIterable<Uint8Array>,
    header: Uint8Array,
    leases: readonly StoredLease[],
    others: readonly Iterable<Uint8Array>[],
  ): AsyncGenerator<Uint8Array> {
    const records = this.#recordsOf(store);
    yield header;
    await records.yieldToLoop();
    for (let at = 0; at < leases.length; at += this.sizes.sliceLeases) {
      yield encodeLeasesFrame(leases.slice(at, at + this.sizes.sliceLeases));
      await records.yieldToLoop();
    }
    for (const part of others) {
      for (const frame of part) {
        yield frame;
        await records.yieldToLoop();
      }
    }
    yield* keys;
  }

  /** To be called after `restore` if the state becomes that of a new cluster. */
  forgetLeaders(): void {
    this.#store.forgetLeaseTimes();
  }

  /** Like `forgetLeaders`. Skips `count` revisions, and compacts at the new one. */
  bumpRevision(count: number): void {
    this.#store.bumpRevision(count);
  }

  /** Builds the state of a new cluster. Returns what is wrong with the step, or null. */
  importStep(step: MigrationStep): string | null {
    return importStep(this.#store, step);
  }

  /** Throws `BadSnapshot`, and then nothing has changed. The restored state is durable after the next `commit`. */
  async restore(chunks: AsyncIterable<Uint8Array>, meta?: Uint8Array): Promise<void> {
    const replacement = await this.#records.replacement(meta && this.#records.mayPack?.(meta));
    let loaded: LoadedSnapshot;
    try {
      loaded = await loadSnapshot(chunks, this.#records, replacement, this.sizes);
    } catch (error) {
      await replacement.abandon();
      throw error;
    }
    const { store } = loaded;
    await this.#committer.stop();
    this.#records.adopt(replacement);
    this.#store = store;
    this.#committer = this.#committer.replacedBy(loaded);
    this.#scrub = new Scrub(this.#records, store);
    this.access.changed();
    this.watches.replaced();
    this.onLeasesReplaced();
  }

  digest(): number {
    return this.#store.digest.value;
  }

  held(): { slot: number; meta: Uint8Array } {
    return this.#committer.held();
  }

  commit(slot: number, meta: Uint8Array): Promise<void> {
    assert(!this.#isInCommand, "nothing is committed within a command");
    return this.#committer.commit(slot, meta);
  }

  get commitAfter(): DurableState["commitAfter"] {
    return this.#records.commitAfter;
  }

  uncommittedBytes(): number {
    return this.#committer.uncommittedBytes();
  }

  stateBytes(): number {
    return this.bytesInUse;
  }

  condemn(reason: string): Promise<void> {
    return this.#records.condemn(reason);
  }

  scrub(isOver: () => boolean): ScrubStep {
    return this.#records.risk(() => this.#scrub.step(this.#committer.head, isOver));
  }

  /** Nothing of such a compaction is freed before the next commit. */
  get hasUnsavedCompaction(): boolean {
    return this.#committer.hasUnsavedCompaction;
  }

  get bytesInUse(): number {
    return this.#records.size().inUse;
  }

  defragment(): Promise<void> {
    return this.#records.defragment();
  }

  /** Resolves when everything that saved compactions released has been freed. */
  async settled(): Promise<void> {
    await this.#committer.compactor.settled();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.watches.stop();
    const closed = new StateClosed("the state was closed before the read was complete");
    this.#readScheduler.stop(closed);
    for (const { reject } of this.#waiting.splice(0)) reject(closed);
    await this.#committer.stop();
    await this.#records.close();
  }
}
