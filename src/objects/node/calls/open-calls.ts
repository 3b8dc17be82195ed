// The calls of a node that wait for one Paxos group, with their tickets and deadlines. What happens to a call:
//   1. `open`             it enters this table, and its way decides when and where to send it
//   2. `begin`, `taskOf`  each attempt carries the same ticket. With one shard, `ToLeader` gives it to the own copy.
//                         With several, `ToShard` sends it through the hubs to the `Requests` of the best copy
//   3. `Forwarder`        that copy passes it to the leader, unless it leads
//   4. `Runner`           the leader runs the command on its draft, unless that has the ticket, and proposes a batch
//   5. `Objects.execute`  every copy applies the batch if it follows the last one, and keeps the outcome (H5)
//   6. `answer`           the outcome comes from the own log or, with shards, in a reply. Without one, the way calls
//                         `withdraw`, and goes back to step 2. A later ticket lets the copies forget the outcome
// Rule: a call fails with anything but `OutcomeUnknown` only if every attempt is known to have had no effect (H6).

import { assert } from "../../../base/assert.js";
import type { CallTimes } from "../../../base/call-times.js";
import type { CancelSignal } from "../../../base/cancel.js";
import type { Timers } from "../../../base/clock.js";
import { type Linked, LinkedList } from "../../../base/linked-list.js";
import { Renewal } from "../../../base/renewal.js";
import { shortLived } from "../../../base/short-lived.js";
import { messageOf } from "../../../base/thrown.js";
import { checkCommandSize, OutcomeUnknown } from "../../../library/for-products/errors.js";
import type { Ticket } from "../../machine/call-sessions.js";
import { decodeValue, type EncodedValue, encodeValue, memoryFor } from "../../machine/formats/value.js";
import type { Call } from "../../machine/operations.js";
import { refused } from "../../machine/revived.js";
import type { CallTask, LocalCaller } from "../../machine/tasks.js";
import type { MemoryLimit } from "./memory-limit.js";
import { TicketCounter } from "./tickets.js";

/** How often the open calls are checked for timeouts, and sent again after a failure. */
export const CHECK_MS = 50;
/** How long an orderly stop waits for the open calls. */
export const CLOSE_MS = 1000;

export type EncodedCall = Pick<CallTask, "kind" | "id" | "command" | "once" | "argument">;

/** Throws if the argument cannot be sent. */
export function encodeCall({ id, command, once, argument: given }: Call): EncodedCall {
  const argument = encodeValue(given, "the argument of a command");
  checkCommandSize(memoryFor(argument), Number.POSITIVE_INFINITY);
  return { kind: "call", id, command, once, argument };
}

/** Only a write can end with `OutcomeUnknown`, and only the next value of a stream has no deadline. */
export type CallKind = "write" | "read" | "stream";

/** The table owns all fields except `details` and `reason`, which belong to the way. */
export interface OpenCall<Details, Attempt> extends Linked<OpenCall<Details, Attempt>> {
  readonly kind: CallKind;
  readonly details: Details;
  /** The call holds this much of the memory limit while it is open. */
  readonly bytes: number;
  readonly deadline: number;
  readonly signal: CancelSignal | undefined;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  onAbort: (() => void) | null;
  /** It turns false once, when the call leaves the table. */
  isOpen: boolean;
  /** A command gets its ticket with its first attempt, and keeps it. Other calls have none. */
  ticket: Ticket | null;
  /** The call waits for at most one attempt. While it is open, this is null exactly if it is in `unsent`. */
  attempt: Attempt | null;
  /** An earlier attempt has ended without a verdict. Nothing resets this, because that one may still take effect. */
  isInDoubt: boolean;
  /** It says why the last attempt has failed, and is empty if none has. */
  reason: string;
}

export interface Failure {
  /** The caller gets this if the call is known to have had no effect. */
  readonly error: unknown;
  /** Otherwise it gets an `OutcomeUnknown` with this message. */
  readonly doubt: string;
}

/** How calls reach their group. It tells the table what becomes of each attempt. */
export interface Way<Details, Attempt> {
  /** Gets each new call. Unless it begins an attempt at once, the call waits in `unsent`. */
  send(call: OpenCall<Details, Attempt>): void;
  /** Runs every `CHECK_MS` while calls wait, before those that are late are given up. */
  check(now: number): void;
  whyLate(call: OpenCall<Details, Attempt>): Failure;
  /** The call is leaving the table. It still has its attempt, if it had one. */
  onClosing(call: OpenCall<Details, Attempt>): void;
}

