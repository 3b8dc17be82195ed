// One replica for exploration: the real core, a small disk, the turns not synced yet, and the ghost's knowledge of the
// replica. Every action consists of real events of the core. Rules of the disk: A6, A7 and L5 in
// docs/internals/protocol.md.
import { assert } from "../../src/base/assert.js";
import { encodeUtf8 } from "../../src/base/utf8.js";
import { OWN_READ } from "../../src/paxos/extensions/reads/state.js";
import { Paxos } from "../../src/paxos/paxos.js";
import type { CoreOptions } from "../../src/paxos/state.js";
import {
  type Ballot,
  LAST_SLOT,
  type ReplicaId,
  replicaOf,
  type Slot,
} from "../../src/paxos/terms/ballot.js";
import type { Event } from "../../src/paxos/terms/event.js";
import { type MembershipChange, type Memberships, majorityOf } from "../../src/paxos/terms/membership.js";
import { membershipsAfter } from "../../src/paxos/terms/membership-change.js";
import type { HeartbeatMessage, Message, MessageKind } from "../../src/paxos/terms/message.js";
import { type Envelope, type LogRecord, Outbox } from "../../src/paxos/terms/outbox.js";
import { CORE_SIZES, type CoreSizes } from "../../src/paxos/terms/sizes.js";
import { describeMessage, describeValue } from "../sim/observer/describe-message.js";
import type { Ghost } from "../sim/observer/ghost.js";
import { LittleDisk } from "./little-disk.js";
import { syncedUpTo } from "./proof.js";
import {
  assembleGhost,
  describeGhost,
  newReplicaGhost,
  type Observation,
  observe,
  partOf,
  type ReplicaGhost,
  type Surroundings,
} from "./replica-ghost.js";
import { describeCore, describeEarlyLearning } from "./replica-key.js";

const HEARTBEAT_MS = 50;
/** So long that it never passes, except in a takeover, which waits for it. */
const ELECTION_MS = 2 ** 40;
/**
 * All other messages are lost: hints, reads and other replicas' commands. So is every `reject`: it only makes the
 * receiver stop leading, and a leader may stop at any time anyway by taking no further step.
 */
const CARRIED: ReadonlySet<MessageKind> = new Set<MessageKind>([
  "prepare",
  "promise",
  "accept",
  "accepted",
  "heartbeat",
]);

/** What is not on disk yet, from one or more turns. */
interface Waiting {
  readonly promise: Ballot;
  readonly records: readonly LogRecord[];
  /** The messages that may leave after that, each once. */
  readonly messages: ReadonlyMap<string, Envelope<Message>>;
}

export interface Sent {
  readonly to: ReplicaId;
  readonly message: Message;
}

interface LifeOptions {
  readonly mayHide?: boolean;
  readonly maxVotes?: number;
  readonly hasCallers?: boolean;
}

export class ReplicaLife {
  readonly id: ReplicaId;
  /** Those of the first slot. */
  readonly memberships: Memberships;
  /** How many replicas there are, from 1 on. */
  readonly replicas: number;
  /** Some replica's log may be damaged at its end, so it matters which slots a leader reports as empty (A8). */
  readonly mayHide: boolean;
  readonly sizes: CoreSizes;
  /** A leader's commands come from the next replica, which may then learn of them first (L7). */
  readonly hasCallers: boolean;
  core: Paxos;
  disk: LittleDisk;
  /** Null: everything is on disk. */
  waiting: Waiting | null;
  ghost: ReplicaGhost;
  incarnation: number;
  /** This replica's own clock, in milliseconds. */
  now: number;
  turn: number;
  syncedTurn: number;
  nextNumber: number;

  constructor(
    id: ReplicaId,
    memberships: Memberships,
    replicas: number,
    { mayHide = false, maxVotes = CORE_SIZES.maxVotes, hasCallers = false }: LifeOptions,
  ) {
    this.id = id;
    this.memberships = memberships;
    this.replicas = replicas;
    this.mayHide = mayHide;
    this.sizes = { ...CORE_SIZES, maxVotes };
    this.hasCallers = hasCallers;
    this.disk = new LittleDisk(0, []);
    this.waiting = null;
    this.ghost = newReplicaGhost(memberships, id);
    this.incarnation = 1;
    this.now = 0;
    this.turn = 0;
    this.syncedTurn = 0;
    this.nextNumber = 1;
    this.core = start(this);
  }

