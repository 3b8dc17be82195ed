// Moves leadership to the voter with the highest priority (E7). Only that voter knows whether it has caught up and
// reaches a quorum, so it applies, again and again. The leader hands over once the applicant has been fit for long
// enough, which is twice as long for each time that it has lately lost the leadership.

import { decodeUtf8, encodeUtf8 } from "../../../base/utf8.js";
import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { isBusy } from "../calls/errors.js";
import { type Questions, Topic } from "../calls/questions.js";
import { priorityOf } from "../members/leader-settings.js";
import type { Clock } from "../ports.js";
import type { Leadership } from "./handover.js";

/** In units of T: how long an applicant must have been fit, if it has not lost the leadership lately. */
const STEADY = 6;
const LONGEST_WAIT_MS = 5 * 60_000;
/** A member's losses are forgotten after this time without another one. */
const FORGET_MS = 10 * 60_000;
/** How long a leader that an operator has chosen ignores the priorities. */
const CHOSEN_MS = 60_000;

/** An application; or word from the former leader that it has handed over on request. */
type Note = { readonly id: ReplicaId; readonly fitMs: number } | { readonly isChosen: true };

export interface PreferredLeaderPorts {
  readonly self: ReplicaId;
  readonly clock: Clock;
  readonly electionMs: number;
  readonly questions: Pick<Questions, "ask" | "answerWith">;
  catchUp(): Promise<unknown>;
  /** Whether this replica could lead now, if it has caught up. */
  isFit(): boolean;
  onBroken(error: Error): void;
}

export class PreferredLeader {
  readonly #ports: PreferredLeaderPorts;
  readonly #leadership: Leadership;
  readonly #clock: Clock;
  readonly #self: ReplicaId;
  /** T: the time between two applications. */
  readonly #lookMs: number;
  /** Every replica counts them, because any may be the next leader. */
  readonly #losses = new Map<ReplicaId, { readonly count: number; readonly at: number }>();
  /** At the leader: when each member last applied, and how much longer it had to wait then. */
  readonly #applicants = new Map<ReplicaId, { readonly at: number; readonly waitMs: number }>();
  #lastLeader: ReplicaId = 0;
  /** To whom this replica is handing over, 0 if to nobody, and the ballot that it gives up. */
  #successor: ReplicaId = 0;
  #handedOver = 0;
  #priorities = "";
  #chosenUntil = Number.NEGATIVE_INFINITY;
  /** Since when this replica has been fit to lead, without a break; null if it is not. */
  #fitSince: number | null = null;
  /** Null unless this replica applies. */
  #timer: unknown = null;
  #isStopped = false;

  constructor(leadership: Leadership, ports: PreferredLeaderPorts) {
    this.#ports = ports;
    this.#leadership = leadership;
    this.#clock = ports.clock;
    this.#self = ports.self;
    this.#lookMs = ports.electionMs;
    ports.questions.answerWith(Topic.leadership, async (bytes) => {
      this.#hear(JSON.parse(decodeUtf8(bytes) ?? ""));
      return new Uint8Array(0);
    });
  }

