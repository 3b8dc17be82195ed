// What happens to a call with one shard, from the program to the result. Steps 1, 2 and 6 are in this file.
//   1. `call`                 it waits here, behind this node's earlier calls, until there is a leader
//   2. `#attempt`             it gets a ticket, the same in every attempt, and goes to the leader (`Forwarder`)
//   3. `Runner`               the leader runs the command on its draft, unless that has the ticket (`run/calls.ts`)
//   4. `GroupLog.propose`     the changes and the outcome are proposed, in a batch with those of other calls
//   5. `Objects.execute`      every copy applies the batch, if it follows the last one. Otherwise, back to step 3 or 2
//   6. `#onEnding`            the caller gets the outcome from its own node's log, so its `local` reads show the call
// Rule: a call fails with anything but `OutcomeUnknown` only if every attempt is known to have had no effect (H6).
import type { CancelSignal } from "../../../base/cancel.js";
import { Renewal } from "../../../base/renewal.js";
import { messageOf } from "../../../base/thrown.js";
import { checkCommandSize } from "../../../library/replica/calls/command-limit.js";
import {
  Closed,
  CommandRefused,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../../../library/replica/calls/errors.js";
import type { Ending } from "../../machine/batch.js";
import type { Ticket } from "../../machine/call-sessions.js";
import { decodeValue, type EncodedValue, encodeValue, memoryFor } from "../../machine/formats/value.js";
import { typeIn } from "../../machine/ids.js";
import { mayPass } from "../../machine/missing-command.js";
import { ObjectFailed } from "../../machine/object-failed.js";
import type { Call } from "../../machine/operations.js";
import { refused } from "../../machine/revived.js";
import { argumentOf } from "../../machine/run/tasks.js";
import type { CallTask, LocalCaller, Original } from "../../machine/tasks.js";
import { type Group, notInForce, releasesUnknown } from "../group.js";
import { type Asker, grows } from "../leader/batch-maker.js";
import { Reruns } from "./reruns.js";
import { TicketCounter } from "./tickets.js";

/** By `memoryFor`, so 65,536 small calls. */
const WAITING_BYTES = 64 << 20;
/** More would only wait at the leader, and then fail as unknown where here they can fail as never sent. */
const SENT_BYTES = 4 << 20;
/** How often the waiting calls are checked for timeouts, and sent again after a failure. */
const CHECK_MS = 50;
/** How long an orderly stop waits for the calls in flight. */
const CLOSE_MS = 1000;

interface Pending extends Omit<Call, "argument"> {
  readonly argument: EncodedValue;
  /** Counts the calls of this node. */
  readonly order: number;
  readonly bytes: number;
  readonly deadline: number;
  readonly signal: CancelSignal | undefined;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  onAbort: (() => void) | null;
  /** Null until the first attempt. */
  ticket: Ticket | null;
  /** Null while the call is waiting to be sent. */
  attempt: Attempt | null;
  /** An earlier attempt has ended without a verdict. */
  isInDoubt: boolean;
  /** Why the last attempt has failed. */
  reason: string;
  /** Of the last run, if this node has made it. */
  original: (Original & { readonly batch: string }) | null;
}

/** Hears how one attempt ends. */
class Attempt implements Asker, LocalCaller {
  readonly #pending: Pending;
  readonly #onFailure: (pending: Pending, error: unknown) => void;

  constructor(pending: Pending, onFailure: (pending: Pending, error: unknown) => void) {
    this.#pending = pending;
    this.#onFailure = onFailure;
  }

  /** The outcome comes from the log. */
  resolve(): void {}

  reject(error: unknown): void {
    if (this.#pending.attempt === this) this.#onFailure(this.#pending, error);
  }

  onOriginal(batch: string, original: Original): void {
    this.#pending.original = { ...original, batch };
  }
}

export class OwnCalls {
  readonly #group: Group;
  readonly #reruns: Reruns;
  readonly #tickets = new TicketCounter();
  #pending = new Set<Pending>();
  #unsent = new Set<Pending>();
  #byNumber = new Map<number, Pending>();
  readonly #renewal = new Renewal();
  #waitingBytes = 0;
  #sentBytes = 0;
  #calls = 0;
  /** A call has failed, so those that follow wait with it for the next check. */
  #isPaused = false;
  #isScheduled = false;
  #isClosing = false;
  #timer: unknown = null;

  constructor(group: Group) {
    this.#group = group;
    const { replica, objects } = group;
    this.#reruns = new Reruns(objects, replica.clock);
    objects.onEnding = (batch, ending) => this.#onEnding(batch, ending);
    let { leader } = replica;
    replica.waiters.observe(() => {
      if (!replica.isOpen && !replica.isClosing) this.#failAll();
      // A deposed leader would finish its own calls only after the later ones.
      if (replica.leader !== leader) this.#withdrawAll();
      leader = replica.leader;
      this.#schedule();
    });
  }

  call({ id, command, once, argument: given }: Call, signal: CancelSignal | undefined): Promise<unknown> {
    const { replica } = this.#group;
    const argument = encodeValue(given, "the argument of a command");
    const bytes = memoryFor(argument);
    if (signal?.aborted) throw signal.reason;
    if (this.#isClosing) throw new Closed("this node is closed");
    replica.checkOpen();
    checkCommandSize(bytes, Number.POSITIVE_INFINITY);
    if (this.#waitingBytes > 0 && this.#waitingBytes + bytes > WAITING_BYTES)
      throw new Overloaded("too many commands are waiting on this node: try again later");
    const deadline = replica.clock.now() + replica.options.requestTimeoutMs;
    return new Promise((resolve, reject) => {
      const pending: Pending = {
        id,
        command,
        once,
        argument,
        order: ++this.#calls,
        bytes,
        deadline,
        signal,
        resolve,
        reject,
        onAbort: null,
        ticket: null,
        attempt: null,
        isInDoubt: false,
        reason: "",
        original: null,
      };
      this.#admit(pending);
    });
  }

  #admit(pending: Pending): void {
    const { replica } = this.#group;
    const { signal, bytes } = pending;
    if (signal) {
      pending.onAbort = () => this.#giveUp(pending, signal.reason, "aborted after the command was sent");
      signal.addEventListener("abort", pending.onAbort);
    }
    if (this.#renewal.isDue(this.#pending.size)) {
      this.#pending = new Set(this.#pending);
      this.#unsent = new Set(this.#unsent);
      this.#byNumber = new Map(this.#byNumber);
    }
    this.#waitingBytes += bytes;
    this.#pending.add(pending);
    this.#unsent.add(pending);
    this.#schedule();
    this.#timer ??= replica.clock.at(replica.clock.now() + CHECK_MS, this.#check);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#isPaused || this.#unsent.size === 0) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      this.#sendUnsent();
    });
  }

  #sendUnsent(): void {
    const { replica, isWitness } = this.#group;
    if (isWitness) for (const pending of this.#unsent) this.#giveUp(pending, this.#group.witnessRefusal);
    if (this.#isPaused || !replica.isOpen || !replica.isReadable) return;
    if (replica.leader === 0 || !replica.takesCommands) return;
    for (const pending of this.#unsent) {
      if (this.#isPaused) return;
      if (this.#sentBytes > 0 && this.#sentBytes + pending.bytes > SENT_BYTES) return;
      if (!this.#group.isInForce(typeIn(pending.id), pending.command)) continue;
      this.#unsent.delete(pending);
      this.#sentBytes += pending.bytes;
      pending.attempt = new Attempt(pending, this.#onFailure);
      this.#attempt(pending, pending.attempt);
    }
  }

  #attempt(pending: Pending, attempt: Attempt): void {
    const { replica, objects, forwarder } = this.#group;
    const { id, command, once, argument, isInDoubt: isRetry } = pending;
    pending.ticket ??= this.#tickets.open(replica.options.id, replica.incarnation);
    const { ticket } = pending;
    this.#byNumber.set(ticket.number, pending);
    const task: CallTask = { kind: "call", ticket, id, command, once, argument, isRetry, caller: attempt };
    try {
      // This node could not write the outcome to its log.
      const refusal = replica.lackOfSpace;
      if (refusal !== null && grows(objects, task)) throw refusal;
    } catch (error) {
      this.#onFailure(pending, error);
      return;
    }
    forwarder.attempt(task, attempt);
  }

  readonly #onFailure = (pending: Pending, error: unknown): void => {
    const isUnknown = error instanceof OutcomeUnknown;
    this.#withdraw(pending, isUnknown);
    if (!isUnknown && !mayPass(error)) {
      this.#giveUp(
        pending,
        error,
        `the command may have been executed; its retry failed: ${messageOf(error)}`,
      );
      return;
    }
    pending.reason = error.message;
    this.#isPaused = true;
  };

  /** Stops waiting for the present attempt. */
  #withdraw(pending: Pending, mayHaveEffect: boolean): void {
    if (pending.attempt === null) return;
    pending.attempt = null;
    pending.isInDoubt ||= mayHaveEffect;
    this.#sentBytes -= pending.bytes;
    this.#unsent.add(pending);
  }

  #withdrawAll(): void {
    for (const pending of this.#pending) this.#withdraw(pending, true);
    this.#resume();
  }

  /** Puts the calls that are to be sent back in their order. */
  #resume(): void {
    const unsent = [...this.#pending].filter(({ attempt }) => attempt === null);
    this.#unsent = new Set(unsent.sort((a, b) => a.order - b.order));
    this.#isPaused = false;
    this.#schedule();
  }

  #onEnding(batch: string, { ticket, outcome, rerun }: Ending): void {
    const pending = this.#byNumber.get(ticket.number);
    if (pending?.ticket?.node !== ticket.node || pending.ticket.incarnation !== ticket.incarnation) return;
    this.#forget(pending);
    if (rerun === null) {
      settle(pending, outcome, null);
      return;
    }
    if (pending.original?.batch === batch) {
      settle(pending, outcome, pending.original);
      return;
    }
    const invocation = { id: pending.id, command: pending.command, argument: argumentOf(pending) };
    this.#reruns.add(invocation, rerun, outcome, (original) => settle(pending, outcome, original));
  }

  readonly #check = (): void => {
    const { replica, objects } = this.#group;
    const now = replica.clock.now();
    for (const pending of this.#pending) {
      // This node may have skipped the batch, with a snapshot.
      const kept = pending.ticket && replica.isReadable ? objects.sessions.find(pending.ticket) : null;
      if (kept !== null) {
        this.#forget(pending);
        settle(pending, kept.outcome, null);
      } else if (pending.deadline <= now) this.#expire(pending);
    }
    if (this.#isPaused) this.#resume();
    this.#timer = this.#pending.size === 0 ? null : replica.clock.at(now + CHECK_MS, this.#check);
  };

  #expire(pending: Pending): void {
    const { replica } = this.#group;
    const why = pending.reason === "" ? replica.explain() : `: ${pending.reason}`;
    const time = `within ${replica.options.requestTimeoutMs} ms`;
    this.#giveUp(pending, this.#whyNotRun(pending, `${time}${why}`), `no outcome ${time}${why}`);
  }

  #whyNotRun({ id, command, reason }: Pending, circumstances: string): Error {
    const { replica } = this.#group;
    if (replica.leader === 0 || !replica.isReadable) return replica.notReady();
    if (!this.#group.isInForce(typeIn(id), command)) return notInForce(typeIn(id), command, undefined);
    if (!replica.takesCommands) return releasesUnknown(replica.explain());
    if (reason !== "") return new Unavailable(`the command was not run ${circumstances}`);
    return new Overloaded(
      `the command was not sent ${circumstances}: it waited for those before it; try again later`,
    );
  }

  /** `doubt` is the message if the call may have been executed. */
  #giveUp(pending: Pending, error: unknown, doubt = messageOf(error)): void {
    const mayHaveRun = pending.isInDoubt || pending.attempt !== null;
    this.#forget(pending);
    if (mayHaveRun) pending.reject(new OutcomeUnknown(doubt));
    else this.#reject(pending, error);
  }

  #reject({ id, reject }: Pending, error: unknown): void {
    // An error from the leader has lost its cause. This node's migration probably throws the same.
    if (error instanceof ObjectFailed && error.cause === undefined && this.#group.objects.fit !== "behind")
      this.#group.read({ tryMigration: id }, { local: true }).then(() => reject(error), reject);
    else reject(error);
  }

  #forget(pending: Pending): void {
    const { ticket, onAbort, signal, bytes } = pending;
    if (pending.attempt === null) this.#unsent.delete(pending);
    else this.#sentBytes -= bytes;
    pending.attempt = null;
    this.#pending.delete(pending);
    this.#waitingBytes -= bytes;
    if (ticket !== null) {
      this.#byNumber.delete(ticket.number);
      this.#tickets.close(ticket);
    }
    if (onAbort !== null) signal?.removeEventListener("abort", onAbort);
    this.#schedule();
  }

  #failAll(): void {
    const { failure, clock } = this.#group.replica;
    const text = failure === null ? "this node was closed" : `this node has stopped (${failure.message})`;
    for (const pending of this.#pending)
      this.#giveUp(
        pending,
        new Closed(`${text}: the command was not sent`),
        `${text} before the outcome was known`,
      );
    clock.cancel(this.#timer ?? undefined);
    this.#timer = null;
  }

  /** Lets the calls in flight finish, and then calls `closeReplica`. */
  async close(closeReplica: () => Promise<void>): Promise<void> {
    const { replica } = this.#group;
    const isOver = (): boolean => this.#pending.size === 0 || replica.leader === 0 || !replica.isOpen;
    this.#isClosing = true;
    if (!isOver()) await replica.waiters.until(isOver, { at: replica.clock.now() + CLOSE_MS });
    try {
      await this.#group.runner.closeWith(closeReplica);
    } finally {
      this.#failAll();
    }
  }
}

function settle({ resolve, reject }: Pending, outcome: EncodedValue, original: Original | null): void {
  try {
    if (original?.isRefusal) throw new CommandRefused(messageOf(original.value), { cause: original.value });
    resolve(original === null ? decodeValue(outcome, refused) : original.value);
  } catch (error) {
    reject(error);
  }
}