  /** Starts a new life from what is on disk. */
  restart(): void {
    this.incarnation += 1;
    this.waiting = null;
    this.turn = 0;
    this.syncedTurn = 0;
    this.nextNumber = 1;
    this.core = start(this);
  }

  copy(): ReplicaLife {
    const copy = Object.create(ReplicaLife.prototype) as ReplicaLife;
    return Object.assign(copy, this, { core: this.core.copy() });
  }

  /** Equal for replicas that behave alike from here on. */
  key(): string {
    return [
      `${this.id} ${this.incarnation} ${this.nextNumber}`,
      describeCore(this.core.state, this.syncedTurn, this.mayHide),
      this.hasCallers ? describeEarlyLearning(this.core.state) : "",
      this.disk.describe(describeValue),
      describeWaiting(this.waiting),
      describeGhost(this.ghost),
    ].join("\n");
  }

  /** The answer if `asker` wants to know what is chosen from `fromSlot` on (L4); null: none. */
  answer(asker: ReplicaId, fromSlot: Slot): Message | null {
    if (this.core.chosenUpTo < fromSlot) return null;
    const outbox = new Outbox(this.turn + 1);
    const message: Message = { kind: "learn", fromSlot };
    this.core.copy().step({ kind: "message", from: asker, message }, this.now, outbox);
    if (outbox.sendNow.length > 0) return outbox.sendNow[0]!.message;
    if (outbox.notices[0]?.kind !== "serveLog") return null;
    const entries = this.disk.chosenFrom(fromSlot);
    return entries.length === 0 ? null : { kind: "learned", entries };
  }

  /** Whether `message` can no longer change anything here, not even after a crash. It is then treated as lost. */
  ignores(message: Message): boolean {
    const { proposer } = this.core.state;
    switch (message.kind) {
      case "prepare":
        return message.ballot <= this.disk.promised;
      case "accept":
        return message.ballot < this.disk.promised;
      case "promise":
      case "accepted":
        if (message.kind === "accepted" && replicaOf(message.ballot) !== this.id)
          return message.upTo <= this.disk.chosenUpTo;
        return proposer.phase === "idle" || proposer.ballot !== message.ballot;
      case "heartbeat":
        if (message.ballot < this.disk.promised) return true;
        if (proposer.phase !== "idle" && message.ballot > proposer.ballot) return false;
        return !this.mayHide && message.chosenUpTo <= this.disk.chosenUpTo;
      default:
        return false;
    }
  }

  /** Whether it will count its own vote or promise when the waiting writes are on disk (P1, P8). */
  get countsOnSync(): boolean {
    const { proposer } = this.core.state;
    if (proposer.phase === "preparing" && proposer.promiseTurn > this.syncedTurn) return true;
    for (const proposal of proposer.inFlight.values()) if (proposal.turn > this.syncedTurn) return true;
    return false;
  }

  /** The slot that the next command would get; 0: this replica cannot propose. */
  get freeSlot(): Slot {
    if (!this.core.isLeading) return 0;
    const { learner, proposer } = this.core.state;
    let slot = proposer.freeFrom(learner.chosenUpTo);
    while (learner.isChosen(slot)) slot += 1;
    return slot;
  }
}

function start(life: ReplicaLife): Paxos {
  const { id, incarnation, memberships: initial, replicas, disk, now, sizes } = life;
  let memberships = initial;
  for (const { slot, value } of disk.chosenFrom(1)) memberships = membershipsAfter(memberships, slot, value);
  const options: CoreOptions = {
    self: id,
    incarnation,
    memberships,
    recovered: disk.recover(),
    seed: id,
    now,
    heartbeatMs: HEARTBEAT_MS,
    electionMs: ELECTION_MS,
    sizes,
  };
  const core = new Paxos(options);
  // The read of A8 is not explored. All slots are within alpha of the first, and that is what it would tell.
  core.state.damage.ownReadSlot = 0;
  core.state.earlyLearning.isOn = life.hasCallers;
  const outbox = new Outbox(0);
  core.step({ kind: "abandonRead", id: OWN_READ }, now, outbox);
  for (let peer = 1; peer <= replicas; peer += 1) {
    if (peer !== id) core.step({ kind: "linkUp", peer }, now, outbox);
  }
  return core;
}

