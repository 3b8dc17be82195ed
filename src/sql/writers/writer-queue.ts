// The writers of one replica, in the order of their arrival. Batches that wait together are written as a group; a
// transaction that spans calls has a turn of its own. Rule: one group or turn is served at a time.
import { assert } from "../../base/assert.js";
import { clientHasGone } from "../queries/sql-error.js";
import type { SomeReplica } from "./some-replica.js";
import type { WriteGate } from "./write-gate.js";

export interface Timeouts {
  /** How long a writer waits for the others. */
  readonly busyTimeoutMs: number;
  /** A transaction is rolled back when its client has been silent for this long. */
  readonly idleTransactionMs: number;
}

/** Whoever waits for a write. */
export interface Client {
  readonly isGone: boolean;
  /** Its turn would last until the program's thread ends it. */
  readonly needsProgram?: boolean;
}

export interface Waiter {
  readonly client: Client;
  readonly deadline: number;
  reject(error: unknown): void;
}

export interface WaitingBatch<Batch, Outcomes> extends Waiter {
  readonly batch: Batch;
  /** It is set for good once its group's entry has been refused, so that the batch is retried by itself. */
  isAlone: boolean;
  resolve(outcomes: Outcomes): void;
}

interface WaitingTurn extends Waiter {
  readonly batch: null;
  /** The gate gave this mark on arrival. The turn begins only when this replica has caught up to it. */
  readonly mark: number;
  /** With a chain, the replica starts to catch up on arrival. This promise never rejects. */
  readonly catchingUp: Promise<unknown> | undefined;
  /** Gets the function that ends the turn. */
  resolve(end: () => void): void;
}

export abstract class WriterQueue<Batch extends object, Outcomes> {
  readonly #replica: SomeReplica;
  readonly #gate: WriteGate;
  /**
   * These writers wait to be served. Each leaves when it is served or rejected, and a batch that has to run again
   * returns to the front.
   */
  protected queue: (WaitingBatch<Batch, Outcomes> | WaitingTurn)[] = [];
  /** It is true while the one loop of `#run` serves the writers, which it does whenever the queue has any. */
  #isRunning = false;
  /** The timer fires no later than the earliest finite deadline in the queue. It may be for a writer that has left. */
  #timer: { readonly handle: unknown; readonly at: number } | null = null;

  constructor(replica: SomeReplica, gate: WriteGate) {
    this.#replica = replica;
    this.#gate = gate;
  }

  /** Takes batches from the head of the queue, and settles each or puts it back. Resolves when the next may begin. */
  protected abstract writeGroup(): Promise<void>;

  /** Whether the batch may block this process for so long that the lock has to be reserved. */
  protected abstract mayBlock(batch: Batch): boolean;

  /** Resolves when the batch has been committed, or has failed. */
  write(batch: Batch, client: Client): Promise<Outcomes> {
    const deadline = this.#gate.deadline();
    return new Promise((resolve, reject) =>
      this.#add({ client, batch, isAlone: false, deadline, resolve, reject }),
    );
  }

  /**
   * Resolves when no other transaction writes, with the function that lets them go on. By then this replica has all
   * that was committed before the call, because the log never checks a transaction that ends without a write.
   */
  turn(client: Client, deadline = this.#gate.deadline()): Promise<() => void> {
    const mark = this.#gate.mark();
    const catchingUp = this.#gate.catchUpEarly();
    return new Promise((resolve, reject) =>
      this.#add({ client, batch: null, mark, catchingUp, deadline, resolve, reject }),
    );
  }

  /**
   * A turn for SQL in the program's thread. If that sleeps for it, it comes before those that need that thread (Y2). It
   * waits until its client is gone. Unless it `catchesUp`, the caller must check what it has read.
   */
  turnOfProgram(client: Client, catchesUp: boolean): Promise<() => void> {
    const mark = catchesUp ? this.#gate.mark() : 0;
    const catchingUp = catchesUp ? this.#gate.catchUpEarly() : undefined;
    const deadline = Number.POSITIVE_INFINITY;
    const first = client.needsProgram
      ? -1
      : this.queue.findIndex((other) => other.batch === null && other.client.needsProgram);
    return new Promise((resolve, reject) =>
      this.#add({ client, batch: null, mark, catchingUp, deadline, resolve, reject }, first),
    );
  }

