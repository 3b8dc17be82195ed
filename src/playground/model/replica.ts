// One replica of the playground: a host of the core with a disk that can be slow or full, the planted bugs, and a small
// state machine. It tells its surroundings what it sends and which votes it has cast.
import { AssertionFailed, assert } from "../../base/assert.js";
import { decodeUtf8 } from "../../base/utf8.js";
import { Sessions } from "../../paxos/cluster/sessions.js";
import { type CoreStatus, NO_VOTES, statusOf } from "../../paxos/teaching/core-status.js";
import { Host } from "../../paxos/teaching/host.js";
import { type Ballot, type ReplicaId, replicaOf, type Slot } from "../../paxos/terms/ballot.js";
import type { Event } from "../../paxos/terms/event.js";
import type { Memberships } from "../../paxos/terms/membership.js";
import { changeIn } from "../../paxos/terms/membership-change.js";
import type { ChosenEntry, Message } from "../../paxos/terms/message.js";
import type { Notice, Outbox } from "../../paxos/terms/outbox.js";
import { commandsOf, isNoop, type Value } from "../../paxos/terms/value.js";
import { Clock } from "./clock.js";
import type { Bug, DiskState } from "./moves.js";
import {
  type Cell,
  type Flight,
  type Pending,
  type Reading,
  type ReplicaView,
  type Vote,
  voteOf,
  type Write,
} from "./view.js";

const SLOW_DISK_MS = 40;
/** With the bug `answersEarly`, what is written stays in memory for this long. */
const LATE_DISK_MS = 1000;
const NEVER = Number.POSITIVE_INFINITY;

export interface ReplicaContext {
  /** The true time. */
  now(): number;
  send(from: ReplicaId, to: readonly ReplicaId[], message: Message, purpose: Flight["purpose"]): void;
  /** A vote that `id` answers for: the others may count it from now on. */
  voted(id: ReplicaId, slot: Slot, ballot: Ballot, value: Value): void;
  wrote(write: Write): void;
  answered(reading: Reading): void;
  hasBug(bug: Bug): boolean;
}

export function textOf(value: Value): string {
  if (isNoop(value)) return "no-op";
  if (changeIn(value) !== null) return "voters";
  return commandsOf(value)
    .map(({ payload }) => decodeUtf8(payload) ?? "?")
    .join(", ");
}

function voteIn(turns: readonly Outbox[]): Vote | undefined {
  const records = turns.flatMap(({ records }) => records);
  return voteOf(
    records.filter((record) => record.kind === "accepted"),
    textOf,
  );
}

/**
 * The state machine: a single value, small enough to stand beside each replica. `+3`, `-3` and `*3` calculate with it;
 * any other command replaces it.
 */
export function calculate(register: string, command: string): string {
  const [, operator, digits] = /^([+*-]) ?(\d{1,9})$/.exec(command.trim()) ?? [];
  if (operator === undefined) return command;
  const before = Number(register);
  const left = Number.isFinite(before) ? before : 0;
  const right = Number(digits);
  if (operator === "+") return String(left + right);
  return String(operator === "-" ? left - right : left * right);
}

export class Replica extends Host {
  readonly #seed: number;
  readonly #around: ReplicaContext;
  readonly clock: Clock = new Clock();
  life: "up" | "paused" | "down" = "down";
  #complaint = "";
  /** When the disk has finished what was written; Infinity if nothing waits for it. */
  syncAt: number = NEVER;
  /** When a disk that was too late to answer for anything catches up (`answersEarly`). */
  flushAt: number = NEVER;
  #diskState: DiskState = "quick";
  /** The turns that a crash would lose. Only with the bug `answersEarly` do some of them count as synced. */
  #unflushed: Outbox[] = [];
  #pausedAt = 0;
  #sessions = new Sessions();
  #register = "";
  /** The executed slots. Replaced with each command, because views keep it. */
  #cells: readonly Cell[] = [];
  /** The ballot of the latest vote in each slot, to show it even after the core has forgotten it. */
  #ballots = new Map<Slot, Ballot>();
  #vote: Vote | undefined;
  /** The latest vote that is on the disk. */
  #savedVote: Vote | undefined;
  readonly #pending = new Map<number, Pending>();
  /** For each read, the slot that a fresh answer includes, and the one after which the core lets it be answered. */
  readonly #reads = new Map<number, { readonly fresh: Slot; ready: Slot }>();
  #lastRead = 0;
  /** Why the heartbeat was sent that is being answered. */
  #purpose: Flight["purpose"];