/** An action of a replica: changes `life` and records what the replica sends and what the ghost observes. */
export class Act {
  readonly life: ReplicaLife;
  readonly ghost: Ghost;
  readonly sent: Sent[] = [];
  readonly seen: Observation[] = [];
  readonly #mayCrash: boolean;
  /** Repeated accepts are dropped: the first copy can still arrive, and the heartbeat carries the watermark. */
  #losesAccepts = false;

  /** `mayCrash`: what is not on disk may still be lost. */
  constructor(life: ReplicaLife, mayCrash: boolean, around: Surroundings) {
    this.life = life;
    this.#mayCrash = mayCrash;
    this.ghost = assembleGhost(life.memberships, life.id, life.ghost, around);
  }

  finish(): void {
    const { proposer } = this.life.core.state;
    this.life.ghost = partOf(this.ghost, this.life.id, proposer.phase === "idle" ? 0 : proposer.ballot);
  }

  deliver(from: ReplicaId, message: Message): void {
    this.#turn([{ kind: "message", from, message }]);
  }

  /** Proposes a command of a caller that does not wait for the result, so it is handed over only once. */
  propose(): void {
    const { life } = this;
    const number = life.nextNumber;
    life.nextNumber += 1;
    const payload = encodeUtf8(commandText(life.id, life.incarnation, number));
    if (life.hasCallers) {
      const origin = (life.id % life.replicas) + 1;
      const commands = [{ origin, incarnation: life.incarnation, number, settled: 0, payload }];
      this.deliver(origin, { kind: "forward", commands, hops: 1 });
      return;
    }
    this.#turn([{ kind: "propose", number, settled: 0, payload }]);
    life.core.step({ kind: "abandon", number }, life.now, new Outbox(life.turn));
  }

  changeMembers(voters: readonly ReplicaId[]): void {
    this.#turn([{ kind: "changeMembers", membership: changeTo(voters).membership }]);
  }

  /** Lets time pass until a heartbeat is due. */
  wait(): void {
    this.life.now += 4 * HEARTBEAT_MS;
    this.#losesAccepts = true;
    this.#turn([{ kind: "tick" }]);
    this.#losesAccepts = false;
  }

  /**
   * Lets time pass until the replica stops leading and canvasses; another replica is willing, and reports `highest`
   * (P1). Returns false if the replica does not become a candidate.
   */
  takeOver(highest: Ballot): boolean {
    const { life } = this;
    const { election, proposer, others } = life.core.state;
    const before = proposer.ballot;
    for (let tries = 0; tries < 4 && proposer.ballot === before; tries += 1) {
      life.now += 4 * ELECTION_MS;
      this.#turn([{ kind: "tick" }]);
      const round = election.canvass?.round;
      if (round === undefined) continue;
      for (const other of others) {
        if (proposer.ballot !== before) break;
        this.deliver(other, {
          kind: "canvassReply",
          round,
          willing: true,
          promised: highest,
          chosenUpTo: 0,
          leader: 0,
        });
      }
    }
    return proposer.ballot !== before;
  }

  /** Syncs everything that waits; then the messages that waited for it leave (A7). */
  sync(): void {
    const { life } = this;
    assert(life.waiting !== null, "a replica syncs when something waits for it");
    const { promise, records, messages } = life.waiting;
    const isCounting = life.countsOnSync || life.hasCallers;
    life.waiting = null;
    life.disk = life.disk.write(promise, records);
    life.syncedTurn = life.turn;
    for (const record of records) this.#see({ kind: "durable", record });
    this.#see({ kind: "synced", promised: life.disk.promised });
    for (const envelope of messages.values()) this.#send(envelope);
    if (isCounting) this.#turn([{ kind: "synced", turn: life.syncedTurn }]);
  }

