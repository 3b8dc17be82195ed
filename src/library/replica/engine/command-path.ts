// What happens to a command on a replica, from top to bottom. Everything that is waiting is handled in one turn:
//   1. `#turn`      the core handles new commands and messages from other replicas, one event after the other
//   2. `#carryOut`  `accept` is sent, and the turn's records are written to the log, in one write and one sync
//   3. `onSynced`   the records are on disk: this replica's vote counts, and messages that depend on it are sent
//   4. `#chosen`    a quorum has voted, and the executor gets the value
//   5. `#runSlice`  the machine executes it, and the caller gets the result
// Rules: `accept` is sent before this replica writes its own vote (P8). Messages that vouch for what is on disk are
// sent in the order of their turns, each after the proof that its turn is synced (S13, A7).
import { empty } from "../../../base/empty.js";
import type { Ballot, ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import type { HealthSurvey, LogPosition } from "../../../paxos/terms/health.js";
import type { Memberships } from "../../../paxos/terms/membership.js";
import type { ChosenEntry, Message } from "../../../paxos/terms/message.js";
import {
  type Envelope,
  type LogRecord,
  type Notice,
  Outbox,
  type Synced,
} from "../../../paxos/terms/outbox.js";
import type { Clock } from "../ports.js";
import type { Executor } from "../state/executor.js";
import type { Timed } from "./due-timer.js";

/** The protocol as a replica sees it: `Paxos`. */
export interface Core {
  step(event: Event, now: number, outbox: Outbox): void;
  endTurn(now: number, outbox: Outbox): void;
  isConfirmed(slot: Slot): boolean;
  readonly deadline: number;
  readonly leader: ReplicaId;
  readonly way: ReplicaId;
  readonly ballot: Ballot;
  readonly isLeading: boolean;
  readonly awaitsSync: boolean;
  readonly chosenUpTo: Slot;
  readonly heardUpTo: Slot;
  readonly promised: Ballot;
  readonly isHolding: boolean;
  readonly declinesVotes: boolean;
  readonly memberships: Memberships;
  syncedUpTo(replica: ReplicaId): Slot;
  positions(now: number): readonly LogPosition[];
  holdsLease(now: number): boolean;
  mayRefuse(replica: ReplicaId, now: number): boolean;
  knowsToBeFull(replica: ReplicaId): boolean;
  knowsToBeUnready(replica: ReplicaId, now: number): boolean;
  health(now: number): HealthSurvey;
  waitsToVote(now: number): boolean;
}

/** Called after commands were executed or a snapshot was installed, with the slot that the state here goes up to. */
export type AppliedListener = (appliedUpTo: Slot) => void;

export interface CommandPathPorts {
  readonly core: Core;
  /** Where new requests are taken from, in this order. */
  readonly requests: readonly { take(): readonly Event[] }[];
  readonly log: {
    append(turn: number, promise: Ballot, records: readonly LogRecord[], urgent: boolean): void;
    saveLease(ms: number): void;
  };
  readonly network: { send(to: readonly ReplicaId[], message: Message): void };
  readonly executor: Pick<
    Executor<never, unknown, never, unknown>,
    "enqueue" | "run" | "canRun" | "needsLog" | "refill" | "appliedUpTo"
  >;
  readonly clock: Clock;
  onNotice(notice: Notice): void;
  /** Called after every turn, and after commands have run outside one, because deadlines may have changed. */
  onStep(): void;
  /** Called after a failed assertion. Nothing is sent for a turn in which the core failed. */
  onBroken(error: Error): void;
}

/** If a turn is later than this, the process was paused. Timers are always a little late. */
const LATE_MS = 20;
/** The time of day comes in whole milliseconds, and is read a moment after the monotonic clock. */
const CLOCK_NOISE_MS = 2;
/** How long to wait before reading the log again if the next slot was not there yet. */
const REREAD_MS = 10;
const NEVER = Number.POSITIVE_INFINITY;

export class CommandPath implements Timed {
  readonly #ports: CommandPathPorts;
  readonly #listeners = new Set<AppliedListener>();
  private inbox: Event[] = [];
  /** Swapped with `inbox` in every turn. */
  private emptyInbox: Event[] = [];
  private isTurnScheduled = false;
  #isSliceScheduled = false;
  #isStopped = false;
  turns = 0;
  /** Outboxes whose records are not synced yet, oldest first. */
  #unsynced: Outbox[] = [];
  /** An outbox without records, to be used again. */
  private spare: Outbox | null = null;
  /** The least by which the time of day was ahead of the monotonic clock, since the machine last slept. */
  #wallAhead = Number.POSITIVE_INFINITY;
  /** Created only once, because there are many turns. */
  readonly #runTurn: () => void;

  constructor(ports: CommandPathPorts) {
    this.#ports = ports;
    this.#runTurn = () => {
      this.isTurnScheduled = false;
      this.#guard(() => this.#turn());
    };
  }

  /** Calls `listener` when the state may have changed. Returns a function that ends this. */
  subscribe(listener: AppliedListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  post(event: Event): void {
    this.inbox.push(event);
    this.wake();
  }

  /** Starts a turn after everything else that is already due. */
  wake(): void {
    if (this.isTurnScheduled || this.#isStopped) return;
    this.isTurnScheduled = true;
    this.#ports.clock.soon(this.#runTurn);
  }

  /** The core's deadline, unless a turn is coming anyway. */
  get deadline(): number {
    return this.isTurnScheduled ? NEVER : this.#ports.core.deadline;
  }

  elapse(now: number): void {
    if (this.#ports.core.deadline <= now) this.wake();
  }

  /** Nothing is sent or executed after this. */
  stop(): void {
    this.#isStopped = true;
    this.inbox = [];
    this.#unsynced = [];
  }

  #turn(): void {
    const { core, clock, requests } = this.#ports;
    const events = this.inbox;
    this.inbox = this.emptyInbox;
    this.emptyInbox = events;
    this.turns += 1;
    const outbox = this.spare ?? new Outbox(this.turns);
    outbox.begin(this.turns);
    this.spare = null;
    // Every read of this turn has arrived by now, which a lease relies on (R2).
    const now = clock.now();
    if (this.#hasSlept(now)) core.step({ kind: "slept" }, now, outbox);
    // The core must know of a pause before the events, because they may be as old as that.
    const ms = now - core.deadline;
    if (ms > LATE_MS) core.step({ kind: "stalled", ms }, now, outbox);
    this.#stepAll(events, now, outbox);
    empty(events);
    for (let i = 0; i < requests.length; i += 1) this.#stepAll(requests[i]!.take(), now, outbox);
    core.endTurn(now, outbox);
    this.#carryOut(outbox);
  }

  /** R7: a step forward of the time of day looks the same, and only costs the lease. A step back has no effect. */
  #hasSlept(now: number): boolean {
    const ahead = this.#ports.clock.wallNow() - now;
    const hasSlept = ahead > this.#wallAhead + CLOCK_NOISE_MS;
    if (hasSlept || ahead < this.#wallAhead) this.#wallAhead = ahead;
    return hasSlept;
  }

  // These loops use indexes because they are faster than `for ... of` for lists that are mostly empty.
  #stepAll(events: readonly Event[], now: number, outbox: Outbox): void {
    for (let i = 0; i < events.length; i += 1) this.#ports.core.step(events[i]!, now, outbox);
  }

  #carryOut(outbox: Outbox): void {
    this.#sendAll(outbox.sendNow);
    const waits = outbox.isUrgent || outbox.records.length > 0;
    if (waits) {
      this.#unsynced.push(outbox);
      if (outbox.leaseMs !== null) this.#ports.log.saveLease(outbox.leaseMs);
      this.#ports.log.append(outbox.turn, outbox.promise, outbox.records, outbox.isUrgent);
    }
    if (outbox.chosen.length > 0) this.#chosen(outbox.chosen);
    const { notices } = outbox;
    for (let i = 0; i < notices.length; i += 1) this.#ports.onNotice(notices[i]!);
    if (!waits) this.spare = outbox;
    this.#ports.onStep();
  }

  #sendAll(envelopes: readonly Envelope<Message>[]): void {
    for (let i = 0; i < envelopes.length; i += 1) {
      const { to, message } = envelopes[i]!;
      this.#ports.network.send(to, message);
    }
  }

  onSynced(proof: Synced): void {
    this.#guard(() => {
      while (this.#unsynced.length > 0 && this.#unsynced[0]!.turn <= proof.turn) {
        this.#sendAll(this.#unsynced[0]!.releaseAfterSync(proof));
        this.#unsynced.shift();
      }
    });
    if (this.#isStopped) return;
    this.inbox.push({ kind: "synced", turn: proof.turn });
    // A follower usually needs to know only when it answers the next message. That saves every second turn.
    if (this.#ports.core.awaitsSync) this.wake();
  }

  #chosen(entries: readonly ChosenEntry[]): void {
    this.#ports.executor.enqueue(entries);
    this.#guard(() => this.#runSlice());
  }

  /** Executes commands outside a turn, when the executor may be able to go on. */
  execute(): void {
    this.#guard(() => {
      this.#runSlice();
      this.#ports.onStep();
    });
  }

  /** Executes chosen commands for a few milliseconds, and continues after other work. */
  #runSlice(): void {
    const { executor, clock } = this.#ports;
    executor.run();
    for (const listener of this.#listeners) listener(executor.appliedUpTo);
    if (executor.canRun && !this.#isSliceScheduled) {
      this.#isSliceScheduled = true;
      clock.soon(() => {
        this.#isSliceScheduled = false;
        this.execute();
      });
    }
    if (executor.needsLog) this.#refill();
  }

  /** Reads chosen values that did not fit into the executor's queue back from the log. */
  #refill(): void {
    const { executor, clock, onBroken } = this.#ports;
    executor.refill().then(
      (hasMore) => {
        if (hasMore) this.execute();
        else clock.at(clock.now() + REREAD_MS, () => this.execute());
      },
      (error: Error) => onBroken(error),
    );
  }

  /** A failed assertion stops the replica, but not the process. */
  #guard(step: () => void): void {
    if (this.#isStopped) return;
    try {
      step();
    } catch (error) {
      this.#ports.onBroken(error instanceof Error ? error : new Error(String(error)));
    }
  }
}