  exclusively<T>(work: () => T | PromiseLike<T>): Promise<T> {
    // The replica whose turn it is may run a long migration.
    return this.#gate.exclusively(work, () => this.turn({ isGone: false }, Number.POSITIVE_INFINITY));
  }

  /** Call this before the replica is closed, so that the others need not wait for the lock to expire. */
  releaseLock(): void {
    this.#gate.lock.close();
  }

  /** Call this in a turn, before a statement that may block the process for long. */
  reserveLock(): Promise<void> {
    return this.#gate.lock.reserve();
  }

  /** Otherwise each of them would get its turn, and keep the others waiting until its transaction expires. */
  dropGone(): void {
    for (const { client, reject } of this.queue) if (client.isGone) reject(clientHasGone());
    this.queue = this.queue.filter(({ client }) => !client.isGone);
  }

  #add(waiter: WaitingBatch<Batch, Outcomes> | WaitingTurn, before = -1): void {
    if (before < 0) this.queue.push(waiter);
    else this.queue.splice(before, 0, waiter);
    this.#watch(waiter.deadline);
    if (!this.#isRunning) void this.#run();
  }

  #watch(deadline: number): void {
    const { clock } = this.#replica;
    if (deadline >= (this.#timer?.at ?? Number.POSITIVE_INFINITY)) return;
    clock.cancel(this.#timer?.handle);
    this.#timer = { at: deadline, handle: clock.at(deadline, () => this.#expire()) };
  }

  #expire(): void {
    const replica = this.#replica;
    const now = replica.clock.now();
    replica.clock.cancel(this.#timer?.handle);
    this.#timer = null;
    for (const waiter of this.queue) {
      if (waiter.deadline <= now) waiter.reject(this.#gate.timedOut());
      else this.#watch(waiter.deadline);
    }
    this.queue = this.queue.filter(({ deadline }) => deadline > now);
  }

  async #run(): Promise<void> {
    const { clock } = this.#replica;
    const { lock } = this.#gate;
    assert(!this.#isRunning, "one loop serves the writers, so one group or turn is served at a time");
    this.#isRunning = true;
    const done = lock.need();
    do {
      // Clients that have just been answered join the next group.
      await new Promise<void>((resolve) => clock.soon(resolve));
      if (this.queue.length === 0) break;
      lock.offer();
      await this.#serveNext();
    } while (this.#replica.isOpen || this.queue.length > 0);
    assert(this.queue.length === 0, "no writer is left waiting when the loop ends");
    this.#isRunning = false;
    clock.cancel(this.#timer?.handle);
    this.#timer = null;
    done();
  }

  async #serveNext(): Promise<void> {
    let isReady: boolean;
    try {
      isReady = await this.#gate.untilReady(this.queue[0]!.deadline);
    } catch (error) {
      for (const waiter of this.queue.splice(0)) waiter.reject(error);
      return;
    }
    const [next] = this.queue;
    this.#gate.servingSince = this.#replica.clock.now();
    if (!isReady) this.#expire();
    else if (next !== undefined && "mark" in next) {
      this.queue.shift();
      await next.catchingUp;
      await this.#gate.catchUpTo(next.mark).then(() => new Promise<void>(next.resolve), next.reject);
    } else if (next !== undefined) {
      if (this.mayBlock(next.batch)) await this.reserveLock();
      await this.writeGroup();
    }
    this.#gate.servingSince = null;
  }

  protected putBack(group: readonly WaitingBatch<Batch, Outcomes>[]): void {
    this.queue = [...group, ...this.queue];
    for (const { deadline } of group) this.#watch(deadline);
    this.dropGone();
    if (!this.#isRunning && this.queue.length > 0) void this.#run();
  }
}
