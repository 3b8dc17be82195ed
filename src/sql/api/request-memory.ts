// Decides when the body of a large request may be read, which counts toward the budget for answers from then on.
// Rules: a request waits if reading it would make memory scarce. Each token is allowed one exception at a time, so that
// the largest request fits and no token shuts out the others. The holder of the write lock is allowed one too, because
// the others may be waiting for it.

import type { CancelSignal } from "../../base/cancel.js";
import type { Timers } from "../../base/clock.js";
import { every } from "../../base/wait.js";
import { Waiters } from "../../library/for-products/threads.js";
import type { AnswerMemory } from "../hrana/backend.js";

/** A body exists as bytes, as text and as values, which are also sent to a worker, though not all at once. */
const COPIES = 3;
/** How many tokens at a time may have a request for which there is no room. */
const MAX_OVERDRAWING_TOKENS = 2;
/** Such a request counts for at most this share of the budget, or its own statement would find no memory. */
const OVERDRAFT_SHARE = 1 / 8;
const WAIT_TIMEOUT_MS = 15_000;
/** Nobody says when answers have given their memory back. */
const RECHECK_MS = 100;

/** The sender of a request that continues the transaction with the write lock. */
export const LOCK_HOLDER = Symbol("lock holder");

/** An object that stands for a token. */
export type Sender = object | typeof LOCK_HOLDER;

export interface Reservation {
  /** For a body whose size was not known in advance. */
  shrinkTo(bytes: number): void;
  release(): void;
}

export class RequestMemory {
  readonly #memory: AnswerMemory;
  readonly #clock: Timers;
  readonly #waiters: Waiters;
  /** Each of these has one request for which there was no room. */
  readonly #overdrawing = new Set<Sender>();
  #waiting = 0;
  #stopRechecking: (() => void) | undefined;
  #isClosed = false;

  constructor(memory: AnswerMemory, clock: Timers) {
    this.#memory = memory;
    this.#clock = clock;
    this.#waiters = new Waiters(clock);
  }

  get hasWaiters(): boolean {
    return this.#waiting > 0;
  }

  /** Resolves with null if the request cannot have the memory in time. The longest waiters are asked first. */
  async take(bytes: number, sender: Sender, gone: CancelSignal): Promise<Reservation | null> {
    const clock = this.#clock;
    let reservation: Reservation | null = null;
    // The memory is taken at the moment when it is seen, so two waiters never count on the same.
    const isDecided = (): boolean => {
      if (this.#isClosed) return true;
      if (this.#memory.hasPlentyFor(COPIES * bytes) || this.#mayOverdraw(sender))
        reservation = this.#reserve(bytes, sender);
      return reservation !== null;
    };
    this.#waiting += 1;
    if (this.#waiting === 1) this.#stopRechecking = every(clock, RECHECK_MS, () => this.#waiters.wake());
    await this.#waiters.until(isDecided, { at: clock.now() + WAIT_TIMEOUT_MS, signal: gone });
    this.#waiting -= 1;
    if (this.#waiting === 0) this.#stopRechecking!();
    return reservation;
  }

  /** Refuses all who wait. */
  close(): void {
    this.#isClosed = true;
    this.#waiters.wake();
  }

  #reserve(bytes: number, sender: Sender): Reservation {
    const memory = this.#memory;
    let isOverdraft = !memory.hasPlentyFor(COPIES * bytes);
    if (isOverdraft) this.#overdrawing.add(sender);
    const hold = (size: number): (() => void) =>
      memory.hold(isOverdraft ? Math.min(COPIES * size, OVERDRAFT_SHARE * memory.totalBytes) : COPIES * size);
    const endOverdraft = (): void => {
      if (isOverdraft) this.#overdrawing.delete(sender);
      isOverdraft = false;
    };
    let giveBack = hold(bytes);
    return {
      shrinkTo: (size) => {
        giveBack();
        if (memory.hasPlentyFor(COPIES * size)) endOverdraft();
        giveBack = hold(size);
        this.#waiters.wake();
      },
      release: () => {
        giveBack();
        endOverdraft();
        this.#waiters.wake();
      },
    };
  }

  #mayOverdraw(sender: Sender): boolean {
    const overdrawing = this.#overdrawing;
    const tokens = overdrawing.size - Number(overdrawing.has(LOCK_HOLDER));
    return !overdrawing.has(sender) && (sender === LOCK_HOLDER || tokens < MAX_OVERDRAWING_TOKENS);
  }
}
