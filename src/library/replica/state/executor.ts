// Executes chosen commands in slot order, each once (L3, X1), for a few milliseconds at a time so that heartbeats are
// not delayed. If the machine throws, the command is rejected, as on every other replica (trap F32). Only
// `StateCorrupt` and `MachineMismatch` stop the replica, because the others do not have the same problem.
// A slow slot pauses, between its commands or their steps. Rule: replies, saves and installs wait for its end.

import { assert } from "../../../base/assert.js";
import { empty } from "../../../base/empty.js";
import { allKnow } from "../../../base/protocol-versions.js";
import { messageOf } from "../../../base/thrown.js";
import { rosterAfter, type SavedRoster, versionInForce, wasRemoved } from "../../../paxos/cluster/roster.js";
import type { Sessions } from "../../../paxos/cluster/sessions.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { Event } from "../../../paxos/terms/event.js";
import type { Memberships } from "../../../paxos/terms/membership.js";
import { membershipsAfter } from "../../../paxos/terms/membership-change.js";
import type { ChosenEntry } from "../../../paxos/terms/message.js";
import { type Command, commandsOf } from "../../../paxos/terms/value.js";
import { copyOf, copyOfThrown } from "../../machine/copy.js";
import { MachineMismatch, NotLeading, StateCorrupt, type StateMachine } from "../../machine/machine.js";
import { APPLY_IS_ASYNC, handleRejectionsIn, isPromise } from "../../machine/synchronous.js";
import { releaseTooOld } from "../../wal/data-directory-error.js";
import { releaseOf } from "../../wire/handshake.js";
import { CommandRefused } from "../calls/errors.js";
import { REPLICA_SIZES, type ReplicaSizes } from "../sizes.js";
import { Digesting } from "./digesting.js";
import { History } from "./history.js";
import { encodeMeta, membershipsWith, type NotedDigest, periodsOf, type StateMeta } from "./meta.js";
import { SlotLimit } from "./slot-limit.js";

/** After this time, `run` begins no further slot. A slot has as much time of its own, so a fast one never pauses. */
const SLICE_MS = 5;
/** Digests kept until the core takes them, as while the log is replayed. */
const UNTOLD = 16;
const NOTHING: readonly Event[] = [];

/** Gets the results of commands that were proposed on this replica. */
export interface Replies<Result> {
  /** `now` saves a reading of the clock for each command, which is a noticeable part of what a fast one costs. */
  resolve(number: number, result: Result, now: number): void;
  reject(number: number, error: Error): void;
}

/** The outcome of a command that was proposed on this replica. */
type Reply<Result> =
  | { readonly kind: "result"; readonly number: number; readonly result: Result }
  | { readonly kind: "refusal"; readonly number: number; readonly error: Error };

/** Gets everything that the machine here executes, whoever proposed it. */
export interface ExecutionListener<Result> {
  /**
   * Commands that the machine refused are left out, and `index` counts the others of the slot. `payload` and `result`
   * belong to the listener.
   */
  executed(slot: Slot, index: number, payload: Uint8Array, result: Result): void;
  /** The listener gets all commands after `slot`. Called first of all, and when a snapshot has replaced the state. */
  replaced(slot: Slot): void;
}

/** What can be learned about the execution of commands here. */
export interface Execution<Result> {
  readonly appliedUpTo: Slot;
  /** The last slot of which the state may show a command: the one after `appliedUpTo` while that slot pauses. */
  readonly begunUpTo: Slot;
  /** Grows whenever the machine's state may have changed. */
  readonly revision: number;
  listener: ExecutionListener<Result> | null;
}

export interface ExecutorOptions<C, R, Q, A> {
  readonly machine: StateMachine<C, R, Q, A>;
  readonly sizes?: ReplicaSizes | undefined;
  /** Which commands have been executed; part of the state. */
  readonly sessions: Sessions;
  readonly self: ReplicaId;
  readonly incarnation: number;
  readonly appliedUpTo: Slot;
  /** Who votes on the slots after `appliedUpTo`; null before the cluster is formed. */
  readonly memberships: Memberships | null;
  /** Null if none has been saved yet. */
  readonly roster: SavedRoster | null;
  readonly history?: History | undefined;
  /** The newest protocol version that this program knows. */
  readonly knownVersion: number;
  /** The error for a replica that was removed. Without it, such a one may be told to upgrade instead. */
  readonly removed?: () => Error;
  /** The last digest that was saved with the state. */
  readonly noted: NotedDigest | null;
  /** Slots between two digests; 0 for none. */
  readonly digestInterval: number;
  /** While the state is being copied, nothing may be executed. */
  readonly isCopying: () => boolean;
  readonly replies: Replies<R>;
  /** Reads chosen entries from the log. Returns none if they are not there yet. */
  readonly readChosen: (fromSlot: Slot, maxBytes: number) => Promise<ChosenEntry[]>;
  /** The log returns nothing up to this slot. That is ahead of the state only while a lost one is rebuilt (D5). */
  readonly compactedUpTo?: () => Slot;
  readonly now: () => number;
}