  /**
   * The process ends and a new one starts without the unsynced writes; `hides`: it also cannot read the end of its log.
   */
  crash(hides: boolean): void {
    const { life } = this;
    if (hides) life.disk = life.disk.hideEnd();
    life.restart();
    this.#see({ kind: "restart", recovered: life.disk.recover(), executed: life.disk.chosenFrom(1) });
  }

  #see(seen: Observation): void {
    this.seen.push(seen);
    observe(this.ghost, this.life.id, seen);
  }

  #send({ to, message }: Envelope<Message>): void {
    if (!CARRIED.has(message.kind) || (message.kind === "accept" && this.#losesAccepts)) return;
    const { mayHide } = this.life;
    if (message.kind === "heartbeat" && message.chosenUpTo === 0 && !mayHide) return;
    this.#see({ kind: "send", message });
    const carried = message.kind === "heartbeat" ? plainHeartbeat(message, mayHide) : message;
    for (const target of to) this.sent.push({ to: target, message: carried });
  }

  #turn(events: readonly Event[]): void {
    const { life } = this;
    const { core } = life;
    life.turn += 1;
    const outbox = new Outbox(life.turn);
    for (const event of events) core.step(event, life.now, outbox);
    core.endTurn(life.now, outbox);
    for (const record of outbox.records) this.#see({ kind: "append", record });
    const leads = core.isLeading ? core.state.proposer.ballot : 0;
    this.#see({ kind: "turn", promised: core.promised, told: outbox.promise, leads });
    for (const entry of outbox.chosen) this.#see({ kind: "execute", entry });
    for (const envelope of outbox.sendNow) this.#send(envelope);
    const afterSync = outbox.releaseAfterSync(syncedUpTo(life.turn));
    if (life.waiting === null && outbox.promise === 0 && outbox.records.length === 0) {
      // Nothing to write, and everything before it is on disk: no need to wait.
      for (const envelope of afterSync) this.#send(envelope);
    } else {
      life.waiting = joined(life.waiting, outbox.promise, outbox.records, afterSync);
      if (!this.#mayCrash && !life.countsOnSync) this.sync();
    }
  }
}

/**
 * Rounds and the sender's connections matter only for reads and liveness. Heartbeats differ only in what they report as
 * chosen.
 */
function plainHeartbeat(message: HeartbeatMessage, mayHide: boolean): HeartbeatMessage {
  const emptyAbove = mayHide ? message.emptyAbove : LAST_SLOT;
  return { ...message, round: 1, quorumConnected: true, emptyAbove };
}

function joined(
  before: Waiting | null,
  promise: Ballot,
  records: readonly LogRecord[],
  afterSync: readonly Envelope<Message>[],
): Waiting {
  const messages = new Map(before?.messages);
  for (const envelope of afterSync) {
    messages.set(`${envelope.to} ${describeMessage(envelope.message)}`, envelope);
  }
  return {
    promise: Math.max(before?.promise ?? 0, promise),
    records: [...(before?.records ?? []), ...records],
    messages,
  };
}

function describeWaiting(waiting: Waiting | null): string {
  if (waiting === null) return "";
  const { promise, records, messages } = waiting;
  return `${promise} ${records.map(describeRecord)} ${[...messages.keys()].sort()}`;
}

/** The only change of the voters that is explored. */
export function changeTo(ids: readonly ReplicaId[]): MembershipChange {
  return { replaces: 1, membership: majorityOf(ids) };
}

/** For example `a11`: replica 1 (a), life 1, command 1. */
export function commandText(id: ReplicaId, incarnation: number, number: number): string {
  return `${"abcdefg"[id - 1]!}${incarnation}${number}`;
}

function describeRecord(record: LogRecord): string {
  if (record.kind === "chosen") return `c${record.upTo}`;
  if (record.kind === "void") return `v${record.from}:${record.ballot}`;
  const ballot = record.kind === "accepted" ? record.ballot : 0;
  return `${record.slot}:${ballot}:${describeValue(record.value)}`;
}
