// The way of a call with one shard; `open-calls.ts` has the whole path. Rules: a node's calls go to the leader in their
// order. And the caller gets the outcome from its own node's log, so its `local` reads show the call.
import { assert } from "../../../base/assert.js";
import type { CancelSignal } from "../../../base/cancel.js";
import { Renewal } from "../../../base/renewal.js";
import { messageOf } from "../../../base/thrown.js";
import {
  Closed,
  CommandRefused,
  OutcomeUnknown,
  Overloaded,
  Unavailable,
} from "../../../library/for-products/errors.js";
import { queueMicrotask } from "../../../runtime/timers.js";
import type { Ending } from "../../machine/batch.js";
import { type EncodedValue, memoryFor } from "../../machine/formats/value.js";
import { typeIn } from "../../machine/ids.js";
import { mayPass } from "../../machine/missing-command.js";
import { ObjectFailed } from "../../machine/object-failed.js";
import type { Call } from "../../machine/operations.js";
import { tryMigration } from "../../machine/reading.js";
import { argumentOf } from "../../machine/run/tasks.js";
import type { LocalCaller, Original } from "../../machine/tasks.js";
import { type Group, notInForce, releasesUnknown } from "../group.js";
import { type Asker, grows } from "../leader/batch-maker.js";
import {
  CLOSE_MS,
  type EncodedCall,
  encodeCall,
  type Failure,
  type OpenCall,
  OpenCalls,
  type OpenCallsOptions,
  settle,
  type Way,
} from "./open-calls.js";
import { Reruns } from "./reruns.js";

/** More would only wait at the leader, and then fail as unknown where here they can fail as never sent. */
const SENT_BYTES = 4 << 20;

interface Details extends EncodedCall {
  /** This is set only if this node has run the command, and its outcome has lost a class (O4). */
  original?: Original & { readonly batch: string };
}

type OwnCall = OpenCall<Details, Attempt>;

/** Hears how one attempt ends. */
class Attempt implements Asker, LocalCaller {
  readonly #call: OwnCall;
  readonly #onFailure: (call: OwnCall, error: unknown) => void;

  constructor(call: OwnCall, onFailure: (call: OwnCall, error: unknown) => void) {
    this.#call = call;
    this.#onFailure = onFailure;
  }

  /** The outcome comes from the log. */
  resolve(): void {}

  reject(error: unknown): void {
    if (this.#call.attempt === this) this.#onFailure(this.#call, error);
  }

  onOriginal(batch: string, original: Original): void {
    this.#call.details.original = { ...original, batch };
  }
}

export class ToLeader implements Way<Details, Attempt> {
  readonly #group: Group;
  readonly #calls: OpenCalls<Details, Attempt>;
  readonly #reruns: Reruns;
  /** Every open call that has a ticket is here, under the ticket's number. */
  #byNumber = new Map<number, OwnCall>();
  readonly #renewal = new Renewal();
  /** This is the sum of `bytes` over the calls that have an attempt. */
  #sentBytes = 0;
  /** After a failed attempt, nothing is sent until the next check, so that no later call overtakes its retry. */
  #isPaused = false;
  /** It is true while a microtask is queued that sends the calls of this turn together. */
  #isScheduled = false;
  /** From the start of `close`, new calls are refused, while the open ones go on. */
  #isClosing = false;

  constructor(group: Group, options: OpenCallsOptions) {
    const { replica, objects } = group;
    this.#group = group;
    this.#calls = new OpenCalls(this, options);
    this.#reruns = new Reruns(objects, replica.clock);
    objects.onEnding = (batch, ending) => this.#onEnding(batch, ending);
    let { leader } = replica;
    replica.waiters.observe(() => {
      if (!replica.isOpen && !replica.isClosing) this.#failAll();
      // A deposed leader would finish its own calls only after the later ones.
      if (replica.leader !== leader) this.#withdrawAll();
      leader = replica.leader;
      this.#sendIfAny();
    });
  }

  call(call: Call, signal: CancelSignal | undefined): Promise<unknown> {
    if (this.#isClosing) throw new Closed("this node is closed");
    this.#group.replica.checkOpen();
    const encoded = encodeCall(call);
    return this.#calls.open("write", encoded, memoryFor(encoded.argument), signal);
  }

  /** A new call lines up behind the unsent ones. */
  send(): void {
    if (this.#isScheduled || this.#isPaused) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      this.#sendUnsent();
    });
  }

  #sendIfAny(): void {
    if (this.#calls.unsent.size > 0) this.send();
  }

