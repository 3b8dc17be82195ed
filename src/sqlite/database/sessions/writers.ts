// The writers of one replica, in the order of their arrival. Batches that wait together share a trial and an entry; a
// transaction that spans calls has a turn of its own. Rule: one entry is in flight at a time, and no client learns
// anything of a trial until the state on which it ran is known to be the latest.
import { NoSpace, OutcomeUnknown } from "../../../library/replica/calls/errors.js";
import type { DatabaseState } from "../machine/database-state.js";
import type { Entry, LoggedTransaction } from "../machine/entry.js";
import { clientHasGone, SqlError } from "../statements/sql-error.js";
import type { Access } from "./access.js";
import { type Batch, type Outcomes, tryBatch } from "./batch.js";
import { type Client, sizeOf } from "./call.js";
import { Committer } from "./committer.js";
import type { Transaction } from "./transaction.js";

/** A group takes no further batch beyond these. */
const GROUP_BYTES = 1 << 20;
const GROUP_MS = 10;

interface Waiter {
  readonly client: Client;
  readonly deadline: number;
  reject(error: unknown): void;
}

interface WaitingBatch extends Waiter {
  readonly batch: Batch;
  /** Set once its group's entry has been refused, so that it is retried by itself. */
  isAlone: boolean;
  resolve(outcomes: Outcomes): void;
}

interface WaitingTurn extends Waiter {
  readonly batch: null;
  /** The moment of its arrival. */
  readonly mark: number;
  /** Gets the function that ends the turn. */
  resolve(end: () => void): void;
}

interface Tried {
  readonly waiter: WaitingBatch;
  readonly outcomes: Outcomes;
  readonly transaction: LoggedTransaction | null;
}

export class Writers {
  readonly #access: Access;
  readonly #committer: Committer;
  #queue: (WaitingBatch | WaitingTurn)[] = [];
  #isRunning = false;
  /** For the earliest deadline, or an earlier one. */
  #timer: { readonly handle: unknown; readonly at: number } | null = null;

  constructor(access: Access, timeoutMs: number) {
    this.#access = access;
    this.#committer = new Committer(access, timeoutMs);
  }

  /** Resolves when the batch has been committed, or has failed. */
  write(batch: Batch, client: Client): Promise<Outcomes> {
    const deadline = this.#committer.deadline();
    return new Promise((resolve, reject) =>
      this.#add({ client, batch, isAlone: false, deadline, resolve, reject }),
    );
  }