  /** Call this when the leader, the roster or the voters have changed. */
  changed(): void {
    const { leader, roster } = this.#leadership;
    if (leader !== 0 && this.#successor !== 0 && this.#leadership.ballot !== this.#handedOver) {
      // A handover that fails costs an election, like a leader that dies.
      if (leader !== this.#successor) this.#addLoss(this.#successor);
      this.#successor = 0;
    }
    if (leader !== 0 && leader !== this.#lastLeader) {
      this.#addLoss(this.#lastLeader);
      this.#chosenUntil = Number.NEGATIVE_INFINITY;
      this.#lastLeader = leader;
      this.#fitSince = null;
    }
    const priorities = roster.members.flatMap(({ id, priority }) => (priority ? [id, priority] : [])).join();
    if (priorities !== this.#priorities) {
      // That is an operator's newest wish.
      this.#priorities = priorities;
      this.#losses.clear();
      this.#chosenUntil = Number.NEGATIVE_INFINITY;
    }
    if (this.#timer === null) this.#lookLater();
  }

  /** This replica has handed over on request. Priorities must not undo that at once. */
  async tellChosen(): Promise<void> {
    if (this.#priorities !== "") await unlessBusy(this.#tell({ isChosen: true }));
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
  }

  #outranks(id: ReplicaId, other: ReplicaId): boolean {
    const { roster, voters } = this.#leadership;
    const member = roster.members.find((one) => one.id === id);
    const mayLead = voters.includes(id) && member?.goal === "voter" && member.isWitness !== true;
    return mayLead && priorityOf(roster, id) > priorityOf(roster, other);
  }

  // The applicant.

  #lookLater(): void {
    const { leader } = this.#leadership;
    if (this.#isStopped || leader === 0 || !this.#outranks(this.#self, leader)) {
      this.#timer = null;
      this.#fitSince = null;
      return;
    }
    const dueAt = this.#clock.now() + this.#lookMs;
    this.#timer = this.#clock.at(dueAt, () => {
      this.#apply(dueAt).then(
        () => this.#lookLater(),
        (error: Error) => this.#ports.onBroken(error),
      );
    });
  }

  async #apply(dueAt: number): Promise<void> {
    const hasCaughtUp = await unlessBusy(this.#ports.catchUp());
    const now = this.#clock.now();
    // It is late if it lags, and also if its process was paused.
    if (!hasCaughtUp || now > dueAt + this.#lookMs || this.#isStopped || !this.#ports.isFit()) {
      this.#fitSince = null;
      return;
    }
    this.#fitSince ??= now;
    const isHeard = await unlessBusy(this.#tell({ id: this.#self, fitMs: now - this.#fitSince }));
    if (!isHeard || this.#clock.now() > now + this.#lookMs) this.#fitSince = null;
  }

  #tell(note: Note): Promise<unknown> {
    const bytes = encodeUtf8(JSON.stringify(note));
    return this.#ports.questions.ask(Topic.leadership, bytes, this.#clock.now());
  }

  // The leader.

  #hear(note: Note): void {
    const now = this.#clock.now();
    if (!this.#leadership.isLeading) return;
    if ("isChosen" in note) {
      this.#chosenUntil = now + CHOSEN_MS;
      return;
    }
    const { id, fitMs } = note;
    if (now < this.#chosenUntil || !this.#outranks(id, this.#self)) return;
    const waitMs = this.#steadyMs(id) - fitMs;
    this.#applicants.set(id, { at: now, waitMs });
    if (waitMs > 0 || this.#isBetterOneDue(id) || this.#leadership.mayRefuse(id)) return;
    if (this.#leadership.isUnready(id)) return;
    this.#applicants.clear();
    this.#successor = id;
    this.#handedOver = this.#leadership.ballot;
    this.#leadership.transfer(id);
  }

  /** Whether a member with a higher priority is about to be ready, so that one handover is enough. */
  #isBetterOneDue(id: ReplicaId): boolean {
    const since = this.#clock.now() - 2 * this.#lookMs;
    return [...this.#applicants].some(([other, { at, waitMs }]) => {
      return at > since && waitMs <= STEADY * this.#lookMs && this.#outranks(other, id);
    });
  }

  #steadyMs(id: ReplicaId): number {
    return Math.min(LONGEST_WAIT_MS, STEADY * this.#lookMs * 2 ** this.#lossesOf(id));
  }

  #lossesOf(id: ReplicaId): number {
    const losses = this.#losses.get(id);
    return losses === undefined || losses.at < this.#clock.now() - FORGET_MS ? 0 : losses.count;
  }

  #addLoss(id: ReplicaId): void {
    this.#losses.set(id, { count: this.#lossesOf(id) + 1, at: this.#clock.now() });
  }
}

/** Whether `call` succeeds. Without a leader or a quorum it does not, and the next look tries again. */
async function unlessBusy(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (error) {
    if (isBusy(error)) return false;
    throw error;
  }
}
