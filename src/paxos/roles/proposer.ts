// The proposer: the ballot that this replica prepares or leads, the commands that wait for a slot, and the proposals
// that wait for votes. `steps/phase-1.ts` and `steps/phase-2.ts` drive it. Source: "Paxos Made Simple", section 3.
import { assert } from "../../base/assert.js";
import { MAX_IN_FLIGHT_BYTES } from "../extensions/flow-control/progress.js";
import { HeldCommands } from "../extensions/forwarding/held-commands.js";
import { type Ballot, LAST_SLOT, type ReplicaId, type Slot } from "../terms/ballot.js";
import { isPhase2Quorum, type Memberships } from "../terms/membership.js";
import type { CoreSizes } from "../terms/sizes.js";
import { type Command, commandSize, encodeBatch, type Value } from "../terms/value.js";
import { PhaseOne } from "./phase-one.js";

/** Beyond this, the leader drops the commands that other replicas forward, and those replicas send them again. */
const MAX_QUEUE_BYTES = 64 << 20;

/** Forwarded commands of the replica `origin`. When they are chosen, the leader tells `via`, from which it has them. */
export interface Caller {
  readonly via: ReplicaId;
  readonly origin: ReplicaId;
  readonly incarnation: number;
  readonly numbers: number[];
}

/** A value that the leader has proposed, and that is not known to be chosen yet. */
export interface Proposal {
  readonly slot: Slot;
  readonly value: Value;
  /** The replicas whose votes at this ballot are on their disks, each listed once (L1). */
  readonly votes: ReplicaId[];
  /** The turn that wrote the leader's own vote. That vote counts once this turn is synced (P8). */
  readonly turn: number;
  readonly proposedAt: number;
  /** The other replicas that have forwarded commands in this value. */
  readonly callers: readonly Caller[];
}

/** A command that waits for a slot, and the replica from which the leader has it. */
interface Waiting {
  readonly command: Command;
  readonly via: ReplicaId;
}

/** `idle`: a follower; `preparing`: a candidate, in phase 1; `leading`: a phase-1 quorum has promised. */
export type ProposerPhase = "idle" | "preparing" | "leading";

export class Proposer {
  phase: ProposerPhase = "idle";
  /** The ballot that is being prepared or led, or was last. It only grows, so no ballot is led twice (P6). */
  ballot: Ballot = 0;
  /** The promises for `ballot`. */
  phaseOne: PhaseOne;
  /** When the current phase began. Its timeouts count from then. */
  startedAt = 0;
  /** When `prepare` was last sent. */
  preparedAt = 0;
  /** The turn that wrote the candidate's own promise. That promise counts once this turn is synced (P1). */
  promiseTurn = 0;
  /** The first slot that `prepare` asks about. All earlier slots were known to be chosen when the ballot began. */
  firstSlot: Slot = 1;
  /** Nothing was proposed at this ballot in this slot or a later one. It is at least `firstSlot`. */
  nextSlot: Slot = 1;
  /** The open proposals of this ballot, by slot. It is empty unless the phase is `leading`. */
  inFlight = new Map<Slot, Proposal>();
  /** The total length of the values in `inFlight`. */
  inFlightBytes = 0;
  /** The queue of commands, oldest first. */
  waiting: Waiting[] = [];
  /** The index of the first entry of `waiting` that still waits. The entries before it are proposed. */
  waitingFrom = 0;
  /** The total size of the commands that still wait. */
  waitingBytes = 0;
  /** The total size of the commands whose callers have given up since the queue was last cleared of those. */
  abandonedBytes = 0;

  // The remaining fields belong to extensions. They stand here because they last only as long as a ballot.