  #sendUnsent(): void {
    const { replica, isWitness } = this.#group;
    const calls = this.#calls;
    if (isWitness) for (const call of calls.unsent) calls.refuse(call, this.#group.witnessRefusal);
    if (!replica.isOpen || !replica.isReadable || replica.leader === 0 || !replica.takesCommands) return;
    for (const call of calls.unsent) {
      if (this.#isPaused) return;
      if (this.#sentBytes > 0 && this.#sentBytes + call.bytes > SENT_BYTES) return;
      if (this.#group.isInForce(typeIn(call.details.id), call.details.command)) this.#attempt(call);
    }
  }

  #attempt(call: OwnCall): void {
    const { replica, objects, forwarder } = this.#group;
    const attempt = new Attempt(call, this.#onFailure);
    this.#calls.begin(call, attempt);
    this.#sentBytes += call.bytes;
    const task = this.#calls.taskOf(call, call.details, replica.options.id, replica.incarnation, attempt);
    if (this.#renewal.isDue(this.#byNumber.size)) this.#byNumber = new Map(this.#byNumber);
    this.#byNumber.set(task.ticket.number, call);
    try {
      // This node could not write the outcome to its log.
      const refusal = replica.lackOfSpace;
      if (refusal !== null && grows(objects, task)) throw refusal;
    } catch (error) {
      this.#onFailure(call, error);
      return;
    }
    forwarder.attempt(task, attempt);
  }

  readonly #onFailure = (call: OwnCall, error: unknown): void => {
    const isUnknown = error instanceof OutcomeUnknown;
    this.#withdraw(call, isUnknown);
    if (isUnknown || mayPass(error)) {
      call.reason = error.message;
      this.#isPaused = true;
      return;
    }
    const refusal = this.#withCause(call.details.id, error);
    // The node has stopped, and ended all calls, if it has found its state damaged.
    if (call.isOpen) this.#calls.refuse(call, refusal);
  };

  /** An error from the leader has lost its cause. This node's migration probably throws the same. */
  #withCause(id: string, error: unknown): unknown {
    const group = this.#group;
    if (!(error instanceof ObjectFailed) || error.cause !== undefined || group.objects.fit === "behind")
      return error;
    try {
      group.look((objects) => tryMigration(objects, id));
      return error;
    } catch (own) {
      if (own instanceof ObjectFailed) group.report(own);
      return own;
    }
  }

  #withdraw(call: OwnCall, mayHaveEffect: boolean): void {
    this.#calls.withdraw(call, mayHaveEffect);
    this.#sentBytes -= call.bytes;
  }

  #withdrawAll(): void {
    for (const call of this.#calls.timed) if (call.attempt !== null) this.#withdraw(call, true);
    this.#resume();
  }

  #resume(): void {
    this.#calls.restoreOrder();
    this.#isPaused = false;
    this.#sendIfAny();
  }

  #onEnding(batch: string, { ticket, outcome, rerun }: Ending): void {
    const call = this.#byNumber.get(ticket.number);
    if (call?.ticket?.node !== ticket.node || call.ticket.incarnation !== ticket.incarnation) return;
    if (rerun === null) {
      this.#calls.answer(call, outcome);
      return;
    }
    this.#calls.close(call);
    const { details } = call;
    if (details.original?.batch === batch) {
      settleWithClass(call, outcome, details.original);
      return;
    }
    const invocation = { id: details.id, command: details.command, argument: argumentOf(details) };
    this.#reruns.add(invocation, rerun, outcome, (original) => settleWithClass(call, outcome, original));
  }

  check(): void {
    const { replica, objects } = this.#group;
    for (const call of this.#calls.timed) {
      // This node may have skipped the batch, with a snapshot.
      const kept = call.ticket && replica.isReadable ? objects.sessions.find(call.ticket) : null;
      if (kept !== null) this.#calls.answer(call, kept.outcome);
    }
    if (this.#isPaused) this.#resume();
  }

  whyLate(call: OwnCall): Failure {
    const { replica } = this.#group;
    const why = call.reason === "" ? replica.explain() : `: ${call.reason}`;
    const circumstances = `within ${replica.options.requestTimeoutMs} ms${why}`;
    return { error: this.#whyNotRun(call, circumstances), doubt: `no outcome ${circumstances}` };
  }

  #whyNotRun({ details: { id, command }, reason }: OwnCall, circumstances: string): Error {
    const { replica } = this.#group;
    if (replica.leader === 0 || !replica.isReadable) return replica.notReady();
    if (!replica.takesCommands) return releasesUnknown(replica.explain());
    if (!this.#group.isInForce(typeIn(id), command)) return notInForce(typeIn(id), command, undefined);
    if (reason !== "") return new Unavailable(`the command was not run ${circumstances}`);
    return new Overloaded(
      `the command was not sent ${circumstances}: it waited for those before it; try again later`,
    );
  }

  onClosing({ attempt, ticket, bytes }: OwnCall): void {
    if (attempt !== null) this.#sentBytes -= bytes;
    if (ticket !== null) this.#byNumber.delete(ticket.number);
    assert(this.#sentBytes === 0 || !this.#calls.isEmpty, "no bytes count as sent when no call is open");
    this.#sendIfAny();
  }

  #failAll(): void {
    const { failure } = this.#group.replica;
    const text = failure === null ? "this node was closed" : `this node has stopped (${failure.message})`;
    const error = new Closed(`${text}: the command was not sent`);
    this.#calls.failAll({ error, doubt: `${text} before the outcome was known` });
  }

  /** Lets the open calls finish, and then calls `closeReplica`. */
  async close(closeReplica: () => Promise<void>): Promise<void> {
    const { replica } = this.#group;
    const isOver = (): boolean => this.#calls.isEmpty || replica.leader === 0 || !replica.isOpen;
    this.#isClosing = true;
    if (!isOver()) await replica.waiters.until(isOver, { at: replica.clock.now() + CLOSE_MS });
    try {
      await this.#group.runner.closeWith(closeReplica);
    } finally {
      this.#failAll();
    }
  }
}

function settleWithClass(call: OwnCall, outcome: EncodedValue, original: Original | null): void {
  if (original === null) settle(call, outcome);
  else if (original.isRefusal)
    call.reject(new CommandRefused(messageOf(original.value), { cause: original.value }));
  else call.resolve(original.value);
}
