// The program's side of the border: the replica, as all else in this folder sees it. It takes time only from its clock,
// so simulators run it as it is.
import type { Clock } from "../../base/clock.js";
import { messageOf } from "../../base/thrown.js";
import { Closed, OutcomeUnknown, Unavailable } from "../../library/for-products/errors.js";
import type { MetricsRegistry, ReplicaStatus } from "../../library/for-products/replicas.js";
import {
  type ChannelEnd,
  RemoteControl,
  type RemoteOptions,
  scrape,
  ThreadPort,
  Waiters,
} from "../../library/for-products/threads.js";
import { queueMicrotask } from "../../runtime/timers.js";
import type { CallsToProgram, ClockReading, ReplicaCalls } from "../border/calls.js";
import { ERROR_CLASSES } from "../border/sent-pipeline.js";
import type { SharedState } from "../border/shared-state.js";
import { KeepAlive } from "./keep-alive.js";

/** Readings of a real clock only refine what the replica knows, so not every delivery needs one. */
const CLOCK_INTERVAL_MS = 50;
/** It takes a message to find out whether the thread has ended, which is more than most reads take. */
const END_CHECK_INTERVAL_MS = 100;
/** It leaves out what has ended the thread, because Node.js tells that only through the event loop. */
const DEATH =
  "has stopped, because its thread has crashed or run out of memory (database.crashed has the error): open the database again, or restart the process";

/** Where a replica runs. */
export interface ReplicaHost {
  readonly end: ChannelEnd;
  /** Resolves with the cause if its thread ends before `release`. */
  readonly died?: Promise<Error>;
  /** Tells the same without the event loop. It is never true of a thread that is only slow or stalled. */
  hasEnded?(): boolean;
  /** Takes the next delivery without the event loop, if there is one. Only a replica in another thread has this. */
  readonly takeDelivery?: () => object | undefined;
  /** The program's variables, if the thread has a copy that must follow them, because keys for backups are renewed. */
  environment?(): Readonly<Record<string, string | undefined>>;
  /** Says whether the replica keeps the process alive, which it does at first. */
  keepAlive?(isNeeded: boolean): void;
  /** It is called once, when the replica is closed. */
  release?(): Promise<void>;
}

export interface RemoteReplicaOptions extends Omit<RemoteOptions, "port" | "onUpdate"> {
  readonly shared: SharedState;
  readonly metrics?: MetricsRegistry | undefined;
  readClock(): ClockReading;
}

export class RemoteReplica {
  readonly clock: Clock;
  readonly shared: SharedState;
  readonly remote: RemoteControl;
  readonly port: ThreadPort<CallsToProgram, ReplicaCalls>;
  /** They are woken by each update, and when the database begins to close. */
  readonly waiters: Waiters;
  readonly keepAlive: KeepAlive;
  readonly #host: ReplicaHost;
  #sentClock: ClockReading | undefined;
  #sentEnvironment = "";
  #closing: Promise<void> | null = null;
  #hasDied = false;
  /** What has ended the thread, once the event loop has told. A replica without a thread has none. */
  #threadError: Error | null = null;
  #nextEndCheckAt = Number.NEGATIVE_INFINITY;
  /** This counts the commits whose answer a synchronous call has given up on, unknown to the published state. */
  abandonedCommits = 0;
  /** It is null unless the program is the supervisor of a volume. */
  supervisor: Pick<CallsToProgram, "answerSupervisor"> | null = null;