  /** Forwarding: the commands of other replicas that are waiting or in flight. */
  held: HeldCommands;
  /** Leases: the ballot whose leader has given up its lease and transferred its leadership here; 0 if none has (R5). */
  released: Ballot = 0;
  /** Reconfiguration: a change of the membership that waits for a slot; null if none does. */
  change: Value | null = null;
  /** Reconfiguration: a roster that waits for a slot; null if none does. */
  roster: Value | null = null;
  /** Reconfiguration: the first slot of the newest membership whose voters were asked for promises; 0 if none. */
  askedFrom: Slot = 0;
  /** Reconfiguration: the first slot of the newest membership of which a quorum has promised; 0 if none was checked. */
  coveredFrom: Slot = 0;
  /** Damage: caches `emptyAbove` for the heartbeats of this ballot; `LAST_SLOT` while it is not known (A8). */
  emptyAbove: Slot;
  /** Damage: the first slot of the membership for which `emptyAbove` was computed. */
  emptyFor: Slot = 0;

  constructor() {
    this.phaseOne = new PhaseOne(0);
    this.emptyAbove = LAST_SLOT;
    this.held = new HeldCommands();
  }

  /** Starts phase 1 of a new ballot, for all slots from `firstSlot` on. */
  prepare(ballot: Ballot, firstSlot: Slot, turn: number, now: number): void {
    assert(ballot > this.ballot, "a ballot is used once");
    this.stop();
    this.phase = "preparing";
    this.ballot = ballot;
    this.phaseOne = new PhaseOne(ballot);
    this.startedAt = now;
    this.preparedAt = now;
    this.promiseTurn = turn;
    this.firstSlot = firstSlot;
    this.nextSlot = firstSlot;
    this.emptyAbove = LAST_SLOT;
    this.coveredFrom = 0;
    this.askedFrom = 0;
  }

  /** Stops preparing or leading. A later leader may still get the open proposals chosen (P6). */
  stop(): void {
    this.phase = "idle";
    this.change = null;
    this.roster = null;
    this.inFlight = new Map();
    this.inFlightBytes = 0;
    this.waiting = [];
    this.waitingFrom = 0;
    this.waitingBytes = 0;
    this.held = new HeldCommands();
  }

  /**
   * Adds a command to the queue. Commands of this replica's own clients are always taken, because the program limits
   * their number. A forwarded command is dropped if the queue is too long, or already has that command.
   */
  enqueue(command: Command, via: ReplicaId, isOwn: boolean): void {
    if (!isOwn && (this.waitingBytes > MAX_QUEUE_BYTES || !this.held.add(command))) return;
    this.waiting.push({ command, via });
    this.waitingBytes += commandSize(command);
  }

  /**
   * The caller of `command` has given up. Writes may wait for hours (P9), so such commands must leave the queue. The
   * queue may be long, so they leave together, once they could be half of it.
   */
  abandon(command: Command, isAbandoned: (command: Command) => boolean): void {
    this.abandonedBytes += commandSize(command);
    if (2 * this.abandonedBytes < this.waitingBytes) return;
    this.waiting = this.waiting.slice(this.waitingFrom).filter((each) => !isAbandoned(each.command));
    this.waitingFrom = 0;
    this.waitingBytes = this.waiting.reduce((bytes, each) => bytes + commandSize(each.command), 0);
    this.abandonedBytes = 0;
  }

  get isWaiting(): boolean {
    return this.waitingFrom < this.waiting.length;
  }

  /** The size of the next waiting command. The next value will be at least this long. */
  get nextBytes(): number {
    return this.isWaiting ? commandSize(this.waiting[this.waitingFrom]!.command) : 0;
  }

  /** @deprecated Use `phaseOne.valueToPropose`. */
  recovered(slot: Slot, memberships: Memberships, chosenUpTo: Slot): Value | undefined {
    return this.phaseOne.valueToPropose(slot, memberships.of(slot, chosenUpTo));
  }

  /** The first slot for new commands: above every slot that was proposed, reported or is known to be chosen (P4). */
  freeFrom(chosenUpTo: Slot): Slot {
    return Math.max(this.nextSlot, this.phaseOne.recoverUpTo + 1, chosenUpTo + 1);
  }

