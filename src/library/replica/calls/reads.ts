// Reads of the callers here: all that come in one turn share one question to the core, and each is answered
// from the machine once everything up to the slot that the core names is executed (R1).

import type { CancelSignal } from "../../../base/cancel.js";
import { shortLived } from "../../../base/short-lived.js";
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import { Overloaded, Unavailable } from "./errors.js";

/** Reads without an answer. */
const WINDOW = 65_536;
const FEW_QUESTIONS = 4;
const NOTHING: readonly Event[] = [];

/** An answer, or only to be told that this replica has caught up. */
type Wish<Query, Answer> =
  | { readonly query: Query; readonly resolve: (answer: Answer | Promise<Answer>) => void }
  | { readonly caughtUp: () => void };

interface PendingRead<Query, Answer> {
  /** Of its group; 0: not asked for yet. */
  id: number;
  isDone: boolean;
  readonly deadline: number;
  readonly wish: Wish<Query, Answer>;
  readonly signal: CancelSignal | undefined;
  readonly reject: (error: unknown) => void;
  onAbort: (() => void) | null;
}

export class Reads<Query, Answer> {
  readonly #query: (query: Query, signal: CancelSignal | undefined) => Answer | Promise<Answer>;
  readonly timeoutMs: number;
  readonly #onWork: () => void;
  /** As that of `Proposals`. */
  readonly #explain: () => string;
  #queued: PendingRead<Query, Answer>[] = [];
  /** Asked for: reads by the id of their question. */
  #asked = new Map<number, PendingRead<Query, Answer>[]>();
  /** Linearizable once `slot` is executed; ascending. */
  readonly #waiting: { readonly slot: Slot; readonly reads: readonly PendingRead<Query, Answer>[] }[];
  #abandoned: number[] = [];
  #lastId = 0;
  #size = 0;
  /** The state after `#freshSlot` has every command that was answered anywhere before this time. */
  #freshAt = Number.NEGATIVE_INFINITY;
  #freshSlot: Slot = 0;

  constructor(
    query: (query: Query, signal: CancelSignal | undefined) => Answer | Promise<Answer>,
    timeoutMs: number,
    onWork: () => void,
    explain: () => string = () => "",
  ) {
    this.#query = query;
    this.timeoutMs = timeoutMs;
    this.#onWork = onWork;
    this.#explain = explain;
    this.#waiting = [];
  }

