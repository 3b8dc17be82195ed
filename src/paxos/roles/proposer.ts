// The proposer. It prepares once for all slots (P2), proposes again what may already be chosen, fills gaps (P3),
// proposes new commands (P4, P5), and counts votes per slot and ballot (L1). Source: "Paxos Made Simple", section 3.
import { assert } from "../../base/assert.js";
import { IN_FLIGHT_BYTES } from "../extensions/flow-control/progress.js";
import { HeldCommands } from "../extensions/forwarding/held-commands.js";
import { type Ballot, LAST_SLOT, type ReplicaId, type Slot } from "../terms/ballot.js";
import { isPhase2Quorum, type Memberships } from "../terms/membership.js";
import type { CoreSizes } from "../terms/sizes.js";
import { type Command, commandSize, encodeBatch, NOOP, type Value } from "../terms/value.js";
import { PhaseOne } from "./phase-one.js";

/**
 * How much may wait for a slot. Beyond this, commands of other replicas are dropped, and those replicas send them
 * again.
 */
const QUEUE_BYTES = 64 << 20;

/** Commands of another replica. When they are chosen, `via` is told. */
export interface Caller {
  readonly via: ReplicaId;
  readonly origin: ReplicaId;
  readonly incarnation: number;
  readonly numbers: number[];
}

export interface Proposal {
  readonly slot: Slot;
  readonly value: Value;
  /** The replicas that have acknowledged it at this ballot, each listed once (L1). */
  readonly votes: ReplicaId[];
  /** The leader's own vote counts once this turn is synced (P8). */
  readonly turn: number;
  readonly proposedAt: number;
  readonly callers: readonly Caller[];
}

interface Waiting {
  readonly command: Command;
  readonly via: ReplicaId;
}

/** `idle`: not leading; `preparing`: phase 1 is in progress; `leading`: a phase-1 quorum has promised. */
export type ProposerPhase = "idle" | "preparing" | "leading";

export class Proposer {
  phase: ProposerPhase = "idle";
  /** The ballot that is being prepared or led. Once given up, a ballot is never led again (P6). */
  ballot: Ballot = 0;
  phaseOne: PhaseOne;
  /** When this ballot started, and when its `prepare` was last sent. */
  startedAt = 0;
  preparedAt = 0;
  /** The candidate's own promise counts once this turn is synced (P1). */
  promiseTurn = 0;
  /** The ballot whose leader handed over to this one, and gave up a lease (R5); 0 if none did. */
  released: Ballot = 0;
  firstSlot: Slot = 1;
  nextSlot: Slot = 1;
  /** The value of `emptyAbove` in the heartbeats of this ballot, and the first slot of the membership it is for. */
  emptyAbove: Slot;
  emptyFor: Slot = 0;
  /** The first slot of the newest membership for whose slots there are enough promises; 0 if none was checked. */
  coveredFrom: Slot = 0;
  /** The same for the newest membership whose voters were asked for promises. */
  askedFrom: Slot = 0;
  /** A change of the membership that waits for a slot. */
  change: Value | null = null;
  /** A roster that waits for a slot. */
  roster: Value | null = null;
  inFlight = new Map<Slot, Proposal>();
  inFlightBytes = 0;
  waiting: Waiting[] = [];
  waitingFrom = 0;
  waitingBytes = 0;
  /** Commands of other replicas that are waiting or in flight. */
  held: HeldCommands;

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

  /** P6: stops leading. A later leader may still get the open proposals chosen. */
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
   * Adds a command to the queue. Commands of this replica's own clients are always accepted, since the caller limits
   * their number. Commands of other replicas are dropped while the queue is too long.
   */
  enqueue(command: Command, via: ReplicaId, isOwn: boolean): void {
    if (!isOwn && (this.waitingBytes > QUEUE_BYTES || !this.held.add(command))) return;
    this.waiting.push({ command, via });
    this.waitingBytes += commandSize(command);
  }

  get isWaiting(): boolean {
    return this.waitingFrom < this.waiting.length;
  }

  /** The size of the next waiting command. The next value will be at least this long. */
  get nextBytes(): number {
    return this.isWaiting ? commandSize(this.waiting[this.waitingFrom]!.command) : 0;
  }

  /** The value to propose in a slot that is being recovered; undefined if the promises do not decide it yet (P3). */
  recovered(slot: Slot, memberships: Memberships, chosenUpTo: Slot): Value | undefined {
    if (!this.phaseOne.isCovered(slot, memberships.of(slot, chosenUpTo))) return undefined;
    return this.phaseOne.valueAt(slot) ?? NOOP;
  }

  /** The first slot for new commands: above every slot that was proposed, reported or is known to be chosen (P4). */
  freeFrom(chosenUpTo: Slot): Slot {
    return Math.max(this.nextSlot, this.phaseOne.recoverUpTo + 1, chosenUpTo + 1);
  }

  /** Whether a new command may be proposed in `slot` at the moment (P3, P5). */
  mayProposeNew(slot: Slot, memberships: Memberships, chosenUpTo: Slot): boolean {
    if (this.inFlightBytes > IN_FLIGHT_BYTES || !memberships.mayPropose(slot, chosenUpTo)) return false;
    return this.phaseOne.isCovered(slot, memberships.of(slot, chosenUpTo));
  }

  /** Takes waiting commands from the queue and encodes them as one value, up to its maximum size. */
  takeBatch(
    self: ReplicaId,
    sizes: CoreSizes,
  ): { readonly value: Value; readonly callers: readonly Caller[] } {
    const commands: Command[] = [];
    const callers: Caller[] = [];
    let bytes = 0;
    while (this.isWaiting && commands.length < sizes.valueCommands) {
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
   * Records that `value` is proposed in `slot`. Only one value is ever proposed in a slot at one ballot (invariant 6).
   */
  propose(slot: Slot, value: Value, callers: readonly Caller[], turn: number, now: number): void {
    assert(this.phase === "leading", "only a leader proposes");
    assert(!this.inFlight.has(slot), "a slot is proposed once at a ballot");
    this.inFlight.set(slot, { slot, value, votes: [], turn, proposedAt: now, callers });
    this.inFlightBytes += value.length;
    this.nextSlot = Math.max(this.nextSlot, slot + 1);
  }

  /** Counts a vote (L1). Returns true if the proposal has a quorum, and so is chosen. */
  count(proposal: Proposal, voter: ReplicaId, memberships: Memberships, chosenUpTo: Slot): boolean {
    if (!proposal.votes.includes(voter)) proposal.votes.push(voter);
    return isPhase2Quorum(memberships.of(proposal.slot, chosenUpTo), proposal.votes);
  }

  /** The slot is chosen, so there are no more votes to count. */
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

function noteCaller(callers: Caller[], via: ReplicaId, command: Command): void {
  for (const caller of callers) {
    if (caller.via !== via || caller.origin !== command.origin) continue;
    if (caller.incarnation !== command.incarnation) continue;
    caller.numbers.push(command.number);
    return;
  }
  callers.push({ via, origin: command.origin, incarnation: command.incarnation, numbers: [command.number] });
}
