// Commands of the callers here, from `propose` to their outcome, found by number (X1, X2). Rule: a number is given
// when the command is handed to the core, so "nothing was proposed" is true of every command without one. A busy
// cluster is handed no more than it gets done in a short time; the rest waits here.

import { Allowance } from "../../../base/allowance.js";
import { CallTimes } from "../../../base/call-times.js";
import type { CancelSignal } from "../../../base/cancel.js";
import { type Linked, LinkedList } from "../../../base/linked-list.js";
import { shortLived } from "../../../base/short-lived.js";
import { SESSION_WINDOW } from "../../../paxos/cluster/sessions.js";
import type { Event } from "../../../paxos/terms/event.js";
import type { Clock } from "../ports.js";
import { Closed, OutcomeUnknown, Overloaded, Unavailable } from "./errors.js";

/** Bytes of commands without an outcome. */
const WINDOW_BYTES = 64 << 20;
/** Of commands that are handed over: more than a leader has in flight would only wait there. */
const HANDED_BYTES = 4 << 20;
/** How long a command may wait behind others once it is handed over. */
const TARGET_DELAY_MS = 50;
const NOTHING: readonly Event[] = [];

interface Pending<Result> extends Linked<Pending<Result>> {
  /** 0: not handed to the core yet. */
  number: number;
  handedAt: number;
  /** Bytes without an outcome that were handed over before it. */
  ahead: number;
  readonly payload: Uint8Array;
  readonly deadline: number;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
  readonly signal: CancelSignal | undefined;
  /** Null without a signal. */
  onAbort: (() => void) | null;
}

/** The numbers without an outcome lie within one window, so no two of them share a place. */
function placeOf(number: number): number {
  return (number - 1) % SESSION_WINDOW;
}

export class Proposals<Result> {
  readonly #timeoutMs: number;
  /** Called when `take` has something to give. */
  readonly #onWork: () => void;
  /** Why commands may be waiting, for errors: ": ..."; "" when there is no reason to name. */
  readonly #explain: () => string;
  readonly #clock: Pick<Clock, "now">;
  /** Of `#pending`. */
  readonly #allowance: Allowance;
  #pendingBytes = 0;
  /** What the last command that got its outcome took since it was handed over. */
  #latelyMs = 0;
  /** In the order of the calls; not handed over. */
  readonly #queued = new LinkedList<Pending<Result>>();
  /** Handed over, by number, ascending. */
  readonly #pending = new LinkedList<Pending<Result>>();
  /** The same, each at `placeOf` its number. */
  readonly #places: (Pending<Result> | undefined)[] = [];
  #abandoned: number[] = [];
  #last = 0;
  #bytes = 0;
  #idleWaiters: (() => void)[] = [];
  /** Of the commands that were handed over, from the call to the outcome. */
  readonly times = new CallTimes();

  constructor(
    timeoutMs: number,
    onWork: () => void,
    clock: Pick<Clock, "now">,
    explain: () => string = () => "",
  ) {
    this.#timeoutMs = timeoutMs;
    this.#onWork = onWork;
    this.#explain = explain;
    this.#clock = clock;
    this.#allowance = new Allowance(HANDED_BYTES, TARGET_DELAY_MS);
  }

  /** Commands without an outcome. */
  get size(): number {
    return this.#queued.size + this.#pending.size;
  }

  /** When the oldest one is given up; Infinity: there is none. */
  get deadline(): number {
    return (this.#pending.first ?? this.#queued.first)?.deadline ?? Number.POSITIVE_INFINITY;
  }

  /** Every number up to it has its outcome. */
  get #settled(): number {
    const oldest = this.#pending.first;
    return oldest === null ? this.#last : oldest.number - 1;
  }