  /** When the oldest read is given up, or before; Infinity: there is none. */
  get deadline(): number {
    // Asked after every turn, mostly when there is nothing.
    if (this.#size === 0) return Number.POSITIVE_INFINITY;
    let deadline = deadlineOf(this.#queued);
    for (const { reads } of this.#waiting) deadline = Math.min(deadline, deadlineOf(reads));
    for (const reads of this.#asked.values()) return Math.min(deadline, deadlineOf(reads));
    return deadline;
  }

  /** Rejects with `Overloaded`, or `Unavailable` when nobody confirms it in time, or as the machine's query does. */
  read(query: Query, now: number, signal: CancelSignal | undefined): Promise<Answer> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    return new Promise((resolve, reject) => this.#ask({ query, resolve }, now, signal, reject));
  }

  /** Resolves when everything that was answered before the call has been executed here. Rejects like `read`. */
  catchUp(now: number): Promise<void> {
    return new Promise((resolve, reject) => this.#ask({ caughtUp: resolve }, now, undefined, reject));
  }

  /** At most how old the state after `appliedUpTo` is: the time since the latest read began that it could answer. */
  ageOf(appliedUpTo: Slot, now: number): number {
    return appliedUpTo < this.#freshSlot ? Number.POSITIVE_INFINITY : now - this.#freshAt;
  }

  #ask(
    wish: Wish<Query, Answer>,
    now: number,
    signal: CancelSignal | undefined,
    reject: (error: unknown) => void,
  ): void {
    if (this.#size >= WINDOW) {
      reject(new Overloaded(`${WINDOW} reads wait already: try again later`));
      return;
    }
    const deadline = now + this.timeoutMs;
    const read = { id: 0, isDone: false, deadline, wish, signal, reject, onAbort: null };
    if (signal) this.#endOnAbort(read, signal);
    this.#queued.push(read);
    this.#size += 1;
    this.#onWork();
  }

  #endOnAbort(read: PendingRead<Query, Answer>, signal: CancelSignal): void {
    read.onAbort = shortLived(() => this.#abort(read, signal.reason));
    signal.addEventListener("abort", read.onAbort);
  }

  /** Events for the core: questions that nobody waits for any more, and one for all new reads. */
  take(): readonly Event[] {
    if (this.#abandoned.length === 0 && this.#queued.length === 0) return NOTHING;
    const events: Event[] = [];
    for (const id of this.#abandoned) events.push({ kind: "abandonRead", id });
    this.#abandoned = [];
    const reads = this.#queued.filter(({ isDone }) => !isDone);
    this.#queued = [];
    if (reads.length === 0) return events;
    this.#lastId += 1;
    for (const read of reads) read.id = this.#lastId;
    // Keeps the map in the young generation; see `Renewal`.
    if (this.#asked.size <= FEW_QUESTIONS) this.#asked = new Map(this.#asked);
    this.#asked.set(this.#lastId, reads);
    events.push({ kind: "read", id: this.#lastId });
    return events;
  }

  /** The question `id` is answered: its reads are linearizable once `slot` is executed. */
  ready(id: number, slot: Slot, appliedUpTo: Slot): void {
    const reads = this.#asked.get(id);
    if (reads === undefined) return;
    this.#asked.delete(id);
    if (slot <= appliedUpTo) {
      this.#noteFresh(reads, slot);
      this.#answer(reads);
      return;
    }
    let at = this.#waiting.length;
    while (at > 0 && this.#waiting[at - 1]!.slot > slot) at -= 1;
    this.#waiting.splice(at, 0, { slot, reads });
  }

  applied(appliedUpTo: Slot): void {
    while (this.#waiting.length > 0 && this.#waiting[0]!.slot <= appliedUpTo) {
      const { reads, slot } = this.#waiting.shift()!;
      this.#noteFresh(reads, slot);
      this.#answer(reads);
    }
  }

  #noteFresh(reads: readonly PendingRead<Query, Answer>[], slot: Slot): void {
    this.#freshAt = Math.max(this.#freshAt, reads.at(-1)!.deadline - this.timeoutMs);
    this.#freshSlot = Math.max(this.#freshSlot, slot);
  }

  /** Gives up what has waited too long; a question is given up with the last of its reads. */
  elapse(now: number): void {
    if (this.deadline > now) return;
    const text = `no quorum confirmed the read within ${this.timeoutMs} ms${this.#explain()}`;
    const error = new Unavailable(text);
    for (const read of this.#queued) if (read.deadline <= now) this.#fail(read, error);
    this.#queued = this.#queued.filter(({ isDone }) => !isDone);
    for (const [id, reads] of this.#asked) {
      if (deadlineOf(reads) > now) break;
      for (const read of reads) if (read.deadline <= now) this.#fail(read, error);
      this.#forgetWhenDone(id);
    }
    for (let i = this.#waiting.length - 1; i >= 0; i -= 1) {
      const { reads } = this.#waiting[i]!;
      for (const read of reads) if (read.deadline <= now) this.#fail(read, error);
      if (reads.every(({ isDone }) => isDone)) this.#waiting.splice(i, 1);
    }
  }

  failAll(error: Error): void {
    for (const read of this.#queued) this.#fail(read, error);
    for (const reads of this.#asked.values()) for (const read of reads) this.#fail(read, error);
    for (const { reads } of this.#waiting) for (const read of reads) this.#fail(read, error);
    this.#queued = [];
    this.#asked.clear();
    this.#waiting.length = 0;
  }

  #answer(reads: readonly PendingRead<Query, Answer>[]): void {
    for (const read of reads) {
      if (read.isDone) continue;
      this.#end(read);
      try {
        const { wish, signal } = read;
        if ("query" in wish) wish.resolve(this.#query(wish.query, signal));
        else wish.caughtUp();
      } catch (error) {
        read.reject(error);
      }
    }
  }

  #fail(read: PendingRead<Query, Answer>, error: unknown): void {
    if (read.isDone) return;
    this.#end(read);
    read.reject(error);
  }

  #end(read: PendingRead<Query, Answer>): void {
    read.isDone = true;
    this.#size -= 1;
    if (read.onAbort !== null) read.signal?.removeEventListener("abort", read.onAbort);
  }

  #abort(read: PendingRead<Query, Answer>, reason: unknown): void {
    this.#fail(read, reason);
    if (read.id !== 0) this.#forgetWhenDone(read.id);
    // Nobody takes the queue while a new cluster waits for its members, and clients come again and again.
    else if (this.#queued.length > 2 * this.#size)
      this.#queued = this.#queued.filter(({ isDone }) => !isDone);
  }

  #forgetWhenDone(id: number): void {
    if (this.#asked.get(id)?.every(({ isDone }) => isDone) !== true) return;
    this.#asked.delete(id);
    this.#abandoned.push(id);
    this.#onWork();
  }
}

/** Of the oldest read that is still waited for: one that is done must not wake the replica again and again. */
function deadlineOf(reads: readonly Pick<PendingRead<never, never>, "isDone" | "deadline">[]): number {
  for (const { isDone, deadline } of reads) if (!isDone) return deadline;
  return Number.POSITIVE_INFINITY;
}