  /**
   * Whether a new value may be proposed in `slot` now. The voters of the slot must be known, and a quorum of them must
   * have promised (P3). The bytes in flight are limited, because a successor must propose them all again (P5).
   */
  mayProposeNew(slot: Slot, memberships: Memberships, chosenUpTo: Slot): boolean {
    if (this.inFlightBytes > MAX_IN_FLIGHT_BYTES || !memberships.mayPropose(slot, chosenUpTo)) return false;
    return this.phaseOne.isCovered(slot, memberships.of(slot, chosenUpTo));
  }

  /** Takes as many waiting commands as fit, and encodes them as one value, so that they share one slot. */
  takeBatch(
    self: ReplicaId,
    sizes: CoreSizes,
    slotLimit = Number.POSITIVE_INFINITY,
  ): { readonly value: Value; readonly callers: readonly Caller[] } {
    const commands: Command[] = [];
    const callers: Caller[] = [];
    let bytes = 0;
    while (this.isWaiting && commands.length < Math.min(sizes.valueCommands, slotLimit)) {
      const { command, via } = this.waiting[this.waitingFrom]!;
      const size = commandSize(command);
      if (commands.length > 0 && bytes + size > sizes.valueBytes) break;
      this.waitingFrom += 1;
      this.waitingBytes -= size;
      bytes += size;
      commands.push(command);
      if (via !== self) noteCaller(callers, via, command);
    }
    if (!this.isWaiting) {
      this.waiting = [];
      this.waitingFrom = 0;
    } else if (this.waitingFrom > sizes.valueCommands) {
      this.waiting = this.waiting.slice(this.waitingFrom);
      this.waitingFrom = 0;
    }
    return { value: encodeBatch(commands), callers };
  }

  /**
   * Records that `value` is proposed in `slot`. Votes are told apart only by their ballots, so a slot must never get
   * two values at one ballot.
   */
  propose(slot: Slot, value: Value, callers: readonly Caller[], turn: number, now: number): void {
    assert(this.phase === "leading", "only a leader proposes");
    assert(!this.inFlight.has(slot), "a slot is proposed once at a ballot");
    this.inFlight.set(slot, { slot, value, votes: [], turn, proposedAt: now, callers });
    this.inFlightBytes += value.length;
    this.nextSlot = Math.max(this.nextSlot, slot + 1);
  }

  /** Counts the vote of `voter`, but only once. Returns true if the proposal has a quorum, and so is chosen (L1). */
  count(proposal: Proposal, voter: ReplicaId, memberships: Memberships, chosenUpTo: Slot): boolean {
    if (!proposal.votes.includes(voter)) proposal.votes.push(voter);
    return isPhase2Quorum(memberships.of(proposal.slot, chosenUpTo), proposal.votes);
  }

  /** Closes a proposal whose slot is chosen. */
  remove(proposal: Proposal): void {
    if (!this.inFlight.delete(proposal.slot)) return;
    this.inFlightBytes -= proposal.value.length;
    for (const { origin, incarnation, numbers } of proposal.callers) {
      this.held.remove(origin, incarnation, numbers);
    }
  }

  copy(): Proposer {
    const copy = Object.assign(new Proposer(), this);
    copy.phaseOne = this.phaseOne.copy();
    copy.inFlight = new Map();
    for (const [slot, proposal] of this.inFlight) {
      copy.inFlight.set(slot, { ...proposal, votes: [...proposal.votes] });
    }
    copy.waiting = [...this.waiting];
    copy.held = this.held.copy();
    return copy;
  }
}

/** Adds a forwarded command to the entry of its sender in `callers`, or makes a new entry. */
function noteCaller(callers: Caller[], via: ReplicaId, command: Command): void {
  for (const caller of callers) {
    if (caller.via !== via || caller.origin !== command.origin) continue;
    if (caller.incarnation !== command.incarnation) continue;
    caller.numbers.push(command.number);
    return;
  }
  callers.push({ via, origin: command.origin, incarnation: command.incarnation, numbers: [command.number] });
}