export class Executor<C, R, Q, A> implements Execution<R> {
  readonly #options: ExecutorOptions<C, R, Q, A>;
  readonly #sizes: ReplicaSizes;
  /** From `next` on, the slots after `appliedUpTo`, without gaps. It may end before `chosenUpTo`. */
  #queue: ChosenEntry[] = [];
  private next = 0;
  private queuedBytes = 0;
  #isReading = false;
  /** Nothing is executed until a commit has begun. */
  isPaused = false;
  /** Nothing is executed while a snapshot replaces the state. */
  isReplacing = false;
  /** Nothing is executed while the state is known to be wrong. */
  isFenced = false;
  /** Nothing is executed while the machine has too much to save. Null until its state may be saved. */
  saving: { readonly isBehind: boolean } | null = null;
  readonly #digesting: Digesting;
  /** Computes a digest; nothing is executed until it is done. */
  #steps: Iterator<unknown, NotedDigest | null> | null = null;
  /** That digest was begun in a pause, and is given up if the pause ends. */
  #isOfPause = false;
  /** The rest of the slot after `appliedUpTo`, if that has been begun. */
  private slotSteps: Iterator<unknown, void, number> | null = null;
  /** The rest of the command in which that slot has paused. */
  private commandSteps: Iterator<unknown, R> | null = null;
  /** How many commands of that slot have had a result. */
  private results = 0;
  /** The replies of that slot. They are held, because a caller may rely on `appliedUpTo` to cover its command. */
  readonly #held: Reply<R>[] = [];
  /** Called when that slot ends. */
  #afterSlot: (() => void)[] = [];
  readonly #slotLimit: SlotLimit;
  /** The limit that the core knows. */
  #toldLimit: number;
  #isStopped = false;
  sessions: Sessions;
  /** Part of the state, like `sessions`. Null before the cluster is formed. */
  memberships: Memberships | null;
  /** Part of the state, too. Null if none has been saved yet. */
  roster: SavedRoster | null = null;
  /** Saved with the state. It begins with the roster that says that all members keep one. */
  history: History | undefined;
  /** The last digest; saved with the state. */
  #noted: NotedDigest | null = null;
  /** Digests that the core has not taken yet. */
  #untold: NotedDigest[] = [];
  chosenUpTo: Slot;
  appliedUpTo: Slot;
  /** Commands executed since the start, without duplicates. */
  executed = 0;
  /** The size of all values that have been executed since the start. */
  executedBytes = 0;
  revision = 0;
  listener: ExecutionListener<R> | null = null;
  /** Gets each digest that is computed. */
  onDigest: (digest: NotedDigest) => void = () => {};

  constructor(options: ExecutorOptions<C, R, Q, A>) {
    this.#options = options;
    this.#sizes = options.sizes ?? REPLICA_SIZES;
    this.#slotLimit = new SlotLimit(this.#sizes.valueCommands);
    this.#toldLimit = this.#slotLimit.commands;
    const { machine, digestInterval: interval, now } = options;
    this.#digesting = new Digesting({ machine, interval, now, version: () => versionInForce(this.roster) });
    this.sessions = options.sessions;
    this.memberships = options.memberships;
    this.history = options.history;
    this.checkVersion(options.roster);
    this.#follow(options.roster);
    this.#resumeDigests(options.noted);
    this.chosenUpTo = options.appliedUpTo;
    this.appliedUpTo = options.appliedUpTo;
  }

  /** Whether `run` would do something now. A slot that has been begun is finished, whatever else waits. */
  get canRun(): boolean {
    if (this.isInSlot) return true;
    return !this.#isHeldUp && (this.isDigesting || this.next < this.#queue.length);
  }

