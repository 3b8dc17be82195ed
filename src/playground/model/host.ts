// One simulated replica: the protocol core that real servers run, a disk that survives crashes, and a small state
// machine. It runs one turn at a time and tells its surroundings what it sends and which votes it has cast.
import { AssertionFailed, assert } from "../../base/assert.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
import { Sessions } from "../../paxos/cluster/sessions.js";
import { Paxos } from "../../paxos/paxos.js";
import type { RecoveredState } from "../../paxos/roles/state.js";
import { type CoreStatus, NO_VOTES, statusOf } from "../../paxos/teaching/core-status.js";
import { MemoryLog } from "../../paxos/teaching/memory-log.js";
import { type Ballot, type ReplicaId, replicaOf, type Slot } from "../../paxos/terms/ballot.js";
import type { Event } from "../../paxos/terms/event.js";
import { type Memberships, majorityOf } from "../../paxos/terms/membership.js";
import { changeIn, membershipsAfter } from "../../paxos/terms/membership-change.js";
import type { ChosenEntry, Message } from "../../paxos/terms/message.js";
import { Outbox } from "../../paxos/terms/outbox.js";
import { commandsOf, isNoop, type Value } from "../../paxos/terms/value.js";
import type { Bug, DiskState } from "./moves.js";
import { EMPTY_REGISTER, execute } from "./register.js";
import type { Cell, Pending, ReplicaView } from "./view.js";

const HEARTBEAT_MS = 50;
const ELECTION_MS = 500;
const SLOW_DISK_MS = 40;
/** With the bug `answersEarly`, what is written stays in memory for this long. */
const LATE_DISK_MS = 1000;
const NEVER = Number.POSITIVE_INFINITY;

export interface Surroundings {
  send(from: ReplicaId, to: readonly ReplicaId[], message: Message): void;
  /** A vote that `id` answers for: the others may count it from now on. */
  voted(id: ReplicaId, slot: Slot, ballot: Ballot, value: Value): void;
  hasBug(bug: Bug): boolean;
}

export function textOf(value: Value): string {
  if (isNoop(value)) return "no-op";
  if (changeIn(value) !== null) return "voters";
  return commandsOf(value)
    .map(({ payload }) => decodeUtf8(payload) ?? "?")
    .join(", ");
}

export class Host {
  readonly id: ReplicaId;
  readonly #seed: number;
  readonly #firstMemberships: Memberships;
  /** After the slots that are executed here. */
  #memberships: Memberships;
  readonly #around: Surroundings;
  life: "up" | "paused" | "down";
  core: Paxos | null;
  complaint: string;
  /** When the disk has finished what was written; Infinity if nothing waits for it. */
  syncAt: number;
  /** When a disk that was too late to answer for anything catches up (`answersEarly`). */
  flushAt: number;
  #diskState: DiskState;
  /** What survives a crash. */
  readonly #disk: MemoryLog;
  /** Proves to the core that the disk has synced; only with the bug `answersEarly` is that not true. */
  readonly #proofs: MemoryLog;
  #turn: number;
  #waiting: Outbox[];
  #incarnation: number;
  #commands: number;
  #pausedAt: number;
  #sessions: Sessions;
  #register: string;
  /** Replaced with each command, because views keep it. */
  #executed: readonly Cell[];
  /** The ballot of the latest vote in each slot, to show it even after the core has forgotten it. */
  #ballots: Map<Slot, Ballot>;
  /** While the replica is down: what it will find on its disk. */
  #onDisk: RecoveredState | null;
  #pending: Map<number, Pending>;

  constructor(id: ReplicaId, seed: number, memberships: Memberships, around: Surroundings) {
    this.id = id;
    this.#seed = seed;
    this.#firstMemberships = memberships;
    this.#memberships = memberships;
    this.#around = around;
    this.life = "down";
    this.core = null;
    this.complaint = "";
    this.syncAt = NEVER;
    this.flushAt = NEVER;
    this.#diskState = "quick";
    this.#disk = new MemoryLog();
    this.#proofs = new MemoryLog();
    this.#turn = 0;
    this.#waiting = [];
    this.#incarnation = 0;
    this.#commands = 0;
    this.#pausedAt = 0;
    this.#sessions = new Sessions();
    this.#register = EMPTY_REGISTER;
    this.#executed = [];
    this.#ballots = new Map();
    this.#onDisk = null;
    this.#pending = new Map();
  }