  /** Rejects with `Overloaded` when too many or too large ones wait. */
  propose(payload: Uint8Array, now: number, signal: CancelSignal | undefined): Promise<Result> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (this.#last + this.#queued.size - this.#settled >= SESSION_WINDOW) {
      return Promise.reject(new Overloaded(`${SESSION_WINDOW} commands wait already: try again later`));
    }
    if (this.#bytes + payload.length > WINDOW_BYTES && this.size > 0) {
      return Promise.reject(new Overloaded(`${this.#bytes} bytes of commands wait already: try again later`));
    }
    return new Promise((resolve, reject) => {
      const deadline = now + this.#timeoutMs;
      const pending: Pending<Result> = {
        number: 0,
        handedAt: 0,
        ahead: 0,
        payload,
        deadline,
        resolve,
        reject,
        signal,
        onAbort: null,
        previous: null,
        next: null,
      };
      if (signal !== undefined) this.#listen(pending);
      this.#queued.push(pending);
      this.#bytes += payload.length;
      this.#onWork();
    });
  }

  #listen(pending: Pending<Result>): void {
    pending.onAbort = shortLived(() => this.#abort(pending));
    pending.signal?.addEventListener("abort", pending.onAbort);
  }

  /** Events for the core: what was given up, and what is handed over with this call. */
  take(): readonly Event[] {
    if (this.#abandoned.length === 0 && this.#queued.size === 0) return NOTHING;
    const events: Event[] = [];
    for (const number of this.#abandoned) events.push({ kind: "abandon", number });
    this.#abandoned = [];
    const settled = this.#settled;
    const now = this.#clock.now();
    for (const pending of this.#queued) {
      // It would end as unknown where it can still end as never proposed.
      if (this.#pending.size > 0 && pending.deadline - now < 2 * this.#latelyMs) continue;
      if (!this.#allowance.admits(this.#pendingBytes, pending.payload.length)) break;
      this.#queued.delete(pending);
      this.#handOver(pending, now);
      events.push({ kind: "propose", number: pending.number, settled, payload: pending.payload });
    }
    return events;
  }

  #handOver(pending: Pending<Result>, now: number): void {
    this.#last += 1;
    pending.number = this.#last;
    pending.handedAt = now;
    pending.ahead = this.#pendingBytes;
    this.#pending.push(pending);
    this.#places[placeOf(pending.number)] = pending;
    this.#pendingBytes += pending.payload.length;
  }

  resolve(number: number, result: Result, now = this.#clock.now()): void {
    const pending = this.#places[placeOf(number)];
    if (pending?.number !== number) return;
    this.#remove(pending, now);
    pending.resolve(result);
  }

  reject(number: number, error: Error): void {
    const pending = this.#places[placeOf(number)];
    if (pending?.number !== number) return;
    this.#remove(pending);
    pending.reject(error);
  }

  /** Gives up what has waited too long. */
  elapse(now: number): void {
    for (const pending of this.#pending) {
      if (pending.deadline > now) break;
      this.#giveUp(pending, new OutcomeUnknown(`no outcome within ${this.#timeoutMs} ms${this.#explain()}`));
    }
    for (const pending of this.#queued) {
      if (pending.deadline > now) break;
      this.#remove(pending);
      pending.reject(this.#neverHandedOver());
    }
  }

  #neverHandedOver(): Error {
    const text = `nothing was proposed within ${this.#timeoutMs} ms`;
    const reason = this.#explain();
    return reason !== "" || this.#last === 0
      ? new Unavailable(`${text}${reason}`)
      : new Overloaded(`${text}: it waited for the commands before it; try again later`);
  }

  /** The state came from a snapshot: of what was executed on the way to it nobody here has seen the result. */
  superseded(hasExecuted: (number: number) => boolean): void {
    for (const pending of this.#pending) {
      if (!hasExecuted(pending.number)) continue;
      this.#giveUp(
        pending,
        new OutcomeUnknown("executed, and the result is gone: this replica was far behind"),
      );
    }
  }

  /** What is executed here from now on is not to be told to anyone. */
  giveUpAll(reason: string): void {
    for (const pending of this.#queued) {
      this.#remove(pending);
      pending.reject(new Unavailable(`${reason}: nothing was proposed`));
    }
    for (const pending of this.#pending) this.#giveUp(pending, new OutcomeUnknown(reason));
  }

  /** The replica stops: nothing will have an outcome any more. */
  failAll(reason: string): void {
    for (const pending of this.#queued) {
      this.#remove(pending);
      pending.reject(new Closed(`${reason}: nothing was proposed`));
    }
    for (const pending of this.#pending) {
      this.#remove(pending);
      pending.reject(new OutcomeUnknown(`${reason} before the outcome was known`));
    }
  }

  /** Resolves when every command has its outcome. */
  idle(): Promise<void> {
    if (this.size === 0) return Promise.resolve();
    return new Promise((resolve) => this.#idleWaiters.push(resolve));
  }

  #abort(pending: Pending<Result>): void {
    if (pending.number === 0) {
      this.#remove(pending);
      pending.reject(pending.signal?.reason);
    } else {
      this.#giveUp(pending, new OutcomeUnknown("aborted after the command was handed over"));
    }
  }

  #giveUp(pending: Pending<Result>, error: Error): void {
    this.#remove(pending);
    this.#abandoned.push(pending.number);
    pending.reject(error);
    this.#onWork();
  }

  #remove(pending: Pending<Result>, now = this.#clock.now()): void {
    if (pending.number === 0) this.#queued.delete(pending);
    else {
      this.#pending.delete(pending);
      this.#places[placeOf(pending.number)] = undefined;
      this.#pendingBytes -= pending.payload.length;
      this.#latelyMs = now - pending.handedAt;
      this.times.add(now - (pending.deadline - this.#timeoutMs));
      this.#allowance.arrived(pending.handedAt, pending.ahead, now);
      if (this.#queued.size > 0) this.#onWork();
    }
    this.#bytes -= pending.payload.length;
    if (pending.onAbort !== null) pending.signal?.removeEventListener("abort", pending.onAbort);
    if (this.size > 0) return;
    for (const resolve of this.#idleWaiters) resolve();
    this.#idleWaiters = [];
  }
}