  get #isHeldUp(): boolean {
    if (this.saving?.isBehind === true) return true;
    return this.isPaused || this.isReplacing || this.isFenced || this.#options.isCopying();
  }

  /** Whether a part of the slot after `appliedUpTo` has been executed, so that the state belongs to no slot. */
  get isInSlot(): boolean {
    return this.slotSteps !== null;
  }

  /** Whether that slot has paused within a command, and not between two. */
  get isInCommand(): boolean {
    return this.commandSteps !== null;
  }

  get begunUpTo(): Slot {
    return this.appliedUpTo + Number(this.isInSlot);
  }

  /** Calls `task` as soon as `isInSlot` is false, or the replica has stopped. */
  afterSlot(task: () => void): void {
    if (this.isInSlot && !this.#isStopped) this.#afterSlot.push(task);
    else task();
  }

  /** `run` is not called any more, so a slot that has been begun never ends. */
  stop(): void {
    this.#isStopped = true;
    this.#endWaiting();
  }

  #endWaiting(): void {
    for (const task of this.#afterSlot.splice(0)) task();
  }

  /** The last digest. */
  get noted(): NotedDigest | null {
    return this.#noted;
  }

  get isDigesting(): boolean {
    return this.#steps !== null;
  }

  /** Throws if the cluster uses a newer protocol version than this program knows, so this program must stop. */
  checkVersion(roster: SavedRoster | null): void {
    const version = versionInForce(roster);
    const { knownVersion, self, removed } = this.#options;
    if (roster === null || version <= knownVersion) return;
    // Once the last old member is removed, the others raise their version, perhaps before it has stopped.
    throw removed !== undefined && wasRemoved(roster.roster, self)
      ? removed()
      : releaseTooOld(releaseOf(version));
  }

  #follow(saved: SavedRoster | null): void {
    this.roster = saved;
    this.#options.machine.durable?.useProtocol?.(versionInForce(saved));
    this.#options.machine.durable?.useEngines?.(
      saved?.roster.members.flatMap(({ engine, goal }) => (goal !== "gone" && engine) || []) ?? [],
    );
  }

  enqueue(entries: readonly ChosenEntry[]): void {
    for (const entry of entries) {
      // A snapshot may have been installed of which the core does not know yet.
      if (entry.slot <= this.appliedUpTo) continue;
      assert(entry.slot === this.chosenUpTo + 1, "chosen values come in slot order, without gaps (L3)");
      const follows = entry.slot === this.appliedUpTo + 1 + this.#queue.length - this.next;
      this.chosenUpTo = entry.slot;
      if (follows && (this.#hasRoom || this.#isOnlyHere(entry.slot))) this.#push(entry);
    }
  }

  /** Whether values from `slot` on may be fetched now. Those that cannot be read back wait for room in the queue. */
  takes(slot: Slot): boolean {
    return this.#hasRoom || !this.#isOnlyHere(slot);
  }

  get #hasRoom(): boolean {
    return this.queuedBytes < this.#sizes.queuedBytes;
  }

  #isOnlyHere(slot: Slot): boolean {
    return slot <= (this.#options.compactedUpTo?.() ?? 0);
  }

  /** Executes what it can in a few milliseconds. */
  run(): void {
    let now = this.#options.now();
    const until = now + SLICE_MS;
    while (this.canRun) {
      if (this.slotSteps !== null) {
        // The run ends with the slot. Otherwise a busy replica would always be within one, and never save its state.
        if (this.slotSteps.next(now).done === true) this.#endWaiting();
        break;
      }
      if (this.#isOfPause && this.next < this.#queue.length) this.#abandonDigest();
      if (this.#steps !== null) this.#digest(this.#steps);
      else {
        this.slotSteps = this.#apply(this.#queue[this.next]!, now);
        if (this.slotSteps.next().done !== true) break;
      }
      now = this.#options.now();
      if (now >= until) break;
    }
    if (this.next === this.#queue.length) empty(this.#queue);
    else if (this.next > 4096) this.#queue.splice(0, this.next);
    else return;
    this.next = 0;
  }

  /** The machine has got the state after `slot` from a snapshot. */
  jump(slot: Slot, { sessions, noted, periods, roster, history }: StateMeta): void {
    assert(!this.isInSlot, "the state is not replaced within a slot");
    const isNewer = slot > this.appliedUpTo || (this.isFenced && slot === this.appliedUpTo);
    assert(isNewer, "a snapshot is void at or below what is executed (A5)");
    while (this.next < this.#queue.length && this.#queue[this.next]!.slot <= slot) {
      this.queuedBytes -= this.#queue[this.next]!.value.length;
      this.next += 1;
    }
    this.appliedUpTo = slot;
    this.chosenUpTo = Math.max(this.chosenUpTo, slot);
    this.sessions = sessions;
    this.history = history;
    if (this.memberships !== null) this.memberships = membershipsWith(periods, this.memberships);
    this.#follow(roster ?? null);
    this.#resumeDigests(noted);
    this.revision += 1;
    this.listener?.replaced(slot);
  }

  #resumeDigests(noted: NotedDigest | null): void {
    this.#noted = this.#digesting.comparable(noted);
    this.#untold = this.#noted === null ? [] : [this.#noted];
    this.#digesting.resumeFrom(this.#noted?.slot ?? 0);
    this.#abandonDigest();
  }

  /** The machine may hold something until its iterator ends. */
  #abandonDigest(): void {
    this.#steps?.return?.();
    this.#steps = null;
  }

  /** The others have forgotten the digests of this state, so it gets a new one at the next pause. */
  digestAgain(): void {
    this.#resumeDigests(null);
  }

  /** Begins the digest of the last slot if no command has come for a while. Returns whether `run` must be called. */
  digestAtRest(): boolean {
    const isIdle = this.appliedUpTo === this.chosenUpTo && !this.isDigesting && !this.#isHeldUp;
    if (!isIdle || !this.#digesting.isDueAtRest(this.appliedUpTo)) return false;
    this.#beginDigest(true);
    return true;
  }

  /** Whether the current state has another digest than `before`, which is of the same slot. */
  async differsFrom(before: NotedDigest, pause: () => Promise<void>): Promise<boolean> {
    assert(before.slot === this.appliedUpTo && !this.isInSlot, "digests of the same slot are compared");
    if (this.#digesting.comparable(before) === null) return false;
    this.#beginDigest(false);
    for (this.run(); this.isDigesting; this.run()) await pause();
    return this.#noted?.slot === before.slot && this.#noted.digest !== before.digest;
  }

  #beginDigest(isOfPause: boolean): Iterator<unknown, NotedDigest | null> {
    this.#isOfPause = isOfPause;
    this.#steps = this.#digesting.compute(this.appliedUpTo, this.sessions, versionInForce(this.roster));
    return this.#steps;
  }

  /** Saved together with the machine's state. */
  meta(): Uint8Array {
    assert(!this.isInSlot, "the state is not saved within a slot");
    const periods = this.memberships === null ? undefined : periodsOf(this.memberships);
    const roster = this.roster ?? undefined;
    return encodeMeta({
      sessions: this.sessions,
      noted: this.#noted,
      periods,
      roster,
      history: this.history,
    });
  }

  /** What the core has not been told yet. */
  take(): readonly Event[] {
    const digests = this.#takeDigests();
    const { commands } = this.#slotLimit;
    if (commands === this.#toldLimit) return digests;
    this.#toldLimit = commands;
    return [...digests, { kind: "slotLimit", commands }];
  }

  /** The digests of a fenced replica must not outvote anyone. */
  #takeDigests(): readonly Event[] {
    if (this.#untold.length === 0 || this.isFenced) return NOTHING;
    const events = this.#untold.map(({ slot, digest }) => ({ kind: "digest", slot, digest }) as const);
    this.#untold = [];
    return events;
  }

  /** Whether the queue is empty, but the log has more chosen values. */
  get needsLog(): boolean {
    return (
      !this.#isReading &&
      !this.isReplacing &&
      !this.isFenced &&
      this.next === this.#queue.length &&
      this.appliedUpTo < this.chosenUpTo
    );
  }

  /** Fills the queue from the log. Resolves with false if nothing was found. */
  async refill(): Promise<boolean> {
    this.#isReading = true;
    const entries = await this.#options.readChosen(this.appliedUpTo + 1, this.#sizes.replayBytes);
    this.#isReading = false;
    let slot = this.appliedUpTo;
    for (const entry of entries) {
      if (entry.slot !== slot + 1 || entry.slot > this.chosenUpTo) break;
      slot = entry.slot;
      this.#push(entry);
    }
    return slot > this.appliedUpTo;
  }

  #push(entry: ChosenEntry): void {
    this.#queue.push(entry);
    this.queuedBytes += entry.value.length;
  }

  /** The entry stays at the front of the queue until it is done. After each pause, `next` must be given the time. */
  *#apply(entry: ChosenEntry, begunAt: number): Generator<undefined, void, number> {
    assert(entry.slot === this.appliedUpTo + 1, "values are executed in slot order (L3)");
    const commands = commandsOf(entry.value);
    this.history?.add(entry, commands);
    this.results = 0;
    const { now } = this.#options;
    let sliceAt = begunAt;
    let stepAt = begunAt;
    for (const command of commands) {
      if (!this.sessions.execute(command)) continue;
      let commandMs = 0;
      let mustPause = stepAt >= sliceAt + SLICE_MS;
      do {
        if (mustPause) {
          sliceAt = yield;
          stepAt = sliceAt;
        }
        mustPause = !this.#execute(command, entry.slot);
        const endedAt = now();
        commandMs += endedAt - stepAt;
        stepAt = endedAt;
      } while (mustPause);
      this.executed += 1;
      this.#slotLimit.add(commandMs);
    }
    if (this.memberships !== null) {
      this.memberships = membershipsAfter(this.memberships, entry.slot, entry.value);
    }
    const roster = rosterAfter(this.roster, entry.slot, entry.value);
    if (roster !== this.roster) {
      this.checkVersion(roster);
      if (allKnow(roster?.roster, "histories") && !allKnow(this.roster?.roster, "histories"))
        this.history = History.beginningWith(entry);
      this.#follow(roster);
    }
    this.appliedUpTo = entry.slot;
    this.executedBytes += entry.value.length;
    this.next += 1;
    this.queuedBytes -= entry.value.length;
    this.slotSteps = null;
    this.#sendReplies(stepAt);
    if (this.#digesting.isDue(entry.slot)) this.#digest(this.#beginDigest(false));
  }

  #sendReplies(now: number): void {
    const { replies } = this.#options;
    for (const reply of this.#held) {
      if (reply.kind === "result") replies.resolve(reply.number, reply.result, now);
      else replies.reject(reply.number, reply.error);
    }
    empty(this.#held);
  }

  #digest(steps: Iterator<unknown, NotedDigest | null>): void {
    const { done, value } = steps.next();
    if (done !== true) return;
    this.#steps = null;
    if (value === null) return;
    this.#noted = value;
    this.onDigest(value);
    this.#untold.push(value);
    if (this.#untold.length > UNTOLD) this.#untold.shift();
  }

  /** Begins the command, or continues it. Returns whether it is done. */
  #execute(command: Command, slot: Slot): boolean {
    const { machine, self, incarnation } = this.#options;
    const { number } = command;
    const isOwn = command.origin === self && command.incarnation === incarnation;
    this.revision += 1;
    const owns = machine.sharesNothing === true;
    let result: R;
    try {
      if (machine.applyInSteps === undefined) result = machine.apply(this.#decode(command), slot);
      else {
        const steps = this.commandSteps ?? machine.applyInSteps(this.#decode(command), slot);
        this.commandSteps = null;
        const step = steps.next();
        if (isPromise(step)) throw new TypeError(APPLY_IS_ASYNC);
        if (step.done !== true) {
          this.commandSteps = steps;
          return false;
        }
        result = step.value;
      }
      if (isPromise(result)) throw new TypeError(APPLY_IS_ASYNC);
      if (!owns) handleRejectionsIn(result);
    } catch (thrown) {
      if (thrown instanceof StateCorrupt || thrown instanceof MachineMismatch) throw thrown;
      isPromise(thrown);
      if (isOwn) this.#held.push({ kind: "refusal", number, error: refusalFor(thrown, owns) });
      return true;
    }
    if (isOwn) this.#held.push({ kind: "result", number, result: owns ? result : copyOf(result) });
    this.listener?.executed(slot, this.results, command.payload.slice(), copyOf(result));
    this.results += 1;
    return true;
  }

  #decode({ payload }: Command): C {
    const { machine } = this.#options;
    return machine.decode(machine.sharesNothing === true ? payload : payload.slice());
  }
}

/** `owns`: the machine shares nothing with its callers. */
function refusalFor(thrown: unknown, owns: boolean): Error {
  if (thrown instanceof NotLeading) return thrown;
  return new CommandRefused(messageOf(thrown), { cause: owns ? thrown : copyOfThrown(thrown) });
}