export interface OpenCallsOptions {
  readonly clock: Timers;
  readonly requestTimeoutMs: number;
  readonly memory: MemoryLimit;
  /** It gets the commands that were sent, from the call to the outcome. */
  readonly writes?: CallTimes;
}

export class OpenCalls<Details, Attempt> {
  readonly #way: Way<Details, Attempt>;
  readonly #options: OpenCallsOptions;
  readonly #tickets = new TicketCounter();
  /** Every open call with a deadline is here, in the order of the calls, which is also that of the deadlines. */
  readonly #timed = new LinkedList<OpenCall<Details, Attempt>>();
  /** The other open calls are kept apart, because there may be many, and they need no timer once they are sent. */
  readonly #streams = new LinkedList<OpenCall<Details, Attempt>>();
  /** These are the open calls without an attempt. */
  #unsent = new Set<OpenCall<Details, Attempt>>();
  readonly #renewal = new Renewal();
  /** The timer is set whenever a call has a deadline or is unsent. */
  #timer: unknown = null;
  /** Once `failAll` has set this, no call is opened any more. */
  #ending: Failure | null = null;

  constructor(way: Way<Details, Attempt>, options: OpenCallsOptions) {
    this.#way = way;
    this.#options = options;
  }

  /** All but the streams, oldest first. A loop may close the call that it has got, but no other. */
  get timed(): Iterable<OpenCall<Details, Attempt>> {
    return this.#timed;
  }

  get unsent(): ReadonlySet<OpenCall<Details, Attempt>> {
    return this.#unsent;
  }

  get isEmpty(): boolean {
    return this.#timed.size + this.#streams.size === 0;
  }

