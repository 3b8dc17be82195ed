// The writers of `createDatabase`. Batches that wait together share a trial and an entry. Rule: no client learns
// anything of a trial until the state on which it ran is known to be the latest.

import { NoSpace, OutcomeUnknown } from "../../../library/for-products/errors.js";
import type { Outcomes } from "../../../sql/queries/results.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import { Nesting } from "../../../sql/writers/nesting.js";
import { type Waiter, type WaitingBatch, WriterQueue } from "../../../sql/writers/writer-queue.js";
import type { DatabaseState } from "../machine/database-state.js";
import type { Entry, LoggedTransaction } from "../machine/entry.js";
import type { Access } from "./access.js";
import { type Batch, tryBatch } from "./batch.js";
import { sizeOf } from "./call.js";
import { Committer } from "./committer.js";
import type { Transaction } from "./transaction.js";

/** A group takes no further batch beyond these. */
const GROUP_BYTES = 1 << 20;
const GROUP_MS = 10;

type Waiting = WaitingBatch<Batch, Outcomes>;

interface Tried {
  readonly waiter: Waiting;
  readonly outcomes: Outcomes;
  readonly transaction: LoggedTransaction | null;
}

export class Writers extends WriterQueue<Batch, Outcomes> {
  readonly #access: Access;
  readonly #committer: Committer;
  readonly #nesting = new Nesting();

  constructor(access: Access, timeoutMs: number) {
    const committer = new Committer(access, timeoutMs);
    super(access.replica, committer);
    this.#access = access;
    this.#committer = committer;
  }

  /** Call this in the transaction's turn. If it resolves with an error, the transaction is still open. */
  async commit(transaction: Transaction): Promise<SqlError | null> {
    const committer = this.#committer;
    const deadline = committer.deadline();
    while (await committer.untilReady(deadline)) {
      const prepared = await transaction.prepare();
      if (prepared instanceof SqlError) return prepared;
      if (await committer.propose(prepared.entry, prepared.effect, transaction.costMs)) return null;
    }
    throw committer.timedOut();
  }

  override exclusively<T>(work: () => T | PromiseLike<T>): Promise<T> {
    if (this.#nesting.outer !== null) return Promise.resolve().then(work);
    return super.exclusively(() => this.#nesting.run({}, work));
  }

  protected mayBlock(batch: Batch): boolean {
    return changesSchema(batch);
  }

  protected async writeGroup(): Promise<void> {
    const access = this.#access;
    const { clock } = access.replica;
    const group: Waiting[] = [];
    let tried: Tried[] = [];
    try {
      const { entry, effect, costMs } = await access.use(this, (state) => {
        const begunAt = clock.now();
        tried = this.#tryGroup(state, group);
        const effect = state.trialEffect;
        state.endTrial();
        return { entry: entryOf(state.commits, tried), effect, costMs: clock.now() - begunAt };
      });
      const holds =
        entry.transactions.length > 0
          ? await this.#committer.propose(entry, effect, costMs)
          : await this.#isLatest(entry.base);
      if (holds) for (const { waiter, outcomes } of tried) waiter.resolve(outcomes);
      else this.putBack(group);
    } catch (error) {
      this.#fail(group.length > 0 ? group : this.queue.splice(0, 1), tried, error);
    }
  }

  /** Moves batches from the queue to `group`. */
  #tryGroup(state: DatabaseState, group: Waiting[]): Tried[] {
    const { clock } = this.#access.replica;
    const until = clock.now() + GROUP_MS;
    const tried: Tried[] = [];
    let bytes = 0;
    try {
      for (const waiter of this.queue) {
        if (waiter.batch === null) break;
        bytes += waiter.batch.calls.reduce((sum, call) => sum + sizeOf(call), 0);
        const [first] = group;
        const isFull = bytes > GROUP_BYTES || clock.now() >= until;
        if (first !== undefined && (isFull || !mayShare(first) || !mayShare(waiter))) break;
        group.push(waiter);
        if (first === undefined) state.beginTrial(this, waiter.batch.hasForeignKeys);
        tried.push({ waiter, ...tryBatch(this.#access, state, waiter.batch) });
      }
    } finally {
      this.queue.splice(0, group.length);
    }
    return tried;
  }

  /** For a group in which every batch has failed, which only says something about the state. */
  async #isLatest(base: number): Promise<boolean> {
    await this.#access.catchUp();
    return this.#access.commits === base && !this.#access.doubt.isOpen;
  }

  #fail(group: readonly Waiter[], tried: readonly Tried[], error: unknown): void {
    if (error instanceof OutcomeUnknown) {
      for (const { waiter, transaction } of tried) if (transaction !== null) waiter.reject(error);
      this.putBack(tried.flatMap(({ waiter, transaction }) => (transaction === null ? waiter : [])));
    } else if (tried.length > 1 && isOfContent(error)) {
      for (const { waiter } of tried) waiter.isAlone = true;
      this.putBack(tried.map(({ waiter }) => waiter));
    } else for (const waiter of group) waiter.reject(error);
  }
}

/** Whether only some of an entry's transactions may be to blame, such as those that add rows to a full disk. */
function isOfContent(error: unknown): boolean {
  return error instanceof SqlError || error instanceof NoSpace;
}

function mayShare({ batch, isAlone }: Waiting): boolean {
  return batch.hasForeignKeys && !isAlone && !changesSchema(batch);
}

function changesSchema({ calls }: Batch): boolean {
  return calls.some(({ statement }) => statement.kind === "schema");
}

function entryOf(base: number, tried: readonly Tried[]): Entry {
  return {
    base,
    hasForeignKeys: tried.every(({ waiter }) => waiter.batch.hasForeignKeys),
    grows: tried.some(({ waiter }) => waiter.batch.calls.some(({ statement }) => statement.grows)),
    transactions: tried.flatMap(({ transaction }) => transaction ?? []),
  };
}