  /** `filled`: chosen values that are on the disk before the first start. */
  constructor(
    id: ReplicaId,
    seed: number,
    memberships: Memberships,
    filled: readonly ChosenEntry[],
    around: ReplicaContext,
  ) {
    super(id, memberships);
    this.#seed = seed;
    this.#around = around;
    this.disk.write({ promise: 0, records: filled.map((entry) => ({ kind: "learned", ...entry })) });
    this.disk.chosenUpTo = filled.length;
    this.#restore();
  }

  protected get now(): number {
    return this.clock.at(this.#around.now());
  }

  start(linked: readonly ReplicaId[]): void {
    this.#pending.clear();
    this.life = "up";
    this.#complaint = "";
    this.boot((incarnation) => this.#seed + incarnation * 1000);
    this.turn(this.#room(), ...linked.map((peer): Event => ({ kind: "linkUp", peer })));
  }

  override crash(): void {
    super.crash();
    this.life = "down";
    this.#reads.clear();
    this.#unflushed = [];
    this.syncAt = NEVER;
    this.flushAt = NEVER;
    this.#restore();
  }

  /** Forgets everything that is not on the disk, and executes the chosen commands there again. */
  #restore(): void {
    this.#ballots = new Map(this.disk.recover().accepted.map(({ slot, ballot }) => [slot, ballot]));
    this.#vote = this.#savedVote;
    this.#sessions = new Sessions();
    this.#register = "";
    this.#cells = [];
    for (const entry of this.disk.chosen()) this.execute(entry);
  }

  pause(): void {
    this.life = "paused";
    this.#pausedAt = this.now;
  }

  resume(): void {
    this.life = "up";
    this.syncAt = Math.max(this.syncAt, this.#around.now());
    this.turn({ kind: "stalled", ms: this.now - this.#pausedAt }, this.#room());
  }

  /** What a full disk cannot save waits until there is room again. */
  setDisk(state: DiskState): void {
    this.#diskState = state;
    if (state === "full") this.syncAt = NEVER;
    if (this.life === "up") this.turn(this.#room());
  }

  #room(): Event {
    return { kind: "room", isFull: this.#diskState === "full" };
  }

  override propose(text: string): void {
    this.#pending.set(this.lastCommand + 1, { text, since: this.#around.now() });
    super.propose(text);
  }

  /** `fresh`: the highest slot that any replica has executed. */
  read(fresh: Slot): void {
    this.#lastRead += 1;
    this.#reads.set(this.#lastRead, { fresh, ready: NEVER });
    this.turn({ kind: "read", id: this.#lastRead });
  }

  protected override notice(notice: Notice): void {
    if (notice.kind === "readReady") this.#reads.get(notice.id)!.ready = notice.slot;
    super.notice(notice);
  }

  #answerReads(): void {
    for (const [id, { fresh, ready }] of this.#reads) {
      if (ready > this.#cells.length) continue;
      this.#reads.delete(id);
      this.#around.answered({ at: this.id, register: this.#register, isStale: this.#cells.length < fresh });
    }
  }

  /** Makes the replica prepare a new ballot at once, as a leader does that hands over to it. */
  lead(): void {
    const { promised, state } = this.alive;
    // A real hand-over would end the grant, because that leader has stopped (R5). This one has not.
    if (state.grant.keepsOut(this.id, this.now)) return;
    const ballot = Math.max(promised, state.election.leaderBallot);
    this.receive(replicaOf(ballot), { kind: "transfer", ballot, to: this.id });
  }

  receive(from: ReplicaId, message: Message, purpose?: Flight["purpose"]): void {
    this.#purpose = purpose;
    this.turn({ kind: "message", from, message: this.#misheard(message) });
  }

  /** The planted bugs: the replica handles another message than the one it got, or forgets its promise. */
  #misheard(message: Message): Message {
    if (message.kind === "promise" && this.#around.hasBug("ignoresVotes"))
      return { ...message, accepted: [] };
    const { acceptor } = this.alive.state;
    const isOld = message.kind === "accept" && message.ballot < acceptor.promised;
    if (isOld && this.#around.hasBug("breaksPromises")) acceptor.promised = message.ballot;
    return message;
  }

  turn(...events: readonly Event[]): void {
    assert(this.core !== null, "a replica that is down has no turns");
    let outbox: Outbox;
    try {
      outbox = this.step(events);
    } catch (error) {
      if (!(error instanceof AssertionFailed)) throw error;
      this.crash();
      this.#complaint = error.message;
      return;
    }
    this.#unflushed.push(outbox);
    this.#vote = voteIn([outbox]) ?? this.#vote;
    for (const record of outbox.records) {
      if (record.kind === "accepted") this.#ballots.set(record.slot, record.ballot);
      else if (record.kind === "learned") this.#ballots.delete(record.slot);
    }
    this.carryOut(outbox);
    this.#answerReads();
    if (this.#diskState === "quick") this.sync();
    else if (this.#diskState === "slow")
      this.syncAt = Math.min(this.syncAt, this.#around.now() + SLOW_DISK_MS);
  }

  protected send(to: readonly ReplicaId[], message: Message): void {
    this.#around.send(this.id, to, message, this.#purposeOf(message));
  }

  #purposeOf(message: Message): Flight["purpose"] {
    if (message.kind === "heartbeatAck") return this.#purpose;
    if (message.kind !== "heartbeat") return undefined;
    if (this.alive.state.reads.rounds.some(({ round }) => round === message.round)) return "read";
    const isFirst = message.lease !== undefined && this.alive.state.lease.grants.size === 0;
    return isFirst ? "lease" : undefined;
  }

  protected save(turns: readonly Outbox[]): boolean {
    this.syncAt = NEVER;
    if (this.#around.hasBug("answersEarly"))
      this.flushAt = Math.min(this.flushAt, this.#around.now() + LATE_DISK_MS);
    else this.flush();
    for (const record of turns.flatMap(({ records }) => records)) {
      if (record.kind === "accepted") this.#around.voted(this.id, record.slot, record.ballot, record.value);
    }
    return turns.some((outbox) => outbox.isUrgent);
  }

  flush(): void {
    this.flushAt = NEVER;
    const turns = this.#unflushed.splice(0);
    for (const outbox of turns) this.disk.write(outbox);
    // A note of what is chosen goes to the disk with the next write.
    const isNote = ({ promise, leaseMs, records }: Outbox): boolean =>
      promise === 0 && leaseMs === null && records.every(({ kind }) => kind === "chosen");
    if (turns.every(isNote)) return;
    const vote = voteIn(turns);
    this.#savedVote = vote ?? this.#savedVote;
    this.#around.wrote({
      at: this.id,
      promise: Math.max(...turns.map(({ promise }) => promise)),
      vote,
      hasLease: turns.some(({ leaseMs }) => leaseMs !== null),
    });
  }

  protected execute({ slot, value }: ChosenEntry): void {
    assert(slot === this.#cells.length + 1, "slots are executed in order (L3)");
    this.#cells = [...this.#cells, this.#cell("executed", slot, value)];
    for (const command of commandsOf(value)) {
      if (command.origin === this.id && command.incarnation === this.incarnation) {
        this.#pending.delete(command.number);
      }
      if (!this.#sessions.execute(command)) continue;
      this.#register = calculate(this.#register, decodeUtf8(command.payload) ?? "?");
    }
  }

  #cell(state: Cell["state"], slot: Slot, value: Value): Cell {
    return { state, ballot: this.#ballots.get(slot) ?? 0, text: textOf(value), isNoop: isNoop(value) };
  }

  view(): ReplicaView {
    const { accepted, learned, ...status } = this.#status();
    const open = new Map<Slot, Cell>();
    for (const { slot, value } of accepted) open.set(slot, this.#cell("accepted", slot, value));
    for (const { slot, value } of learned) open.set(slot, this.#cell("chosen", slot, value));
    return {
      id: this.id,
      life: this.life,
      ...status,
      open,
      vote: this.#vote,
      executedUpTo: this.#cells.length,
      executed: this.#cells,
      register: this.#register,
      disk: this.#diskState,
      isWriting: this.isWriting,
      pending: [...this.#pending.values()],
      clock: this.clock.state,
      isReading: this.#reads.size > 0,
      leaseEnd: this.#leaseEnd(),
      complaint: this.#complaint,
    };
  }

  #leaseEnd(): number {
    const { core } = this;
    if (core === null) return 0;
    const { grant, lease } = core.state;
    const held = [...lease.grants.values()].filter((until) => core.holdsLease(until - 0.5));
    const granted = grant.ballot === 0 ? [] : [grant.until];
    return Math.max(0, ...(core.isLeading ? held : granted).map((until) => this.clock.when(until)));
  }

  /** What a running replica knows through its core, and one that is down through its disk. */
  #status(): CoreStatus {
    if (this.core !== null) return statusOf(this.core.state);
    const { promised, accepted, learned } = this.disk.recover();
    const none = { role: "follower", ballot: 0, leader: 0, promises: [], votes: NO_VOTES } as const;
    return { ...none, promised, accepted, learned };
  }
}