  /** Throws if the call is not admitted. */
  open(kind: CallKind, details: Details, bytes: number, signal: CancelSignal | undefined): Promise<unknown> {
    const { clock, requestTimeoutMs, memory } = this.#options;
    if (signal?.aborted) throw signal.reason;
    if (this.#ending !== null) throw this.#ending.error;
    memory.take(bytes);
    const deadline = kind === "stream" ? Number.POSITIVE_INFINITY : clock.now() + requestTimeoutMs;
    return new Promise((resolve, reject) =>
      this.#add({
        kind,
        details,
        bytes,
        deadline,
        signal,
        resolve,
        reject,
        onAbort: null,
        isOpen: true,
        ticket: null,
        attempt: null,
        isInDoubt: false,
        reason: "",
        previous: null,
        next: null,
      }),
    );
  }

  #add(call: OpenCall<Details, Attempt>): void {
    const { signal } = call;
    if (signal) {
      call.onAbort = shortLived(() =>
        this.fail(call, { error: signal.reason, doubt: "aborted after the command was sent" }),
      );
      signal.addEventListener("abort", call.onAbort);
    }
    this.#listOf(call).push(call);
    this.#way.send(call);
    if (call.isOpen && call.attempt === null) {
      if (this.#renewal.isDue(this.#unsent.size)) this.#unsent = new Set(this.#unsent);
      this.#unsent.add(call);
    }
    if (this.#needsChecks) this.checkLater();
  }

  #listOf({ kind }: OpenCall<Details, Attempt>): LinkedList<OpenCall<Details, Attempt>> {
    return kind === "stream" ? this.#streams : this.#timed;
  }

  /** Call this before anything is sent. */
  begin(call: OpenCall<Details, Attempt>, attempt: Attempt): void {
    assert(call.isOpen, "nothing is sent for a call whose caller has been answered");
    assert(call.attempt === null, "an attempt is withdrawn, and its doubt noted, before the next one begins");
    call.attempt = attempt;
    if (this.#unsent.size > 0) this.#unsent.delete(call);
  }

  /** What to send for the present attempt of a command. `once` guards the program's retries, and the ticket ours. */
  taskOf(
    call: OpenCall<Details, Attempt>,
    { id, command, once, argument }: EncodedCall,
    node: number,
    incarnation: number,
    caller: LocalCaller | null,
  ): CallTask {
    assert(call.kind === "write" && call.attempt !== null, "a command is sent only in an attempt of a write");
    call.ticket ??= this.#tickets.open(node, incarnation);
    const { ticket, isInDoubt: isRetry } = call;
    return { kind: "call", ticket, id, command, once, argument, isRetry, caller };
  }

  /** Stops waiting for the present attempt, so that the way can begin another. */
  withdraw(call: OpenCall<Details, Attempt>, mayHaveEffect: boolean): void {
    assert(call.attempt !== null, "only an attempt that has begun is withdrawn, and only once");
    call.attempt = null;
    call.isInDoubt ||= mayHaveEffect;
    this.#unsent.add(call);
    this.checkLater();
  }

  /** Puts `unsent` back into the order of the calls. */
  restoreOrder(): void {
    const all = [...this.#timed, ...this.#streams];
    const unsent = new Set(all.filter(({ attempt }) => attempt === null));
    assert(unsent.size === this.#unsent.size, "an open call is either unsent or has an attempt");
    this.#unsent = unsent;
  }

  /** The outcome of any attempt counts, even of one that has been withdrawn. */
  answer(call: OpenCall<Details, Attempt>, outcome: EncodedValue): void {
    assert(call.ticket !== null, "only a command that was sent has an outcome");
    this.close(call);
    settle(call, outcome);
  }

  /** Gives the call up. Only this decides whether its caller may rely on its having had no effect (H6). */
  fail(call: OpenCall<Details, Attempt>, { error, doubt }: Failure): void {
    const mayHaveRun = call.kind === "write" && (call.isInDoubt || call.attempt !== null);
    // Only a command has a ticket. The other writes can simply be repeated.
    const advice =
      call.ticket === null ? "" : "; it may still run, so a retry is safe only with the option once";
    this.close(call);
    call.reject(mayHaveRun ? new OutcomeUnknown(doubt + advice) : error);
  }

  /** Gives up an unsent call, because every further attempt would meet `error`. */
  refuse(call: OpenCall<Details, Attempt>, error: unknown): void {
    const doubt = `the command may have been executed; its retry failed: ${messageOf(error)}`;
    this.fail(call, { error, doubt });
  }

  /** Takes the call out of the table. A way that does so has the result, and gives it to the caller itself. */
  close(call: OpenCall<Details, Attempt>): void {
    assert(call.isOpen, "a call ends once");
    const { attempt, ticket, onAbort, signal, bytes } = call;
    call.isOpen = false;
    this.#listOf(call).delete(call);
    if (attempt === null) this.#unsent.delete(call);
    this.#way.onClosing(call);
    call.attempt = null;
    if (ticket !== null) {
      const { clock, requestTimeoutMs, writes } = this.#options;
      this.#tickets.close(ticket);
      writes?.add(clock.now() - (call.deadline - requestTimeoutMs));
    }
    if (onAbort !== null) signal?.removeEventListener("abort", onAbort);
    this.#options.memory.release(bytes);
  }

  get #needsChecks(): boolean {
    return this.#timed.size + this.#unsent.size > 0;
  }

  /** A way calls this if it needs another check although no call may be waiting. */
  checkLater(): void {
    const { clock } = this.#options;
    this.#timer ??= clock.at(clock.now() + CHECK_MS, this.#check);
  }

  readonly #check = (): void => {
    const now = this.#options.clock.now();
    this.#timer = null;
    this.#way.check(now);
    for (const call of this.#timed) {
      if (call.deadline > now) break;
      this.fail(call, this.#way.whyLate(call));
    }
    if (this.#needsChecks) this.checkLater();
  };

  /** The node has stopped. */
  failAll(failure: Failure): void {
    this.#ending = failure;
    for (const call of [...this.#timed, ...this.#streams]) this.fail(call, failure);
    this.#options.clock.cancel(this.#timer ?? undefined);
    this.#timer = null;
  }
}

/** Gives the caller of a command its result, or its refusal. */
export function settle<Details, Attempt>(call: OpenCall<Details, Attempt>, outcome: EncodedValue): void {
  assert(!call.isOpen, "a call has left the table when its caller is answered");
  try {
    call.resolve(decodeValue(outcome, refused));
  } catch (error) {
    call.reject(error);
  }
}