  constructor(options: RemoteReplicaOptions, host: ReplicaHost) {
    const { clock, shared } = options;
    this.clock = clock;
    this.shared = shared;
    this.#host = host;
    this.keepAlive = new KeepAlive((isNeeded) => host.keepAlive?.(isNeeded));
    this.waiters = new Waiters(clock);
    this.remote = new RemoteControl({ ...options, port: () => this.port, onUpdate: () => this.#onUpdate() });
    const calls: CallsToProgram = {
      ...this.remote.calls,
      // The delivery may be taken within a synchronous call, and the program's own collectors may run SQL.
      scrape: () => Promise.resolve(options.metrics).then(scrape),
      answerSupervisor: (question) => {
        if (this.supervisor === null) throw new Unavailable("no supervisor runs on this replica");
        return this.supervisor.answerSupervisor(question);
      },
    };
    this.port = new ThreadPort(host.end, calls, {
      // The rest of this turn may be spent on rendering a page.
      defer: queueMicrotask,
      errorClasses: ERROR_CLASSES,
      onOpenCalls: (hasAny) => this.keepAlive.noteOpenCalls(hasAny),
      beginDelivery: () => {
        // B4: the receipts of updates are deliveries too, so an idle program needs no timer for this.
        shared.giveSignOfLife();
        this.#sendClock(options.readClock());
      },
    });
    void Promise.allSettled([this.remote.started()]);
    void host.died?.then((error) => this.#onDeath(error));
  }

  /** False once it is closing or has stopped. */
  get isOpen(): boolean {
    return !this.isClosing && this.remote.failure === null && !this.hasDied && this.shared.read().isOpen;
  }

  /** If not, a call has no effect, and need not be sent. */
  get takesCalls(): boolean {
    return this.port.isOpen && !this.hasDied && !this.isClosing;
  }

  /**
   * Y3: a program that never returns to the event loop learns it here too. The port stays open until `died`, because
   * answers may be left in it, and the thread may still have the directory.
   */
  get hasDied(): boolean {
    if (this.#hasDied || this.#host.hasEnded === undefined || !this.port.isOpen) return this.#hasDied;
    const now = this.clock.now();
    if (now < this.#nextEndCheckAt) return false;
    this.#nextEndCheckAt = now + END_CHECK_INTERVAL_MS;
    this.#hasDied = this.#host.hasEnded();
    return this.#hasDied;
  }

  /** Whether `close` has been called. */
  get isClosing(): boolean {
    return this.#closing !== null;
  }

  /** Work for the leader ends as soon as possible, and begins only when the status shows the ballot too. */
  get leadingBallot(): number {
    const { leadingBallot } = this.shared.read();
    if (leadingBallot === 0) return 0;
    const { role, ballot } = this.remote.readings.status;
    return role === "leader" && ballot === leadingBallot ? leadingBallot : 0;
  }

  /** B2: the answer to a statement brings no readings if only the slots have moved on. */
  status(): ReplicaStatus {
    const { status } = this.remote.readings;
    const appliedUpTo = Math.max(status.appliedUpTo, this.shared.read().appliedUpTo);
    return { ...status, appliedUpTo, chosenUpTo: Math.max(status.chosenUpTo, appliedUpTo) };
  }

  report(text: string, error?: unknown): void {
    this.remote.report(error === undefined ? { text } : { text, error });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    this.waiters.wake();
    return this.#closing;
  }

  closedError(): Closed {
    const { failure } = this.remote;
    const { id } = this.status();
    // A replica that had already stopped by itself keeps that reason.
    if (this.#hasDied && failure === this.#threadError) return new Closed(`replica ${id} ${DEATH}`);
    return new Closed(`replica ${id} ${failure === null ? "is closed" : `has stopped: ${failure.message}`}`);
  }

  /** For SQL that was sent, and has had no answer when the port has ended. */
  unansweredError(): OutcomeUnknown {
    return new OutcomeUnknown(this.closedError().message);
  }

  async #close(): Promise<void> {
    try {
      await this.port.ask("close");
    } catch (error) {
      // Otherwise the thread has died, which is reported as a crash.
      if (this.port.isOpen) throw error;
    } finally {
      this.port.end(this.closedError());
      await this.#host.release?.();
    }
  }

  #sendClock(reading: ClockReading): void {
    const last = this.#sentClock;
    const isReal = reading.fakedWallNow === null && last?.fakedWallNow === null;
    if (isReal && reading.now < last.now + CLOCK_INTERVAL_MS) return;
    this.#sentClock = reading;
    this.port.tell("noteClock", reading);
  }

  #onUpdate(): void {
    this.waiters.wake();
    const variables = this.#host.environment?.();
    if (variables === undefined) return;
    const text = JSON.stringify(variables);
    if (text !== this.#sentEnvironment) this.port.tell("noteEnvironment", JSON.parse(text));
    this.#sentEnvironment = text;
  }

  #onDeath(error: Error): void {
    const { id } = this.status();
    const text = `replica ${id} has stopped, because its thread has crashed: ${messageOf(error)}`;
    this.#hasDied = true;
    if (this.#host.hasEnded !== undefined) this.#threadError = error;
    this.remote.onThreadDeath({ text, code: "STOPPED", members: [id], error });
  }
}