  /** Puts chosen values on the disk before the first start. */
  fill(entries: readonly ChosenEntry[]): void {
    this.#turn += 1;
    const outbox = new Outbox(this.#turn);
    for (const { slot, value } of entries) outbox.records.push({ kind: "learned", slot, value });
    this.#disk.write(outbox);
    this.#disk.sync();
    this.#restore();
  }

  /** Starts the replica with what its disk has, and executes the chosen commands again. */
  start(now: number, linked: readonly ReplicaId[]): void {
    this.#incarnation += 1;
    this.#commands = 0;
    this.#pending = new Map();
    this.life = "up";
    this.complaint = "";
    this.#onDisk = null;
    this.core = new Paxos({
      self: this.id,
      incarnation: this.#incarnation,
      memberships: this.#memberships,
      recovered: this.#disk.recover(),
      seed: this.#seed + this.#incarnation * 1000,
      now,
      heartbeatMs: HEARTBEAT_MS,
      electionMs: ELECTION_MS,
    });
    this.turn(now, this.#room(), ...linked.map((peer): Event => ({ kind: "linkUp", peer })));
  }

  /** The power fails. What was not synced is lost. */
  crash(): void {
    this.life = "down";
    this.core = null;
    this.#waiting = [];
    this.syncAt = NEVER;
    this.flushAt = NEVER;
    this.#restore();
  }

  /** Forgets everything that is not on the disk, and executes the chosen commands there again. */
  #restore(): void {
    const found = this.#disk.recover();
    this.#onDisk = found;
    this.#ballots = new Map(found.accepted.map(({ slot, ballot }) => [slot, ballot]));
    this.#sessions = new Sessions();
    this.#register = EMPTY_REGISTER;
    this.#executed = [];
    this.#memberships = this.#firstMemberships;
    for (const entry of this.#disk.chosen()) this.#execute(entry);
  }

  pause(now: number): void {
    this.life = "paused";
    this.#pausedAt = now;
  }

  resume(now: number): void {
    this.life = "up";
    if (this.syncAt < now) this.syncAt = now;
    this.turn(now, { kind: "stalled", ms: now - this.#pausedAt }, this.#room());
  }

  /** What a full disk cannot save waits until there is room again. */
  setDisk(now: number, state: DiskState): void {
    this.#diskState = state;
    if (state === "full") this.syncAt = NEVER;
    if (this.life === "up") this.turn(now, this.#room());
  }

  #room(): Event {
    return { kind: "room", isFull: this.#diskState === "full" };
  }

  propose(now: number, text: string): void {
    this.#commands += 1;
    this.#pending.set(this.#commands, { text, since: now });
    this.turn(now, { kind: "propose", number: this.#commands, settled: 0, payload: encodeUtf8(text) });
  }

  /** Makes the replica prepare a new ballot at once, as a leader does that hands over to it. */
  lead(now: number): void {
    const { promised, state } = this.core!;
    const ballot = Math.max(promised, state.election.leaderBallot);
    const message: Message = { kind: "transfer", ballot, to: this.id };
    this.turn(now, { kind: "message", from: replicaOf(ballot), message });
  }

  changeVoters(now: number, ids: readonly ReplicaId[]): void {
    this.turn(now, { kind: "changeMembers", membership: majorityOf(ids) });
  }

  receive(now: number, from: ReplicaId, message: Message): void {
    this.turn(now, { kind: "message", from, message: this.#misheard(message) });
  }

  /** The planted bugs: the replica handles another message than the one it got, or forgets its promise. */
  #misheard(message: Message): Message {
    if (message.kind === "promise" && this.#around.hasBug("ignoresVotes"))
      return { ...message, accepted: [] };
    const { acceptor } = this.core!.state;
    const isOld = message.kind === "accept" && message.ballot < acceptor.promised;
    if (isOld && this.#around.hasBug("breaksPromises")) acceptor.promised = message.ballot;
    return message;
  }

  /** One turn: the core handles the events, the outbox goes to the disk, and its messages leave. */
  turn(now: number, ...events: readonly Event[]): void {
    const core = this.core;
    assert(core !== null, "a replica that is down has no turns");
    this.#turn += 1;
    const outbox = new Outbox(this.#turn);
    try {
      for (const event of events) core.step(event, now, outbox);
      core.endTurn(now, outbox);
    } catch (error) {
      if (!(error instanceof AssertionFailed)) throw error;
      this.crash();
      this.complaint = error.message;
      return;
    }
    this.#write(outbox);
    for (const { to, message } of outbox.sendNow) this.#around.send(this.id, to, message);
    for (const entry of outbox.chosen) this.#execute(entry);
    for (const notice of outbox.notices) {
      if (notice.kind !== "serveLog") continue;
      const entries = this.#disk.chosen(notice.fromSlot);
      this.#around.send(this.id, [notice.to], { kind: "learned", entries });
    }
    if (this.#diskState === "quick") this.sync(now);
    else if (this.#diskState === "slow") this.syncAt = Math.min(this.syncAt, now + SLOW_DISK_MS);
  }

  #write(outbox: Outbox): void {
    this.#disk.write(outbox);
    this.#proofs.write(outbox);
    this.#waiting.push(outbox);
    for (const record of outbox.records) {
      if (record.kind === "accepted") this.#ballots.set(record.slot, record.ballot);
      else if (record.kind === "learned") this.#ballots.delete(record.slot);
    }
  }

  /** The disk has everything that was written, so the messages that waited for it leave. */
  sync(now: number): void {
    this.syncAt = NEVER;
    if (this.#around.hasBug("answersEarly")) this.flushAt = Math.min(this.flushAt, now + LATE_DISK_MS);
    else this.flush();
    const proof = this.#proofs.sync();
    const written = this.#waiting;
    this.#waiting = [];
    for (const outbox of written) {
      for (const record of outbox.records) {
        if (record.kind === "accepted") this.#around.voted(this.id, record.slot, record.ballot, record.value);
      }
      for (const { to, message } of outbox.releaseAfterSync(proof)) this.#around.send(this.id, to, message);
    }
    if (written.some((outbox) => outbox.isUrgent)) this.turn(now, { kind: "synced", turn: proof.turn });
  }

  flush(): void {
    this.flushAt = NEVER;
    this.#disk.sync();
  }

  #execute({ slot, value }: ChosenEntry): void {
    assert(slot === this.#executed.length + 1, "slots are executed in order (L3)");
    this.#executed = [...this.#executed, this.#cell("executed", slot, value)];
    this.#memberships = membershipsAfter(this.#memberships, slot, value);
    for (const command of commandsOf(value)) {
      if (command.origin === this.id && command.incarnation === this.#incarnation) {
        this.#pending.delete(command.number);
      }
      if (!this.#sessions.execute(command)) continue;
      this.#register = execute(this.#register, decodeUtf8(command.payload) ?? "?");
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
      executedUpTo: this.#executed.length,
      executed: this.#executed,
      register: this.#register,
      disk: this.#diskState,
      isWriting: this.#waiting.some((outbox) => outbox.isUrgent),
      pending: [...this.#pending.values()],
      complaint: this.complaint,
    };
  }

  /** What a running replica knows through its core, and one that is down through its disk. */
  #status(): CoreStatus {
    if (this.core !== null) return statusOf(this.core.state);
    const { promised = 0, accepted = [], learned = [] } = this.#onDisk ?? {};
    const none = { role: "follower", ballot: 0, leader: 0, promises: [], votes: NO_VOTES } as const;
    return { ...none, promised, accepted, learned };
  }
}