  /**
   * Resolves when no other transaction writes, with the function that lets them go on. By then this replica has all
   * that was committed before the call, because the log never checks a transaction that ends without a write.
   */
  turn(client: Client, deadline = this.#committer.deadline()): Promise<() => void> {
    const mark = this.#committer.mark();
    return new Promise((resolve, reject) =>
      this.#add({ client, batch: null, mark, deadline, resolve, reject }),
    );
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

  exclusively<T>(work: () => T | PromiseLike<T>): Promise<T> {
    // The replica whose turn it is may run a long migration.
    return this.#committer.exclusively(work, () => this.turn({ isGone: false }, Number.POSITIVE_INFINITY));
  }

  /** Call this before the replica is closed, so that the others need not wait for the lock to expire. */
  releaseLock(): void {
    this.#committer.lock.release();
  }

  /** Call this in a turn, before a statement that may block the process for long. */
  reserveLock(): Promise<void> {
    return this.#committer.lock.reserve();
  }

  /** Otherwise each of them would get its turn, and keep the others waiting until its transaction expires. */
  dropGone(): void {
    for (const { client, reject } of this.#queue) if (client.isGone) reject(clientHasGone());
    this.#queue = this.#queue.filter(({ client }) => !client.isGone);
  }

  #add(waiter: WaitingBatch | WaitingTurn): void {
    this.#queue.push(waiter);
    this.#watch(waiter.deadline);
    if (!this.#isRunning) void this.#run();
  }

  #watch(deadline: number): void {
    const { clock } = this.#access.replica;
    if (deadline >= (this.#timer?.at ?? Number.POSITIVE_INFINITY)) return;
    clock.cancel(this.#timer?.handle);
    this.#timer = { at: deadline, handle: clock.at(deadline, () => this.#expire()) };
  }

  #expire(): void {
    const { replica } = this.#access;
    const now = replica.clock.now();
    replica.clock.cancel(this.#timer?.handle);
    this.#timer = null;
    for (const waiter of this.#queue) {
      if (waiter.deadline <= now) waiter.reject(this.#committer.timedOut());
      else this.#watch(waiter.deadline);
    }
    this.#queue = this.#queue.filter(({ deadline }) => deadline > now);
  }

  async #run(): Promise<void> {
    const { clock } = this.#access.replica;
    const { lock } = this.#committer;
    this.#isRunning = true;
    const done = lock.need();
    do {
      // Clients that have just been answered join the next group.
      await new Promise<void>((resolve) => clock.soon(resolve));
      if (this.#queue.length === 0) break;
      lock.offer();
      await this.#serveNext();
    } while (this.#access.replica.isOpen || this.#queue.length > 0);
    this.#isRunning = false;
    clock.cancel(this.#timer?.handle);
    this.#timer = null;
    done();
  }

  async #serveNext(): Promise<void> {
    let isReady: boolean;
    try {
      isReady = await this.#committer.untilReady(this.#queue[0]!.deadline);
    } catch (error) {
      for (const waiter of this.#queue.splice(0)) waiter.reject(error);
      return;
    }
    const [next] = this.#queue;
    if (!isReady) this.#expire();
    else if (next?.batch === null) {
      this.#queue.shift();
      await this.#committer.catchUpTo(next.mark).then(() => new Promise<void>(next.resolve), next.reject);
    } else if (next !== undefined) {
      if (changesSchema(next.batch)) await this.reserveLock();
      await this.#writeGroup();
    }
  }

  async #writeGroup(): Promise<void> {
    const access = this.#access;
    const { clock } = access.replica;
    const group: WaitingBatch[] = [];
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
      else this.#putBack(group);
    } catch (error) {
      this.#fail(group.length > 0 ? group : this.#queue.splice(0, 1), tried, error);
    }
  }

  /** Moves batches from the queue to `group`. */
  #tryGroup(state: DatabaseState, group: WaitingBatch[]): Tried[] {
    const { clock } = this.#access.replica;
    const until = clock.now() + GROUP_MS;
    const tried: Tried[] = [];
    let bytes = 0;
    try {
      for (const waiter of this.#queue) {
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
      this.#queue.splice(0, group.length);
    }
    return tried;
  }

  /** For a group in which every batch has failed, which only says something about the state. */
  async #isLatest(base: number): Promise<boolean> {
    await this.#access.catchUp();
    return this.#access.commits === base && !this.#access.doubt.isOpen;
  }

  #putBack(group: readonly WaitingBatch[]): void {
    this.#queue = [...group, ...this.#queue];
    for (const { deadline } of group) this.#watch(deadline);
    this.dropGone();
  }

  #fail(group: readonly (WaitingBatch | WaitingTurn)[], tried: readonly Tried[], error: unknown): void {
    if (error instanceof OutcomeUnknown) {
      for (const { waiter, transaction } of tried) if (transaction !== null) waiter.reject(error);
      this.#putBack(tried.flatMap(({ waiter, transaction }) => (transaction === null ? waiter : [])));
    } else if (tried.length > 1 && isOfContent(error)) {
      for (const { waiter } of tried) waiter.isAlone = true;
      this.#putBack(tried.map(({ waiter }) => waiter));
    } else for (const waiter of group) waiter.reject(error);
  }
}

/** Whether only some of an entry's transactions may be to blame, such as those that add rows to a full disk. */
function isOfContent(error: unknown): boolean {
  return error instanceof SqlError || error instanceof NoSpace;
}

function mayShare({ batch, isAlone }: WaitingBatch): boolean {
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
